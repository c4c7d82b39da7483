// Deduplicates records by their record IDs in the partitions that this broker leads, within a memory limit.
// Unlike a job ID, a record ID applies only to one partition and for a short time. So a write needs no call
// to another broker, and a hash of the ID is enough.
//
// Contract: an ID is never evicted early to free memory. Nothing is loaded for partitions that get no IDs.

import { settledWithin } from '@tidemark/async';
import { failure, isFailure, type Failure, type Timer } from '@tidemark/core';
import type { LeadershipListener, Partition, RecordIdIndexes, RequestedRecordId } from '@tidemark/replica';
import { FINGERPRINT_BYTES } from './fingerprint-window.ts';
import { PartitionRecordIds, type PartitionRecordIdsOptions } from './partition-record-ids.ts';

export interface RecordIdsOptions extends PartitionRecordIdsOptions {
  /** The broker's memory limit for record IDs (`record.ids.max.bytes`). */
  readonly maxBytes: number;
}

const MAX_WAIT_MS = 5_000;
const EXPIRY_INTERVAL_MS = 5_000;
/** A topic may use this multiple of the free memory, so that it always leaves some for other topics. */
const TOPIC_FACTOR = 3;

export class RecordIds implements RecordIdIndexes, LeadershipListener {
  readonly #options: RecordIdsOptions;
  readonly #led = new Map<Partition, PartitionRecordIds>();
  /**
   * Where the current leadership began, for each partition that has had no write with IDs since. The first
   * such write need not wait for a replay of the later records.
   */
  readonly #withoutIdsFrom = new Map<Partition, number>();
  readonly #topicBytes = new Map<string, number>();
  #sizeBytes = 0;
  #expiry: Timer | undefined;
  #isClosed = false;

  constructor(options: RecordIdsOptions) {
    this.#options = options;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  began(partition: Partition): void {
    // IDs are loaded when they are first needed.
    this.#withoutIdsFrom.set(partition, partition.localLog.nextOffset);
  }

  ended(partition: Partition): void {
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
    this.#withoutIdsFrom.delete(partition);
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.#led.keys()) this.ended(partition);
    this.#expiry?.cancel();
  }

  load(partition: Partition): Promise<unknown> | undefined {
    if (this.#isClosed) return undefined;
    let ids = this.#led.get(partition);
    if (ids === undefined || ids.isClosed) {
      const endOffset = this.#withoutIdsFrom.get(partition) ?? Infinity;
      this.#withoutIdsFrom.delete(partition);
      ids = new PartitionRecordIds(partition, endOffset, this.#options, (bytes) =>
        this.#charge(partition.topic, bytes),
      );
      this.#led.set(partition, ids);
    }
    return ids.state === 'ready' ? undefined : settledWithin(this.#options.clock, [ids.loaded], MAX_WAIT_MS);
  }

  findRepeated(partition: Partition, records: readonly RequestedRecordId[]): readonly number[] | Failure {
    const ids = this.#led.get(partition);
    if (ids?.state !== 'ready' || ids.isClosed) {
      const cause = isFailure(ids?.state) ? ids.state.message : 'try again';
      return failure(
        'LEADER_NOT_AVAILABLE',
        `the leader has not loaded the record IDs of ${partition.log.name} yet: ${cause}`,
      );
    }
    const repeated = ids.findRepeated(records);
    return this.#checkMemory(partition.topic, records.length - repeated.length) ?? repeated;
  }

  offsetOf(partition: Partition, record: RequestedRecordId): number | undefined {
    return this.#led.get(partition)?.offsetOf(record);
  }

  #checkMemory(topic: string, addedCount: number): Failure | undefined {
    const { maxBytes } = this.#options;
    const topicBytes = this.#topicBytes.get(topic) ?? 0;
    const freeBytes = maxBytes - this.#sizeBytes - addedCount * FINGERPRINT_BYTES;
    if (addedCount === 0 || topicBytes <= TOPIC_FACTOR * freeBytes) return undefined;
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `the record IDs of ${topic} take ${topicBytes} bytes on this broker, and ${addedCount} more would exceed their share of record.ids.max.bytes = ${maxBytes}. Try again later, use ProduceRecordStream, shorten record.id.window.ms, or raise the limit`,
    );
  }

  #charge(topic: string, bytes: number): void {
    const topicBytes = (this.#topicBytes.get(topic) ?? 0) + bytes;
    if (topicBytes === 0) this.#topicBytes.delete(topic);
    else this.#topicBytes.set(topic, topicBytes);
    this.#sizeBytes += bytes;
    this.#expireLater();
  }

  /** Expires IDs on a timer, so that a partition that gets no more writes also releases its memory. */
  #expireLater(): void {
    if (this.#sizeBytes === 0) return;
    this.#expiry ??= this.#options.clock.setTimer(EXPIRY_INTERVAL_MS, () => {
      for (const ids of this.#led.values()) ids.expire();
      this.#expiry = undefined;
      this.#expireLater();
    });
  }
}
