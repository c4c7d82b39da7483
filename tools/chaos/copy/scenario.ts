// Copies records across three topics in transactions, while brokers, coordinators and workers are killed,
// frozen and cut off. All topics must end with the same records in the same order.
import { openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Producer } from '@tidemark/client';
import {
  defineScenario,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { PeerProxies } from '@tidemark/launcher';
import { SimPrng } from '@tidemark/simulation';
import { eventually } from '../../../test/eventually.ts';
import { Cluster } from '../../../test/integration/cluster.ts';
import { faults, type FaultContext } from '../faults.ts';
import { notInSync } from '../in-sync.ts';
import { profileOf } from '../profile.ts';
import { contentOf } from './compare.ts';
import { Workers } from './workers.ts';

const NODES = 3;
const PARTITIONS = 3;
const TOPICS = ['orders', 'invoices', 'archive'] as const;
/** Leaders of partitions of these topics are the victims, so that coordinators fail as often as others. */
const VICTIMS = [...TOPICS, '__consumer_offsets', '__transaction_state'];
const FAULTS = [
  'kill-leader',
  'kill-controller',
  'pause-long',
  'isolate',
  'cannot-receive',
  'cannot-send',
  'transfer-controller',
  'rolling-restart',
];
const SEND_EVERY_MS = 20;
const COPIED_WITHIN_MS = 180_000;
/** Maximum time between two faults, if the replicas are not in sync earlier. */
const BETWEEN_MS = 14_500;

const OPTIONS = {
  minutes: option.decimal('duration').default(5),
  seed: option.nonNegative('seed of the random choices').default(1),
  rate: option.positive('records per second').default(200),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Copy records exactly once while brokers, coordinators and workers fail',
  options: OPTIONS,
  run,
});

async function run(values: Options, { folder }: RunContext): Promise<Verdict> {
  /** Faults, and what the workers read and commit. */
  const log = openSync(join(folder, 'workers.log'), 'a');
  const say = (line: string): void => {
    progress(line);
    writeSync(log, `${new Date().toISOString()} ${line}\n`);
  };

  const profile = profileOf('default');
  const links = new PeerProxies();
  const cluster = await Cluster.start({
    nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
    settings: profile.settings,
    votersSeenBy: (id, ports) => links.votersSeenBy(id, ports),
  });
  const admin = cluster.admin();
  const brokers = cluster.addresses();
  await admin.topics.createMany(
    TOPICS.map((name) => ({ name, partitions: PARTITIONS, replicationFactor: NODES })),
  );
  const places = [0, 1].flatMap((stage) =>
    [1, 2].map((number) => ({
      from: TOPICS[stage]!,
      to: TOPICS[stage + 1]!,
      transactionalId: `copy-${stage + 1}-${number}`,
    })),
  );
  const workers = new Workers(brokers, places, log);
  const writing = new AbortController();
  const written = write(writing.signal);
  written.catch(() => undefined);
  await eventually(
    'the first copied records',
    () => ((workers.outcomes.get('committed') ?? 0) > places.length ? true : undefined),
    COPIED_WITHIN_MS,
  );

  const prng = new SimPrng(values.seed);
  const draw = (bound: number): number => prng.uint32() % bound;
  const endMs = performance.now() + values.minutes * 60_000;
  const struck = new Map<string, number>();
  await Promise.all([strikeNodes(), strikeWorkers()]);
  links.heal();
  writing.abort();
  const sent = await written;
  say(`${sent} records written; waiting for the copies`);

  const contents = [];
  for (const topic of TOPICS) {
    contents.push(await contentOf(brokers, topic, PARTITIONS, sent));
  }
  await workers.close();
  await cluster.dispose();
  await links.close();

  for (const [at, { records, hashes, torn }] of contents.entries()) {
    print(
      `${TOPICS[at]!.padEnd(8)} ${records} records, ${hashes.map((hash) => hash.slice(0, 16)).join(' ')}`,
    );
    for (const line of torn.slice(0, 5)) print(line);
  }
  print(`faults: ${[...struck].map(([name, count]) => `${name} ${count}`).join(', ')}`);
  print(`workers: ${workers.kills} killed, ${workers.takeovers} replaced while frozen and then fenced`);
  print(`transactions: ${[...workers.outcomes].map(([outcome, count]) => `${outcome} ${count}`).join(', ')}`);
  const [first] = contents;
  const isSame = contents.every(
    ({ records, hashes, torn }) =>
      records === sent && torn.length === 0 && hashes.join() === first!.hashes.join(),
  );
  return {
    passed: isSame,
    detail: isSame ? `${sent} records, three equal topics` : `${sent} records written, see above`,
  };

  /** Returns the number of acknowledged records. Every record must be acknowledged. */
  async function write(signal: AbortSignal): Promise<number> {
    const producer = new Producer({ brokers, config: { 'delivery.timeout.ms': COPIED_WITHIN_MS } });
    const each = (values.rate * SEND_EVERY_MS) / 1_000;
    const startMs = performance.now();
    const pending: Promise<unknown>[] = [];
    while (!signal.aborted) {
      const due = ((performance.now() - startMs) / SEND_EVERY_MS) * each;
      while (pending.length < due) {
        const number = pending.length;
        const sending = producer.send({
          topic: TOPICS[0],
          partition: number % PARTITIONS,
          value: `order ${number}`,
        });
        sending.catch(() => undefined);
        pending.push(sending);
      }
      await pause(SEND_EVERY_MS);
    }
    await Promise.all(pending);
    await producer.close();
    return pending.length;
  }

  async function strikeNodes(): Promise<void> {
    const context = (): FaultContext => ({
      cluster,
      links,
      admin,
      draw,
      topics: VICTIMS,
      shortMs: 4_000 + draw(4_000),
      longMs: profile.sessionMs + 1_500 + draw(1_000),
      disk: 'not used',
    });
    const chosen = faults.filter(({ name }) => FAULTS.includes(name));
    while (performance.now() < endMs) {
      const fault = chosen[draw(chosen.length)]!;
      struck.set(fault.name, (struck.get(fault.name) ?? 0) + 1);
      await fault.run(context(), (what) => {
        say(`${fault.name}: ${what}`);
      });
      await eventually(
        'replicas in sync',
        async () => ((await notInSync(admin, VICTIMS, NODES)) === 0 ? true : undefined),
        BETWEEN_MS,
      ).catch(() => undefined);
    }
  }

  async function strikeWorkers(): Promise<void> {
    while (performance.now() < endMs) {
      await pause(3_000 + draw(7_000));
      if (draw(4) === 0) await workers.takeOver(draw);
      else await workers.kill(draw);
    }
  }
}
