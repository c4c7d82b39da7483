// The series for partitions, consumers, log size and connections.
// Each size starts with a new broker, so that earlier sizes leave no memory or files behind.
import { connect, type ClientHttp2Session } from 'node:http2';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import type { ServerSettings } from '@tidemark/launcher';
import { ScalingBroker, type Usage } from './broker.ts';
import type { Line, Series } from './figures.ts';
import { steadyLoad, TOPIC, type Load, type LoadResult } from './load.ts';

export type Progress = (text: string) => void;

const IDLE_SECONDS = 10;
const LOAD_SECONDS = 10;
const RATE = 1_000;
const FAN_OUT_RATE = 200;
const GIGA = 1e9;
/** Small records would mostly measure the client. */
const FILL_BYTES = 16_384;
const LOOKUPS = 200;
const CONNECTIONS_AT_ONCE = 100;

export const pause = (seconds: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, seconds * 1_000));

export async function eachSize(
  sizes: readonly number[],
  isSmall: boolean,
  progress: (size: number) => void,
  measure: (size: number, broker: ScalingBroker) => Promise<readonly number[]>,
  settings: ServerSettings = {},
): Promise<readonly Line[]> {
  const lines: Line[] = [];
  for (const size of isSmall ? sizes.slice(0, -1) : sizes) {
    progress(size);
    const broker = await ScalingBroker.start(settings);
    try {
      lines.push({ size, figures: await measure(size, broker) });
    } finally {
      await broker.remove();
    }
  }
  return lines;
}

export async function withAdmin<T>(
  { address }: ScalingBroker,
  use: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = new Admin({ brokers: [address] });
  try {
    return await use(admin);
  } finally {
    await admin.close();
  }
}

export const createTopic = (broker: ScalingBroker, partitions: number): Promise<unknown> =>
  withAdmin(broker, (admin) => admin.topics.create({ name: TOPIC, partitions }));

async function loaded(
  broker: ScalingBroker,
  load: Load,
): Promise<{ readonly result: LoadResult; readonly usage: Usage }> {
  const result = await steadyLoad(broker.address, load, () => void broker.usage());
  return { result, usage: broker.usage() };
}

export async function idle(broker: ScalingBroker): Promise<Usage> {
  await pause(1);
  broker.usage();
  await pause(IDLE_SECONDS);
  return broker.usage();
}

export async function partitionSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [1, 10, 100, 1_000],
    isSmall,
    (size) => progress(`${size} partitions`),
    async (partitions, broker) => {
      await createTopic(broker, partitions);
      const quiet = await idle(broker);
      const load = { partitions, rate: RATE, seconds: LOAD_SECONDS, consumers: 1 };
      const { result, usage } = await loaded(broker, load);
      const cpuUs = (usage.cpuSeconds * 1e6) / result.records;
      const { acknowledged, delivered } = result;
      return [
        quiet.cpuPercent,
        cpuUs,
        acknowledged.p50Ms,
        acknowledged.p99Ms,
        delivered.p50Ms,
        usage.rssMebibytes,
        result.slowestFirstMs,
      ];
    },
  );
  return {
    name: `Partitions: ${RATE} records/s of 1 KB, one consumer`,
    size: 'PARTITIONS',
    columns: [
      'IDLE-CPU-%',
      'CPU-US/RECORD',
      'ACK-P50-MS',
      'ACK-P99-MS',
      'DELIVERY-P50-MS',
      'RSS-MB',
      'FIRST-WRITES-MAX-MS',
    ],
    plotted: [0, 1, 2, 5],
    lines,
  };
}

export async function consumerSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [1, 10, 100],
    isSmall,
    (size) => progress(`${size} consumers`),
    async (consumers, broker) => {
      await createTopic(broker, 1);
      const load = { partitions: 1, rate: FAN_OUT_RATE, seconds: LOAD_SECONDS, consumers };
      const { result, usage } = await loaded(broker, load);
      const cpuUs = (usage.cpuSeconds * 1e6) / Math.max(1, result.delivered.count);
      const { delivered } = result;
      return [usage.cpuPercent, cpuUs, delivered.p50Ms, delivered.p99Ms, usage.rssMebibytes];
    },
  );
  return {
    name: `Consumers: each reads all of ${FAN_OUT_RATE} records/s of 1 KB`,
    size: 'CONSUMERS',
    columns: ['CPU-%', 'CPU-US/DELIVERY', 'DELIVERY-P50-MS', 'DELIVERY-P99-MS', 'RSS-MB'],
    plotted: [0, 1, 2, 4],
    lines,
  };
}

