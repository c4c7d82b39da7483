// What tiered storage costs and saves, each compared within the run: writes, remote reads, the latency of
// live traffic, and a new broker.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { brokerConfigs, resolveConfig } from '@tidemark/config';
import {
  defineScenario,
  option,
  print,
  processUsage,
  S3Server,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { openObjectStore } from '@tidemark/object-store';
import { significant } from '../report.ts';
import { range } from '../rounds.ts';
import { GB, MB, PARTITIONS, SPARE_BROKER, TieredCluster, timed, waitFor } from './tiered-cluster.ts';

const OPTIONS = {
  gigabytes: option.decimal('data that each round adds to each topic').default(1),
  rounds: option.positive('measure everything this many times in turn').default(3),
  batchSize: option.positive('batch.size of the producer').default(262_144),
  quota: option.positive('MB/s of all downloads together, for the limited read').default(30),
  nice: option.flag(
    'for the latency, give the store and the reader the lowest priority, as if on other machines (Linux)',
  ),
  parts: option.choice(['reads', 'latency', 'join'], 'what to measure after the writes').list(),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Topics with and without tiered storage, on a real store',
  options: OPTIONS,
  run,
});

const TOPICS = ['local', 'tiered'];
const VALUE_BYTES = 1_000;
/** The disks keep one part in this many of the tiered topic. */
const LOCAL_SHARE = 20;
const OBJECT_BYTES = 32 * 1_024 * 1_024;
const LATENCY_MS = 8_000;

/** Runs the measurements in turn, and prints each of their figures with its range. */
async function compare(
  title: string,
  rounds: number,
  cases: Readonly<Record<string, () => Promise<Readonly<Record<string, number>>>>>,
): Promise<void> {
  const results = Object.entries(cases).map(([name, measure]) => ({
    name,
    measure,
    figures: [] as Readonly<Record<string, number>>[],
  }));
  for (let round = 0; round < rounds; round++)
    for (const { measure, figures } of round % 2 === 0 ? results : results.toReversed())
      figures.push(await measure());
  print(title);
  for (const { name, figures } of results) {
    const cells = Object.keys(figures[0]!).map(
      (unit) =>
        `${range(
          figures.map((each) => each[unit]),
          significant,
        )} ${unit}`,
    );
    print(`  ${name}: ${cells.join(', ')}`);
  }
}

/** `work` resolves with the number of bytes. */
async function throughput(
  cluster: TieredCluster,
  store: S3Server,
  work: () => Promise<number>,
): Promise<Record<string, number>> {
  const groups = {
    brokers: [1, 2, 3].map((id) => cluster.servers.node(id).pid),
    store: [store.pid!],
    client: [process.pid],
  };
  const cpuSeconds = (pids: readonly number[]): number =>
    pids.reduce((sum, pid) => sum + processUsage(pid).cpuSeconds, 0);
  const before = Object.values(groups).map(cpuSeconds);
  let bytes = 0;
  const seconds = await timed(async () => (bytes = await work()));
  const costs = Object.entries(groups).map(
    ([name, pids], at) =>
      [`CPU-s/GB of the ${name}`, ((cpuSeconds(pids) - before[at]!) * GB) / bytes] as const,
  );
  return { 'MB/s': bytes / MB / seconds, ...Object.fromEntries(costs) };
}

