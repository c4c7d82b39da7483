// Kills the leaders of partitions while Kafka clients write (acks=all, idempotent) and read. Fails if a
// client loses an acknowledged record, or if a record is in the log twice or out of order. Prints the longest
// pause of each client. Progress goes to stderr.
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
import { ClientProcess, PARTITIONS } from './client-process.ts';
import { clients as known, install } from './clients.ts';

const NODES = 3;
const WITHIN_MS = 60_000;

const OPTIONS = {
  kills: option.positive('number of brokers to kill').default(6),
  clients: option.choice(Object.keys(known), 'clients').list().default(Object.keys(known)),
  everyMs: option.positive('time between two records of a client').default(20),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Kill leaders under four Kafka clients (needs Java, Maven, Go and Python)',
  options: OPTIONS,
  run,
});

async function run(values: Options, { folder }: RunContext): Promise<Verdict> {
  const commands = new Map<string, readonly string[]>();
  for (const name of values.clients) {
    progress(`installing ${name}`);
    commands.set(name, await install(name));
  }
  progress(`starting ${NODES} nodes in ${folder}`);
  const cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], hasKafka: true });
  const admin = cluster.admin();
  const addresses = cluster.nodes.map(({ server }) => server.listeners.KAFKA!).join(',');
  const topics = [...commands.keys()].map((name) => `from-${name}`);
  for (const name of topics) {
    await admin.topics.create({ name, partitions: PARTITIONS, replicationFactor: NODES });
  }
  const clients = [...commands].map(
    ([name, command], at) => new ClientProcess(name, command, [addresses, topics[at]!, `${values.everyMs}`]),
  );

  /** Waits until each client has written to and read from each partition. */
  async function untilProgress(): Promise<void> {
    const sinceMs = performance.now();
    for (const client of clients) {
      await eventually(
        `records of ${client.name} in each partition`,
        () => (client.hasMovedSince(sinceMs) ? true : undefined),
        WITHIN_MS,
      );
    }
  }

  /** Waits until each node leads a partition of each topic, so that every kill concerns every client. */
  async function eachLeads(): Promise<void> {
    await fullIsr(admin, topics, NODES, WITHIN_MS);
    await eventually(
      'each node a leader in each topic',
      async () => {
        const described = await admin.topics.describeMany(topics);
        const isSpread = described.every(
          ({ partitions }) => new Set(partitions.map(({ leaderId }) => leaderId)).size === NODES,
        );
        if (!isSpread) await admin.cluster.electLeaders('preferred');
        return isSpread ? true : undefined;
      },
      WITHIN_MS,
    );
  }

  await untilProgress();
  for (let kill = 0; kill < values.kills; kill++) {
    await eachLeads();
    await untilProgress();
    const victim = cluster.nodes[kill % NODES]!;
    const killedMs = performance.now();
    await victim.server.kill();
    await untilProgress();
    progress(`kill ${kill + 1}: node ${victim.id}; all clients continue after ${since(killedMs)} ms`);
    await victim.supervise();
  }

  for (const client of clients) client.stopWriting();
  let isGood = true;
  for (const client of clients) isGood = (await check(client)) && isGood;
  await cluster.dispose();
  return { passed: isGood };

  /** Compares what a client has written and read with the log. */
  async function check(client: ClientProcess): Promise<boolean> {
    const { name, topic, acked, read } = client;
    await eventually(`the last acknowledgement of ${name}`, () => client.sent, WITHIN_MS);
    await eventually(
      `the last record read by ${name}`,
      () => ([...acked.seen].every((number) => read.seen.has(number)) ? true : undefined),
      WITHIN_MS,
    ).catch((error: unknown) => progress(String(error)));
    await client.close();
    const { stdout } = await cluster.cli(['consume', topic, '--from', 'start', '-e', '-o', 'jsonl']);
    const stored = new Map<number, number>();
    const newest = Array.from({ length: PARTITIONS }, () => -1);
    let outOfOrder = 0;
    for (const line of stdout.trim().split('\n')) {
      const { partition, value } = JSON.parse(line) as { readonly partition: number; readonly value: string };
      const number = Number(value);
      stored.set(number, (stored.get(number) ?? 0) + 1);
      if (number < newest[partition]!) outOfOrder++;
      newest[partition] = number;
    }
    const numbers = [...acked.seen];
    const lost = numbers.filter((number) => !stored.has(number)).length;
    const unread = numbers.filter((number) => !read.seen.has(number)).length;
    const twice = [...stored.values()].filter((count) => count > 1).length;
    for (const failure of client.failures.slice(0, 3)) print(`${name}: ${failure}`);
    print(
      `${name.padEnd(10)} sent ${client.sent!}, acknowledged ${acked.seen.size}, failed ${client.failures.length}, ` +
        `lost ${lost}, stored twice ${twice}, out of order ${outOfOrder}, not read ${unread}, read again ${read.again}; ` +
        `longest pause: producer ${Math.round(acked.longestPauseMs)} ms, consumer ${Math.round(read.longestPauseMs)} ms`,
    );
    return lost + twice + outOfOrder + unread === 0 && acked.seen.size > 0;
  }
}

function since(ms: number): number {
  return Math.round(performance.now() - ms);
}
