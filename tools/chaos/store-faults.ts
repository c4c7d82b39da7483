// The tiered part of a chaos run: kills and freezes a real store, independently of the faults of the brokers,
// while a consumer reads all partitions from the start again and again.
import { setTimeout as pause } from 'node:timers/promises';
import { Consumer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import type { S3Server } from '@tidemark/harness';
import { SimPrng } from '@tidemark/simulation';
import { eventually } from '../../test/eventually.ts';
import type { Workload } from './clients.ts';
import type { RecordedHistory } from './recorded-history.ts';

export const TIERED_TOPIC = {
  'remote.storage.enable': 'true',
  'local.retention.ms': '2000',
  'file.delete.delay.ms': '2000',
};
export const TIERED_BROKER = {
  'remote.log.cache.bytes': '1048576',
  'remote.log.cleanup.delay.ms': '20000',
  'remote.log.storage.request.timeout.ms': '5000',
  'log.retention.check.interval.ms': '1000',
};

const RECOVERY_MS = 120_000;
const BETWEEN_READS_MS = 5_000;

export class StoreFaults {
  readonly #store: S3Server;
  readonly #load: Workload;
  readonly #running: Promise<unknown>;
  readonly #counts = { kills: 0, freezes: 0, reads: 0, records: 0 };
  #isStopped = false;

  constructor(store: S3Server, load: Workload, history: RecordedHistory, seed: number) {
    this.#store = store;
    this.#load = load;
    this.#running = Promise.all([this.#inject(new SimPrng(seed).fork('store')), this.#reread(history)]);
  }

  get summary(): string {
    const { kills, freezes, reads, records } = this.#counts;
    return `the store was killed ${kills} times and frozen ${freezes} times; ${reads} reads from the start got ${records} records`;
  }

  /** The store is running afterwards. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Rejects unless all records leave all disks. */
  async expectUploaded(admin: Admin): Promise<void> {
    await eventually(
      'all records only in the store',
      async () => {
        const { replicas, unreachable } = await admin.topics.describeReplicas(this.#topics);
        return (unreachable.length === 0 && replicas.every(({ sizeBytes }) => sizeBytes === 0)) || undefined;
      },
      RECOVERY_MS,
    );
  }

  /**
   * Rejects unless DeleteRecords leaves one manifest per partition, and the deletion of the topics leaves
   * nothing.
   */
  async expectNoLeftovers(admin: Admin): Promise<void> {
    const { partitions } = this.#load;
    const left = (count: number) =>
      eventually(
        `${count} objects in the store`,
        async () => (await this.#store.keys()).length === count || undefined,
        RECOVERY_MS,
      );
    await admin.topics.deleteRecords(partitions.map((each) => ({ ...each, beforeOffset: 'end' })));
    await left(partitions.length);
    await admin.topics.deleteMany(this.#topics);
    await left(0);
  }

  get #topics(): string[] {
    return [...new Set(this.#load.partitions.map(({ topic }) => topic))];
  }

  #continues(): boolean {
    return !this.#isStopped;
  }

  async #inject(prng: SimPrng): Promise<void> {
    for (;;) {
      await pause(5_000 + prng.below(15_000));
      if (!this.#continues()) return;
      const fault = prng.chance(2) ? 'kills' : 'freezes';
      this.#counts[fault] += 1;
      if (fault === 'kills') await this.#store.kill();
      else this.#store.freeze();
      await pause(2_000 + prng.below(10_000));
      if (fault === 'kills') await this.#store.restart();
      else this.#store.resume();
    }
  }

  async #reread(history: RecordedHistory): Promise<void> {
    const { brokers, partitions } = this.#load;
    while (this.#continues()) {
      const name = `history-${++this.#counts.reads}`;
      const consumer = new Consumer({ brokers, config: { 'auto.offset.reset': 'none' } });
      const atEnd = new Set<string>();
      try {
        consumer.assign(partitions.map((each) => ({ ...each, position: 0 })));
        const startMs = Date.now();
        while (this.#continues() && atEnd.size < partitions.length) {
          for (const { topic, partition, offset, valueBytes, timestampMs } of await consumer.poll({
            timeoutMs: 500,
          })) {
            history.record(
              'poll',
              name,
              `${topic}-${partition}`,
              offset,
              Number(Buffer.from(valueBytes!).toString()),
            );
            this.#counts.records += 1;
            if (timestampMs >= startMs) atEnd.add(`${topic}-${partition}`);
          }
        }
      } finally {
        await consumer.close();
      }
      await pause(BETWEEN_READS_MS);
    }
  }
}
