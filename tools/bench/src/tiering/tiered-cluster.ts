// Three brokers and a spare one on a real store, with the loads of both tiering benchmarks. Sizes are in
// bytes.
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer, Producer } from '@tidemark/client';
import { Admin, type ReplicaInfo } from '@tidemark/client/admin';
import type { S3Server } from '@tidemark/harness';
import { LocalCluster, type ServerSettings } from '@tidemark/launcher';
import { CLI, PROCESS_OPTIONS } from '../tidemark-system.ts';

export const [MB, GB] = [1e6, 1e9];
export const PARTITIONS = [0, 1, 2];
export const SPARE_BROKER = 4;
const WAIT_MS = 600_000;

type OnValue = (partition: number, value: Uint8Array) => void;

interface Load {
  readonly valueBytes: number;
  readonly batchBytes: number;
  readonly onValue?: OnValue;
}

/** In seconds. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

export async function waitFor(what: string, isDone: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + WAIT_MS;
  while (!(await isDone())) {
    if (performance.now() > endMs) throw new Error(`waited ${WAIT_MS} ms for ${what}`);
    await pause(50);
  }
}

export class TieredCluster {
  readonly servers: LocalCluster;
  readonly admin: Admin;

  private constructor(servers: LocalCluster) {
    this.servers = servers;
    this.admin = new Admin({ brokers: this.addresses('CLIENT') });
  }

  static async start(store: S3Server, settings: ServerSettings = {}): Promise<TieredCluster> {
    const servers = await LocalCluster.start({
      ...PROCESS_OPTIONS,
      command: [CLI],
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }, { id: SPARE_BROKER, roles: 'broker', joinsLater: true }],
      listeners: ['CLIENT', 'KAFKA', 'PEER', 'HTTP'],
      // The benchmark measures its own move to the spare broker.
      settings: {
        'logging.level': 'warn',
        'auto.replica.repair.enable': 'false',
        ...store.settings,
        ...settings,
      },
    });
    return new TieredCluster(servers);
  }

  addresses(listener: 'CLIENT' | 'KAFKA' | 'HTTP'): string[] {
    return this.servers.nodes
      .filter(({ joinsLater }) => !joinsLater)
      .map(({ listeners }) => listeners[listener]!);
  }

  /** `localBytes` is for all partitions together. Without it, the topic is not tiered. */
  async createTopic(name: string, localBytes?: number): Promise<void> {
    const configs =
      localBytes === undefined
        ? {}
        : {
            'remote.storage.enable': 'true',
            'local.retention.bytes': `${Math.floor(localBytes / PARTITIONS.length)}`,
          };
    await this.admin.topics.create({ name, partitions: PARTITIONS.length, replicationFactor: 3, configs });
  }

  /** Writes random values as fast as possible, with acks=all. */
  async produce(topic: string, totalBytes: number, { valueBytes, batchBytes, onValue }: Load): Promise<void> {
    const producer = new Producer({
      brokers: this.addresses('CLIENT'),
      config: { 'batch.size': batchBytes },
    });
    const random = randomBytes(16 * MB + valueBytes);
    const perWindow = Math.ceil((4 * MB) / valueBytes);
    const windows: Promise<unknown>[] = [];
    for (let sent = 0; sent * valueBytes < totalBytes;) {
      const sends = Array.from({ length: perWindow }, () => {
        const [partition, from] = [sent % PARTITIONS.length, (sent++ * 7_919) % (16 * MB)];
        const value = random.subarray(from, from + valueBytes);
        onValue?.(partition, value);
        return producer.send({ topic, partition, value });
      });
      if (windows.push(Promise.all(sends)) > 3) await windows.shift();
    }
    await Promise.all(windows);
    await producer.close();
  }

  /** Reads from the start, to the end or until the time is over. */
  async consume(topic: string, onValue: OnValue, forMs = Infinity): Promise<void> {
    const endMs = performance.now() + forMs;
    const consumer = new Consumer({ brokers: this.addresses('CLIENT') });
    const partitions = PARTITIONS.map((partition) => ({ topic, partition }));
    let left = (await consumer.endOffsets(partitions)).reduce((sum, { offset }) => sum + offset, 0);
    consumer.assign(partitions.map((each) => ({ ...each, position: 0 })));
    for await (const batch of consumer.batches()) {
      for (const { valueBytes } of batch) {
        onValue(batch.partition, valueBytes!);
        left -= 1;
      }
      if (left <= 0 || performance.now() > endMs) break;
    }
    await consumer.close();
  }

  /** Uploads the last, incomplete objects, too. */
  async finishUploads(topic: string): Promise<void> {
    await this.admin.configs.alterMany([
      { resource: { type: 'topic', name: topic }, changes: { 'remote.upload.interval.ms': '1' } },
    ]);
    await this.waitForReplicas(topic, ({ tiers, logEndOffset }) => tiers?.remoteEndOffset === logEndOffset);
  }

  waitForReplicas(topic: string, isDone: (replica: ReplicaInfo) => boolean): Promise<void> {
    return waitFor(`the replicas of ${topic}`, async () =>
      (await this.admin.topics.describeReplicas([topic])).replicas.every(isDone),
    );
  }

  /** Runs the work, and describes the requests that brokers have sent to the store meanwhile. */
  async requestsPerGb(totalBytes: number, work: () => Promise<unknown>): Promise<string> {
    const before = await this.#requests();
    await work();
    return [...(await this.#requests())]
      .map(
        ([name, count]) =>
          `${(((count - (before.get(name) ?? 0)) * GB) / totalBytes).toFixed(1)} ${name.toUpperCase()}`,
      )
      .join(', ');
  }

  /** Kills the brokers and removes their disks. */
  async dispose(): Promise<void> {
    await this.admin.close();
    await this.servers.dispose();
  }

  async #requests(): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for (const address of this.addresses('HTTP')) {
      const page = await (await fetch(`http://${address}/metrics`)).text();
      for (const [, name, count] of page.matchAll(
        /^tidemark_object_store_requests_total\{.*operation="(\w+)".*\} (\d+)/gm,
      ))
        counts.set(name!, (counts.get(name!) ?? 0) + Number(count));
    }
    return counts;
  }
}
