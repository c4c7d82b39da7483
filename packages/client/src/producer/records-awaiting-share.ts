// Keeps a blocked partition from using up the producer's memory. Each partition may hold only a fraction of
// the memory that is still free (the "dynamic threshold" of Choudhury and Hahne), so some memory always
// remains for other partitions. Records beyond that share wait in a separate queue for each partition.
import type { Clock } from '@tidemark/core';
import type { PartitionQueue } from './partition-queue.ts';
import { WaitingRecordQueue, type WaitingRecord } from './waiting-record-queue.ts';

/**
 * The `buffer.memory` of a producer with `isolatesTopics`. One partition has up to 2 MiB of it, which is
 * enough to keep a leader busy.
 */
export const ISOLATING_BUFFER_BYTES = 64 * 1024 * 1024;
/**
 * How much memory one partition and one topic may hold, as multiples of the memory that is still free. One
 * topic therefore leaves about a quarter of the buffer to other topics.
 */
const PARTITION_SHARE = 1 / 32;
const TOPIC_SHARE = 3;

interface Holder {
  readonly heldBytes: number;
}

/** Whether the partition may open another batch. Its first batch can be larger than its share. */
export function isWithinShare(topic: Holder, partition: Holder, freeBytes: number): boolean {
  return partition.heldBytes <= freeBytes * PARTITION_SHARE && topic.heldBytes <= freeBytes * TOPIC_SHARE;
}

export class RecordsAwaitingShare {
  readonly #clock: Clock;
  readonly #maxBlockMs: number;
  readonly #onExpired: (queue: PartitionQueue, records: readonly WaitingRecord[]) => void;
  readonly #lines = new Map<PartitionQueue, WaitingRecordQueue>();

  constructor(
    clock: Clock,
    maxBlockMs: number,
    onExpired: (queue: PartitionQueue, records: readonly WaitingRecord[]) => void,
  ) {
    this.#clock = clock;
    this.#maxBlockMs = maxBlockMs;
    this.#onExpired = onExpired;
  }

  /**
   * The waiting records of each partition. An emptied queue can stay in this map until the next `advance`.
   */
  get lines(): ReadonlyMap<PartitionQueue, WaitingRecordQueue> {
    return this.#lines;
  }

  has(queue: PartitionQueue): boolean {
    return this.#lines.size > 0 && (this.#lines.get(queue)?.length ?? 0) > 0;
  }

  add(queue: PartitionQueue, record: WaitingRecord): void {
    const line =
      this.#lines.get(queue) ??
      new WaitingRecordQueue(this.#clock, (records) => {
        this.#onExpired(queue, records);
        this.#forgetIfEmpty(queue, line);
      });
    this.#lines.set(queue, line);
    line.push(record, this.#clock.monotonicMs(), this.#maxBlockMs);
  }

  /** Offers the records of each partition in order, until `take` returns false for one. */
  advance(take: (queue: PartitionQueue, record: WaitingRecord) => boolean): void {
    for (const [queue, line] of this.#lines) {
      while (line.length > 0 && take(queue, line.peek()!)) line.shift();
      this.#forgetIfEmpty(queue, line);
    }
  }

  /** Removes and returns the records of the matching partitions. */
  take(matches: (queue: PartitionQueue) => boolean): WaitingRecord[] {
    return [...this.#lines].flatMap(([queue, line]) => {
      const records = matches(queue) ? line.takeAll() : [];
      this.#forgetIfEmpty(queue, line);
      return records;
    });
  }

  #forgetIfEmpty(queue: PartitionQueue, line: WaitingRecordQueue): void {
    if (line.length > 0) return;
    line.close();
    this.#lines.delete(queue);
  }
}
