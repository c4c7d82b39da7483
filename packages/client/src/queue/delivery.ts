// Records of one partition that were fetched together. Batches are decompressed when the application gets to
// them.
import { nodeCodecs } from '@tidemark/compression';
import { TidemarkError } from '@tidemark/core';
import type { AcquiredRecordsOutput, ShareStartRuleOutput } from '@tidemark/messages';
import { jobOptionsOf, RecordCursor } from '@tidemark/record';
import { ConsumerRecord, type RecordDeserializers } from '../consumer/consumer-record.ts';
import { lockedRecords, formatLockedRecords, type LockedRecords, type RecordLock } from './locked-records.ts';

export interface ShareDeliveryOptions<K, V> {
  readonly locked: RecordLock;
  /** The broker that has locked the records. */
  readonly brokerId: number;
  /**
   * The ranges that are locked for this consumer, in offset order. `batches` can also contain other records,
   * which are skipped.
   */
  readonly acquired: readonly Omit<AcquiredRecordsOutput, 'start'>[];
  readonly start: ShareStartRuleOutput;
  /** The monotonic time at which records that the application has not taken are released to the group. */
  readonly staleAtMs: number;
  readonly receivedAtMs: number;
  readonly batches: Uint8Array;
  readonly deserializers: RecordDeserializers<K, V>;
  /** Called with locked offsets for which the batches contain no record, for example after compaction. */
  readonly onGap: (records: LockedRecords) => void;
  /** Called with records that cannot be read. */
  readonly onUnreadable: (records: LockedRecords, error: TidemarkError) => void;
}

export interface DeliveredRecord<K, V> {
  readonly record: ConsumerRecord<K, V>;
  readonly locked: LockedRecords;
}

export class ShareDelivery<K, V> {
  readonly brokerId: number;
  readonly sizeBytes: number;
  readonly start: ShareStartRuleOutput;
  /** Whether one of the records is a suspect that another crash would make a dead letter. */
  readonly isLastChance: boolean;
  readonly #options: ShareDeliveryOptions<K, V>;
  /** Index of the range in `acquired` with the next record to read. */
  #at = 0;
  /** Offset of the next record to read. Infinity after the last one. */
  #next: number;
  #recordCount = 0;
  #inflatedBytes = 0;
  #cursor: RecordCursor | undefined;

  constructor(options: ShareDeliveryOptions<K, V>) {
    this.#options = options;
    this.brokerId = options.brokerId;
    this.start = options.start;
    this.sizeBytes = options.batches.length;
    this.#next = options.acquired[0]?.firstOffset ?? Infinity;
    for (const { firstOffset, lastOffset } of options.acquired)
      this.#recordCount += lastOffset + 1 - firstOffset;
    this.isLastChance = this.start === 'SHARE_START_RULE_ALONE' && this.#hasLastAttempt();
  }

  /** Number of records that are still to be read. */
  get recordCount(): number {
    return this.#recordCount;
  }

  /** The memory of the fetched batches, plus the decompressed copy of the batch that is being read. */
  get heldBytes(): number {
    return this.sizeBytes + this.#inflatedBytes;
  }

  /** The records that are still to be read. */
  get unread(): readonly LockedRecords[] {
    const { acquired, locked } = this.#options;
    return acquired
      .slice(this.#at)
      .map(({ firstOffset, lastOffset, deliveryCount }) =>
        lockedRecords(locked, Math.max(firstOffset, this.#next), lastOffset, deliveryCount),
      );
  }

  get receivedAtMs(): number {
    return this.#options.receivedAtMs;
  }

  get staleAtMs(): number {
    return this.#options.staleAtMs;
  }

  next(): DeliveredRecord<K, V> | undefined {
    const { acquired, batches, deserializers, locked, onGap } = this.#options;
    if (this.#next === Infinity) return undefined;
    const cursor = (this.#cursor ??= this.#open(batches));
    while (cursor.next()) {
      const { offset } = cursor;
      if (this.#next < offset) for (const gap of this.#skipTo(offset)) onGap(gap);
      if (this.#next === Infinity) return undefined;
      if (offset < this.#next) continue;
      const { deliveryCount } = acquired[this.#at]!;
      this.#advanceTo(offset + 1);
      const record = new ConsumerRecord(locked.topic, locked.partition, cursor, deserializers);
      const buffer = record.valueBytes?.buffer;
      if (buffer !== undefined) this.#inflatedBytes = buffer === batches.buffer ? 0 : buffer.byteLength;
      return { record, locked: lockedRecords(locked, offset, offset, deliveryCount, record.leaderEpoch) };
    }
    const { failure } = cursor;
    for (const records of this.takeRest()) {
      if (failure === undefined) onGap(records);
      else {
        const text = `${formatLockedRecords(records)}: ${failure.message}`;
        this.#options.onUnreadable(records, new TidemarkError(failure.error, text));
      }
    }
    return undefined;
  }

  /** Removes and returns all records that have not been read. */
  takeRest(): readonly LockedRecords[] {
    return this.#skipTo(Infinity);
  }

  /** It reads the records, because a job can have its own number of attempts. */
  #hasLastAttempt(): boolean {
    const { acquired, batches, locked } = this.#options;
    const cursor = this.#open(batches);
    for (let at = 0; at < acquired.length && cursor.next();) {
      while (at < acquired.length && acquired[at]!.lastOffset < cursor.offset) at += 1;
      const range = acquired[at];
      if (range === undefined || cursor.offset < range.firstOffset) continue;
      if (range.deliveryCount >= (jobOptionsOf(cursor.headers())?.attempts ?? locked.deliveryLimit))
        return true;
    }
    return false;
  }

  #open(batches: Uint8Array): RecordCursor {
    const cursor = new RecordCursor({ codecs: nodeCodecs() });
    cursor.load(batches, this.#next);
    return cursor;
  }

  /** Removes all records before `offset`, and returns them. */
  #skipTo(offset: number): readonly LockedRecords[] {
    const { acquired, locked } = this.#options;
    const skipped: LockedRecords[] = [];
    while (this.#next < offset) {
      const { deliveryCount, lastOffset: end } = acquired[this.#at]!;
      const lastOffset = Math.min(end, offset - 1);
      skipped.push(lockedRecords(locked, this.#next, lastOffset, deliveryCount));
      this.#advanceTo(lastOffset + 1);
    }
    return skipped;
  }

  /**
   * Moves the read position to `offset`, which must be in the current acquired range or directly after it.
   */
  #advanceTo(offset: number): void {
    const { acquired } = this.#options;
    this.#recordCount -= offset - this.#next;
    this.#next = offset;
    if (offset <= acquired[this.#at]!.lastOffset) return;
    this.#at += 1;
    this.#next = acquired[this.#at]?.firstOffset ?? Infinity;
  }
}
