// The records that wait to be stored in one partition, in order, and the writes to which they belong.

import { failure, type Failure } from '@tidemark/core';
import type { NewRecordOutput } from '@tidemark/messages';
import { BATCH_HEADER_BYTES } from '@tidemark/record';
import { RECORDS_PER_FLUSH } from './leader-router.ts';
import { maxPackedBytes, recordWeight, type PartitionRecords } from './new-records.ts';
import type { PendingWrite } from './pending-write.ts';

interface Entry {
  readonly write: PendingWrite;
  readonly group: PartitionRecords;
  /** The position in `group` of the first record without a receipt. */
  next: number;
}

export interface StoredRecords {
  readonly count: number;
  /** The offset of the first record, or -1 if it is unknown. */
  readonly baseOffset: number;
  /** An earlier attempt has stored the records. */
  readonly wasStored: boolean;
  /**
   * Positions in the batch of the records that the leader has dropped because their record IDs are
   * duplicates.
   */
  readonly dropped: readonly number[];
}

export const NOT_ATTEMPTED = failure(
  'OPERATION_NOT_ATTEMPTED',
  'an earlier record for this partition was refused; send this one again after it',
);

export class RecordQueue {
  readonly #topic: string;
  readonly #entries: Entry[] = [];

  constructor(topic: string) {
    this.#topic = topic;
  }

  get firstWrite(): PendingWrite | undefined {
    return this.#entries[0]?.write;
  }

  get writeCount(): number {
    return this.#entries.length;
  }

  get writes(): readonly PendingWrite[] {
    return this.#entries.map(({ write }) => write);
  }

  add(write: PendingWrite, group: PartitionRecords): void {
    this.#entries.push({ write, group, next: 0 });
  }

  /**
   * Returns the records for the next batch, and the sum of their `recordWeight`. The first record is included
   * whatever its size.
   */
  peek(maxCount: number, maxBytes: number): { records: NewRecordOutput[]; weight: number } {
    const records: NewRecordOutput[] = [];
    let weight = 0;
    let bytes = BATCH_HEADER_BYTES;
    for (const { group, next } of this.#entries) {
      for (let at = next; at < group.records.length; at++) {
        const record = group.records[at]!;
        bytes += maxPackedBytes(record);
        const isFull = bytes > maxBytes || records.length >= maxCount || weight >= RECORDS_PER_FLUSH;
        if (isFull && records.length > 0) return { records, weight };
        weight += recordWeight(record);
        records.push(record);
      }
    }
    return { records, weight };
  }

  /** Removes the first records, and gives them their receipts. */
  confirm({ count, baseOffset, wasStored, dropped }: StoredRecords): void {
    const droppedSet = dropped.length === 0 ? undefined : new Set(dropped);
    for (let position = 0; position < count;) {
      const entry = this.#entries[0]!;
      const { write, group } = entry;
      const { partition, records, indexes } = group;
      const isDuplicate = wasStored && write.options.isResent;
      const start = entry.next;
      const end = Math.min(records.length, start + count - position);
      entry.next = end;
      if (end === records.length) this.#entries.shift();
      let bytes = 0;
      for (let at = start; at < end; at++, position++) {
        const isDropped = droppedSet?.has(position) === true;
        const offset = baseOffset < 0 || isDropped ? -1 : baseOffset + position;
        bytes += contentBytes(records[at]!);
        write.settle(indexes[at]!, { partition, offset, duplicate: isDuplicate || isDropped });
      }
      write.options.connection?.addWritten(this.#topic, bytes);
    }
  }

  /** Fails the first record. The later records of its write fail too, because they must not overtake it. */
  refuseFirst(failed: Failure): void {
    failEntry(this.#entries.shift()!, 1, failed, NOT_ATTEMPTED);
  }

  /** Fails all records. The first `doubtCount` of them may have been stored. */
  interrupt(failed: Failure, doubtCount: number): void {
    const unknown = failure(
      'REQUEST_TIMED_OUT',
      `the record may have been stored; ${failed.error}: ${failed.message}`,
    );
    let left = doubtCount;
    for (const entry of this.#entries.splice(0)) {
      entry.write.interruption ??= failed;
      failEntry(entry, left, unknown, failed);
      left -= entry.group.records.length - entry.next;
    }
  }

  /** Fails the records of `write`, unless one of them is among the first `sentCount` records of the queue. */
  withdraw(write: PendingWrite, sentCount: number, failed: Failure): void {
    let before = 0;
    for (const [at, entry] of this.#entries.entries()) {
      if (entry.write === write) {
        if (before >= sentCount) failEntry(this.#entries.splice(at, 1)[0]!, 0, failed, failed);
        return;
      }
      before += entry.group.records.length - entry.next;
    }
  }
}

function failEntry({ write, group, next }: Entry, firstCount: number, first: Failure, rest: Failure): void {
  for (let at = next; at < group.indexes.length; at++) {
    write.fail(group.indexes[at]!, group.partition, at - next < firstCount ? first : rest);
  }
}

function contentBytes({ key, value, headers }: NewRecordOutput): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  return bytes;
}