async function fill(broker: ScalingBroker, bytes: number): Promise<void> {
  const producer = new Producer({ brokers: [broker.address] });
  const value = Buffer.alloc(FILL_BYTES, 'a record of a long log ');
  for (let written = 0; written < bytes; written += FILL_BYTES) {
    if (!producer.sendOneWay({ topic: TOPIC, partition: 0, value })) await producer.ready();
  }
  await producer.close();
}

/** Median time of a lookup by timestamp, at times spread over the whole log, in ms. */
async function lookUpMs(admin: Admin, fromMs: number, toMs: number): Promise<number> {
  const times: number[] = [];
  for (let at = 0; at < LOOKUPS; at++) {
    const timestampMs = Math.round(fromMs + ((toMs - fromMs) * ((at * 7) % LOOKUPS)) / LOOKUPS);
    const startMs = performance.now();
    await admin.topics.listOffsets([{ topic: TOPIC, partition: 0, spec: { timestampMs } }]);
    times.push(performance.now() - startMs);
  }
  return times.sort((a, b) => a - b)[times.length >> 1]!;
}

export async function logSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [0.1, 1, 10],
    isSmall,
    (size) => progress(`a log of ${size} GB`),
    async (gigabytes, broker) => {
      await createTopic(broker, 1);
      const fromMs = Date.now();
      await fill(broker, gigabytes * GIGA);
      const toMs = Date.now();
      const afterStopMs = await broker.restart('SIGTERM');
      const afterKillMs = await broker.restart('SIGKILL');
      return withAdmin(broker, async (admin) => {
        const lookupMs = await lookUpMs(admin, fromMs, toMs);
        const startMs = performance.now();
        await admin.topics.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset: 'end' }]);
        const { rssMebibytes } = broker.usage();
        return [afterStopMs, afterKillMs, lookupMs, performance.now() - startMs, rssMebibytes];
      });
    },
  );
  return {
    name: 'Log of one partition: start, lookup by timestamp, deletion of all records',
    size: 'GB',
    columns: ['START-MS', 'START-AFTER-KILL-MS', 'LOOKUP-P50-MS', 'DELETE-MS', 'RSS-MB'],
    plotted: [0, 1, 2, 3],
    lines,
  };
}

async function openConnections(address: string, count: number): Promise<readonly ClientHttp2Session[]> {
  const sessions: ClientHttp2Session[] = [];
  while (sessions.length < count) {
    const some = Array.from({ length: Math.min(CONNECTIONS_AT_ONCE, count - sessions.length) }, async () => {
      const session = connect(`http://${address}`);
      await new Promise((resolve, reject) => session.once('remoteSettings', resolve).once('error', reject));
      return session;
    });
    sessions.push(...(await Promise.all(some)));
  }
  return sessions;
}

export async function connectionSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [1, 10, 100, 1_000, 5_000],
    isSmall,
    (size) => progress(`${size} idle connections`),
    async (connections, broker) => {
      await createTopic(broker, 1);
      const startMs = performance.now();
      const sessions = await openConnections(broker.address, connections);
      const openMs = performance.now() - startMs;
      const quiet = await idle(broker);
      const load = { partitions: 1, rate: RATE, seconds: LOAD_SECONDS, consumers: 0 };
      const { result, usage } = await loaded(broker, load);
      for (const session of sessions) session.destroy();
      const { p50Ms, p99Ms } = result.acknowledged;
      return [openMs, quiet.cpuPercent, p50Ms, p99Ms, usage.rssMebibytes];
    },
  );
  return {
    name: `Idle gRPC connections, next to a producer with ${RATE} records/s of 1 KB`,
    size: 'CONNECTIONS',
    columns: ['OPEN-MS', 'IDLE-CPU-%', 'ACK-P50-MS', 'ACK-P99-MS', 'RSS-MB'],
    plotted: [1, 2, 3, 4],
    lines,
  };
}