/** Downloads whole segments, with one connection per partition. Resolves with the number of bytes. */
async function downloadAll(server: S3Server): Promise<number> {
  const resolved = resolveConfig(brokerConfigs, {
    file: Object.entries(server.settings)
      .map((entry) => entry.join('='))
      .join('\n'),
  });
  if (!resolved.ok) throw new Error('the settings of the store are invalid');
  const store = await openObjectStore(resolved.config, {});
  const folders = new Set(
    (await server.keys()).flatMap((key) => /^.*\/tiered\/.*\/segments\//.exec(key) ?? []),
  );
  let bytes = 0;
  await Promise.all(
    [...folders].map(async (folder) => {
      const buffer = new Uint8Array(2 * OBJECT_BYTES);
      for (const { key, sizeBytes } of (await store.list(folder)).objects) {
        await store.get(key, 0, sizeBytes, buffer.subarray(0, sizeBytes));
        bytes += sizeBytes;
      }
    }),
  );
  store.close();
  return bytes;
}

async function read(cluster: TieredCluster, topic: string, forMs = Infinity): Promise<number> {
  let bytes = 0;
  await cluster.consume(topic, (_, { length }) => void (bytes += length), forMs);
  return bytes;
}

async function measureLatency(
  cluster: TieredCluster,
  store: S3Server,
  { rounds, quota, nice }: Options,
): Promise<void> {
  await cluster.createTopic('live');
  const probe = fork(new URL('live-probe.js', import.meta.url), ['live', ...cluster.addresses('CLIENT')]);
  const take = async (): Promise<number[]> => {
    probe.send('take');
    return ((await once(probe, 'message'))[0] as number[]).sort((one, other) => one - other);
  };
  const during = (work: () => Promise<number>, megabytesPerSecond?: number) => async () => {
    const limit = megabytesPerSecond === undefined ? null : `${Math.ceil((megabytesPerSecond * MB) / 3)}`;
    await cluster.admin.configs.alterMany([
      {
        resource: { type: 'broker', name: '' },
        changes: { 'remote.log.manager.fetch.max.bytes.per.second': limit },
      },
    ]);
    await take();
    let bytes = 0;
    const seconds = await timed(async () => (bytes = await work()));
    const timesMs = await take();
    return {
      'ms p50': timesMs[timesMs.length >> 1]!,
      'ms p99': timesMs[Math.floor(timesMs.length * 0.99)]!,
      'MB/s': bytes / MB / seconds,
    };
  };
  for (const pid of nice ? [process.pid, store.pid!] : [])
    for (const thread of readdirSync(`/proc/${pid}/task`))
      setPriority(Number(thread), constants.priority.PRIORITY_LOW);
  await pause(2 * LATENCY_MS);
  await compare('From send to a live consumer', rounds, {
    alone: during(() => pause(LATENCY_MS, 0)),
    'during a remote read': during(() => read(cluster, 'tiered', LATENCY_MS)),
    'during a local read': during(() => read(cluster, 'local', LATENCY_MS)),
    'during a remote read with a quota': during(() => read(cluster, 'tiered', LATENCY_MS), quota),
  });
  probe.kill();
}

async function measureJoin({ admin, servers }: TieredCluster, { rounds }: Options): Promise<void> {
  await servers.node(SPARE_BROKER).start();
  const join = (topic: string) => async () => {
    const move = async (added: readonly number[]): Promise<void> => {
      const outcomes = await admin.cluster.reassignPartitions(
        PARTITIONS.map((partition) => ({ topic, partition, brokerIds: [1, 2, 3, ...added] })),
      );
      for (const { error } of outcomes) if (error !== undefined) throw error;
      await waitFor(
        'the reassignment',
        async () => (await admin.cluster.listPartitionReassignments()).length === 0,
      );
    };
    const seconds = await timed(() => move([SPARE_BROKER]));
    await move([]);
    // The deletion of the replicas must not slow down the next copy.
    await pause(3_000);
    return { s: seconds };
  };
  await compare(
    'Until a new broker is in sync',
    rounds,
    Object.fromEntries(TOPICS.map((topic) => [topic, join(topic)])),
  );
  await servers.node(SPARE_BROKER).stop();
  await admin.cluster.unregisterBroker(SPARE_BROKER);
}

async function run(options: Options, { defer }: RunContext): Promise<void> {
  const { rounds, parts = ['reads', 'latency', 'join'] } = options;
  const roundBytes = options.gigabytes * GB;
  const store = await S3Server.start();
  defer(() => store.dispose());
  const cluster = await TieredCluster.start(store, { 'log.segment.delete.delay.ms': '1000' });
  defer(() => cluster.dispose());
  await cluster.createTopic('local');
  await cluster.createTopic('tiered', ((rounds + 1) * roundBytes) / LOCAL_SHARE);
  // Includes the uploads of full objects, which a longer run could not postpone.
  const write = (topic: string) => () =>
    throughput(cluster, store, async () => {
      await cluster.produce(topic, roundBytes, { valueBytes: VALUE_BYTES, batchBytes: options.batchSize });
      await cluster.waitForReplicas(topic, ({ tiers }) => (tiers?.uploadLagBytes ?? 0) < OBJECT_BYTES);
      return roundBytes;
    });
  for (const topic of TOPICS) await write(topic)();
  const writes = await cluster.requestsPerGb(rounds * roundBytes, () =>
    compare('Writes', rounds, Object.fromEntries(TOPICS.map((topic) => [topic, write(topic)]))),
  );
  print(`  requests per GB: ${writes}`);
  await cluster.finishUploads('tiered');
  if (parts.includes('reads')) {
    const reads = await cluster.requestsPerGb(rounds * (rounds + 1) * roundBytes, () =>
      compare('Reads', rounds, {
        'the store alone': () => throughput(cluster, store, () => downloadAll(store)),
        ...Object.fromEntries(
          TOPICS.map((topic) => [topic, () => throughput(cluster, store, () => read(cluster, topic))]),
        ),
      }),
    );
    print(`  requests per GB: ${reads}`);
  }
  if (parts.includes('join')) await measureJoin(cluster, options);
  // Last, because priorities cannot be raised again.
  if (parts.includes('latency')) await measureLatency(cluster, store, options);
}
