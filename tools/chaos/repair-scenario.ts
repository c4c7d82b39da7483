// Kills two of five brokers for good, the second after the first was replaced. Without any command, no write
// with acks=all may fail or be lost, and all partitions must have three replicas again. The latencies depend
// on the machine, so they are only reported.
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { defineScenario, option, print, progress, type OptionValues, type Verdict } from '@tidemark/harness';
import { eventually } from '../../test/eventually.ts';
import { Cluster, figures } from '../../test/integration/cluster.ts';

const OPTIONS = {
  partitions: option.positive('number of partitions').default(30),
  mebibytes: option.positive('MiB that are stored before the measurement').default(600),
  rate: option.positive('measured writes per second').default(200),
  seconds: option.positive('duration of the measurement without a fault').default(20),
  wait: option.positive('auto.replica.repair.delay.ms, in seconds').default(10),
  throttle: option.nonNegative('MiB per second and broker; 0 keeps the default').default(0),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Two of five brokers are lost, and the controller replaces their replicas',
  options: OPTIONS,
  run,
});

const TOPIC = 'repaired';
const REPLICAS = 3;
const MIB = 2 ** 20;
const STORED_RECORDS_PER_MIB = 16;
const WRITE_BYTES = 1_000;
const POLL_MS = 250;
const TIMEOUT_MS = 600_000;

/** Writes numbered records, and remembers which were acknowledged. */
class Writer {
  readonly acknowledged = new Set<string>();
  readonly errors: unknown[] = [];
  /** Each write adds its latency to the list that is here when it is sent. */
  latenciesMs: number[] = [];
  readonly producer: Producer<string, Uint8Array>;
  readonly #partitions: number;
  #count = 0;

  constructor(brokers: readonly string[], partitions: number) {
    this.producer = new Producer({ brokers, config: { acks: 'all' } });
    this.#partitions = partitions;
  }

  async write(sizeBytes: number): Promise<void> {
    const { latenciesMs } = this;
    const number = this.#count++;
    const sentMs = performance.now();
    try {
      await this.producer.send({
        topic: TOPIC,
        partition: number % this.#partitions,
        key: `${number}`,
        value: randomBytes(sizeBytes),
      });
      this.acknowledged.add(`${number}`);
      latenciesMs.push(Math.round(10 * (performance.now() - sentMs)) / 10);
    } catch (error) {
      this.errors.push(error);
    }
  }
}

async function run(options: Options): Promise<Verdict> {
  const rate = `${options.throttle * MIB}`;
  const cluster = await Cluster.start({
    nodes: [{ id: 1 }, { id: 2 }, { id: 3 }, { id: 4, roles: 'broker' }, { id: 5, roles: 'broker' }],
    settings: {
      'auto.replica.repair.delay.ms': `${options.wait * 1000}`,
      'auto.replica.repair.min.free.bytes': '0',
      ...(options.throttle > 0 && {
        'leader.replication.throttled.rate': rate,
        'follower.replication.throttled.rate': rate,
      }),
    },
  });
  try {
    await cluster
      .admin()
      .topics.create({ name: TOPIC, partitions: options.partitions, replicationFactor: REPLICAS });
    const writer = new Writer(cluster.addresses(), options.partitions);
    progress(`storing ${options.mebibytes} MiB`);
    for (let stored = 0; stored < options.mebibytes; stored++)
      await Promise.all(
        Array.from({ length: STORED_RECORDS_PER_MIB }, () => writer.write(MIB / STORED_RECORDS_PER_MIB)),
      );
    await loseBrokers(cluster, writer, options);
    const { acknowledged, errors } = writer;
    if (errors.length > 0) print(`the first failed write: ${String(errors[0])}`);
    const lost = await countUnreadable(cluster, acknowledged);
    return {
      passed: lost + errors.length === 0,
      detail: `${acknowledged.size} writes acknowledged, ${errors.length} failed, ${lost} lost`,
    };
  } finally {
    await cluster.dispose();
  }
}

async function loseBrokers(
  cluster: Cluster,
  writer: Writer,
  { rate, seconds, wait }: Options,
): Promise<void> {
  const admin = cluster.admin([cluster.node(4).address]);
  const phases = new Map<string, number[]>();
  const begin = (phase: string): void => {
    progress(phase);
    writer.latenciesMs = [];
    phases.set(phase, writer.latenciesMs);
  };
  const timer = setInterval(() => void writer.write(WRITE_BYTES), 1000 / rate);
  try {
    // The first writes warm up the brokers.
    await pause(500 * seconds);
    begin('before the first loss');
    await pause(1000 * seconds);
    for (const { id, server } of [await cluster.leader(), cluster.node(5)]) {
      begin(`during the failover of broker ${id}`);
      await server.kill();
      const isMoved = () =>
        cluster.nodes.some((node) =>
          node.logged('moving a replica').some((line) => String(line['reason']).startsWith(`broker ${id} `)),
        );
      await eventually('the first move', () => isMoved() || undefined, 1000 * wait + TIMEOUT_MS);
      begin(`during the repair of broker ${id}`);
      const beganMs = performance.now();
      while (!(await isReplaced(admin, id))) {
        if (performance.now() - beganMs > TIMEOUT_MS)
          throw new Error(`broker ${id} was not replaced within ${TIMEOUT_MS} ms`);
        await pause(POLL_MS);
      }
      print(
        `broker ${id}: all partitions have ${REPLICAS} replicas again, ${Math.round(performance.now() - beganMs)} ms after the first move`,
      );
    }
  } finally {
    clearInterval(timer);
    await writer.producer.close();
  }
  for (const [phase, latenciesMs] of phases) print(figures(`writes ${phase}`, latenciesMs));
}

async function isReplaced(admin: Admin, id: number): Promise<boolean> {
  const { partitions } = await admin.topics.describe(TOPIC);
  return partitions.every(
    ({ replicas, inSyncReplicas }) => !replicas.includes(id) && inSyncReplicas.length === REPLICAS,
  );
}

async function countUnreadable(cluster: Cluster, keys: ReadonlySet<string>): Promise<number> {
  const missing = new Set(keys);
  const consumer = new Consumer({
    brokers: cluster.addresses(),
    config: { 'auto.offset.reset': 'earliest' },
    keyDeserializer: stringDeserializer,
  });
  await consumer.assignAll([TOPIC]);
  while (missing.size > 0) {
    const records = await consumer.poll({ timeoutMs: 30_000 });
    if (records.length === 0) break;
    for (const { key } of records) missing.delete(key!);
  }
  await consumer.close();
  return missing.size;
}
