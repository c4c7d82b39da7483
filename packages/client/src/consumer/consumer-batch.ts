// A batch for the application: the stored bytes, and a cursor that reads records without allocating an object
// for each.
import { partitionName, TidemarkError } from '@tidemark/core';
import { batchBaseOffset, batchLastOffset, batchMaxTimestamp, batchRecordCount } from '@tidemark/record';
import type { RecordCursor } from '@tidemark/record';
import { ConsumerRecord } from './consumer-record.ts';
import type { RecordDeserializers } from './consumer-record.ts';

const NO_BYTES = new Uint8Array(0);

export interface BatchOrigin<K, V> {
  readonly topic: string;
  readonly partition: number;
  /** Start position, which may be inside the batch. Earlier records are skipped. */
  readonly fromOffset: number;
  readonly highWatermark: number;
  /** The batch has no records for the application. */
  readonly isSkipped: boolean;
  readonly cursor: RecordCursor;
  readonly deserializers: RecordDeserializers<K, V>;
}

/**
 * A batch of records from one partition, as the broker has stored it.
 *
 * @example
 * for await (const batch of consumer.batches()) {
 *   for (const record of batch) console.log(batch.partition, record.offset);
 * }
 */
export class ConsumerBatch<K, V> {
  readonly topic: string;
  readonly partition: number;
  /** The batch as stored, including its header. The application may keep it. */
  readonly bytes: Uint8Array;
  /** The partition's high watermark when the batch was fetched. */
  readonly highWatermark: number;
  readonly #origin: BatchOrigin<K, V>;

  constructor(bytes: Uint8Array, origin: BatchOrigin<K, V>) {
    this.bytes = bytes;
    this.topic = origin.topic;
    this.partition = origin.partition;
    this.highWatermark = origin.highWatermark;
    this.#origin = origin;
  }

  /** Offset of the first record to read. */
  get firstOffset(): number {
    return Math.max(batchBaseOffset(this.bytes), this.#origin.fromOffset);
  }

  /** The last offset that the batch covers. Reading continues at `lastOffset + 1`. */
  get lastOffset(): number {
    return batchLastOffset(this.bytes);
  }

  /**
   * Records in the whole batch, including those before `firstOffset`. 0 for transaction markers and aborted
   * batches.
   */
  get recordCount(): number {
    return this.#origin.isSkipped ? 0 : batchRecordCount(this.bytes);
  }

  /** The latest timestamp in the batch, in milliseconds since the Unix epoch. */
  get maxTimestampMs(): number {
    return batchMaxTimestamp(this.bytes);
  }

  /**
   * Returns the consumer's shared cursor at the start of this batch. Read with `while (cursor.next()) ...`,
   * then call `check(cursor)`. The cursor is valid until the next batch is requested.
   */
  cursor(): RecordCursor {
    const { cursor, fromOffset, isSkipped } = this.#origin;
    cursor.load(isSkipped ? NO_BYTES : this.bytes, fromOffset);
    return cursor;
  }

  /** Throws CORRUPT_MESSAGE if the cursor stopped before the end of the batch. */
  check(cursor: RecordCursor): void {
    const fault = this.fault(cursor);
    if (fault !== undefined) throw fault;
  }

  /** Returns the error that `check` would throw, or undefined if the cursor read all records. */
  fault(cursor: RecordCursor): TidemarkError | undefined {
    const { failure } = cursor;
    if (failure === undefined) return undefined;
    const at = `${partitionName(this.topic, this.partition)}@${Math.max(cursor.nextOffset, this.firstOffset)}`;
    // Do not suggest skipping a batch with an unsupported compression type: the batch is intact, so skipping
    // it would lose valid records.
    if (failure.error === 'UNSUPPORTED_COMPRESSION_TYPE')
      return new TidemarkError(failure.error, `${at}: ${failure.message}`);
    const past = `seek to ${this.lastOffset + 1} to skip the batch`;
    return new TidemarkError(failure.error, `${at}: ${failure.message}; ${past}`);
  }

  /** Iterates over the records as objects. Throws CORRUPT_MESSAGE like `check`. */
  *[Symbol.iterator](): IterableIterator<ConsumerRecord<K, V>> {
    const cursor = this.cursor();
    while (cursor.next()) yield this.record(cursor);
    this.check(cursor);
  }

  /** The record at the cursor. */
  record(cursor: RecordCursor): ConsumerRecord<K, V> {
    const { topic, partition, deserializers } = this.#origin;
    return new ConsumerRecord(topic, partition, cursor, deserializers);
  }
}
