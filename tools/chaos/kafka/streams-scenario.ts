// Kills brokers, and now and then the application, while Kafka Streams counts words exactly once. Fails if a
// count is missing, repeated or out of order for consumers with read_committed. Progress goes to stderr.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import {
  defineScenario,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { eventually } from '../../../test/eventually.ts';
import { Cluster } from '../../../test/integration/cluster.ts';
import { fullIsr } from '../in-sync.ts';
import { install, wordCount } from './clients.ts';

const NODES = 3;
const PARTITIONS = 3;
const WORDS = 30;
const EVERY_MS = 10;
const WITHIN_MS = 90_000;
/** The application is killed together with every third broker. */
const APPLICATION_KILLS = 3;

const OPTIONS = {
  kills: option.positive('number of brokers to kill').default(6),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Kill brokers while Kafka Streams counts words exactly once (needs Java and Maven)',
  options: OPTIONS,
  run,
});

async function run(values: Options, { folder }: RunContext): Promise<Verdict> {
  progress('installing Kafka Streams');
  const [program, ...args] = await install('streams', wordCount);
  progress(`starting ${NODES} nodes in ${folder}`);
  const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], hasKafka: true });
  const admin = cluster.admin();
  for (const name of ['lines', 'counts']) {
    await admin.topics.create({ name, partitions: PARTITIONS, replicationFactor: NODES });
  }

  /** Words that were written to `lines`. */
  let written = 0;
  let isStopped = false;
  const writing = write();
  /** The last count of each word. */
  const counts = new Map<string, number>();
  let counted = 0;
  let longestPauseMs = 0;
  const wrong: string[] = [];
  const consumer = new Consumer({
    brokers: cluster.addresses(),
    config: { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' },
    keyDeserializer: stringDeserializer,
    valueDeserializer: stringDeserializer,
  });
  const reading = read();
  let application = start();

  await untilProgress();
  for (let kill = 1; kill <= values.kills; kill++) {
    await fullIsr(admin, ['lines', 'counts'], NODES, WITHIN_MS);
    const victim = cluster.nodes[kill % NODES]!;
    const killedMs = performance.now();
    await victim.server.kill();
    const isRestarted = kill % APPLICATION_KILLS === 0;
    if (isRestarted) {
      const exited = once(application, 'exit');
      application.kill('SIGKILL');
      await exited;
      application = start();
    }
    await untilProgress();
    const what = isRestarted ? 'and the application' : '';
    progress(
      `kill ${kill}: node ${victim.id} ${what}; counts continue after ${Math.round(performance.now() - killedMs)} ms`,
    );
    await victim.supervise();
  }

  isStopped = true;
  await writing;
  await eventually(
    `all ${written} words counted`,
    () => (counted >= written ? true : undefined),
    WITHIN_MS,
  ).catch((error: unknown) => wrong.push(String(error)));
  // A repeated count would arrive with the next commit of the application.
  await pause(1_000);
  application.kill('SIGKILL');
  await consumer.close();
  await reading;
  await cluster.dispose();
  for (const line of wrong.slice(0, 10)) print(line);
  print(
    `${written} words written, ${counted} counted, ${wrong.length} errors; longest pause of a partition of the output: ${Math.round(longestPauseMs)} ms`,
  );
  const isGood = wrong.length === 0 && counted === written;
  return { passed: isGood };

  function start(): ChildProcess {
    const addresses = cluster.nodes.map(({ server }) => server.listeners.KAFKA!).join(',');
    const child = spawn(program!, [...args, addresses, join(folder, 'streams')], {
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    process.on('exit', () => child.kill('SIGKILL'));
    return child;
  }

  /** Resolves when new counts have arrived, with words that were written after the call. */
  async function untilProgress(): Promise<void> {
    const before = written;
    await eventually('new counts', () => (counted > before ? true : undefined), WITHIN_MS);
  }

  async function write(): Promise<void> {
    const producer = new Producer({ brokers: cluster.addresses() });
    const sends: Promise<void>[] = [];
    for (let line = 0; !isStopped; line++) {
      const words = [line, line * 7, line * line].map((word) => `word-${word % WORDS}`);
      const sent = producer.send({ topic: 'lines', partition: line % PARTITIONS, value: words.join(' ') });
      sends.push(sent.then(() => void (written += words.length)));
      await pause(EVERY_MS);
    }
    await Promise.all(sends);
    await producer.close();
  }

  async function read(): Promise<void> {
    await consumer.assignAll(['counts']);
    const lastMs = new Map<number, number>();
    for await (const { partition, key, value } of consumer.records()) {
      const nowMs = performance.now();
      longestPauseMs = Math.max(longestPauseMs, nowMs - (lastMs.get(partition) ?? nowMs));
      lastMs.set(partition, nowMs);
      counted++;
      const before = counts.get(key!) ?? 0;
      if (Number(value) !== before + 1) wrong.push(`${key!} has the count ${value!} after ${before}`);
      counts.set(key!, Number(value));
    }
  }
}
