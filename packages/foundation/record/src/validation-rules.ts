// The options of batch validation, and the types that its parts share.

import type { ErrorName, TimestampMs } from '@tidemark/core';
import type { BatchHeader, TimestampType } from './batch-header.ts';
import type { Codecs } from './compression-type.ts';

export interface ValidationRules {
  /**
   * `max.message.bytes`: maximum size of a batch as sent, in bytes including the header. Larger batches fail
   * with MESSAGE_TOO_LARGE.
   */
  readonly maxBatchBytes: number;
  /** Maximum uncompressed size of a compressed batch in bytes. Larger batches fail with MESSAGE_TOO_LARGE. */
  readonly maxInflatedBytes: number;
  readonly codecs: Codecs;
  /**
   * Default: 'client', which applies all rules and requires offset deltas 0, 1, 2 ... 'replica' is for
   * batches that a leader has already accepted: offsets are assigned, compaction may have removed records,
   * and control batches are allowed.
   */
  readonly origin?: 'client' | 'replica' | undefined;
  /** Accepts control batches with the origin 'client'. Used by a coordinator on the same node. */
  readonly acceptControlBatches?: boolean | undefined;
  /**
   * For compacted topics: rejects records without a key with INVALID_RECORD, because compaction could not
   * retain them.
   */
  readonly requireKeys?: boolean | undefined;
  /** Maximum number of batches per call. Default: unlimited. More batches fail with RECORD_LIST_TOO_LARGE. */
  readonly maxBatches?: number | undefined;
  /**
   * Limits for record timestamps (`message.timestamp.before.max.ms`, `.after.max.ms`). Others fail with
   * INVALID_TIMESTAMP.
   */
  readonly earliestTimestampMs?: number | undefined;
  readonly latestTimestampMs?: number | undefined;
  /**
   * For topics with LogAppendTime: accepts any timestamps from clients. The caller must then call
   * `correctTimestamps`.
   */
  readonly replacesTimestamps?: boolean | undefined;
  /** Sets `hasMarkedHeader` of batches with a record header whose key begins with these bytes. */
  readonly markedHeader?: Uint8Array | undefined;
  /** If false, records are neither decompressed nor checked. Default: true. */
  readonly inspectRecords?: boolean | undefined;
}

/** A valid batch and its position in the input. */
export type ValidatedBatch = Omit<BatchHeader, 'maxTimestamp' | 'timestampType'> & {
  readonly at: number;
  /**
   * For the batch of a client, whatever its attributes say: LogAppendTime if its timestamps cannot be stored,
   * otherwise CreateTime.
   */
  timestampType: TimestampType;
  /**
   * The largest timestamp of the records. Some clients, such as kafkajs, write that of the last record into
   * the header. The log must then correct it, as Kafka does (`rewriteMaxTimestamp`).
   */
  maxTimestamp: TimestampMs;
  /** Whether a record has a header whose key begins with {@link ValidationRules.markedHeader}. */
  hasMarkedHeader?: boolean;
  /** Whether a record may have `JOB_ID_HEADER` or `DERIVED_JOB_ID_HEADER`. Undefined if that is not known. */
  hasJobId?: boolean;
  /**
   * Whether a record may have `RECORD_ID_HEADER` or `STORED_RECORD_ID_HEADER`. Undefined if that is not
   * known.
   */
  hasRecordId?: boolean;
  /** Whether a client has sent a routing key above `MAX_ROUTING_KEY_BYTES`. */
  hasLongRoutingKey?: boolean;
  /** The size of the records of a compressed batch, once they were decompressed. */
  inflatedBytes?: number;
};

/** `text` completes the sentence "The batch at byte 0 ...". */
export interface BatchValidationError {
  readonly error: ErrorName;
  readonly text: string;
  /**
   * The indexes of the first records that lack a required key or have a timestamp outside of the limits
   * (KIP-467).
   */
  readonly records?: readonly number[];
}
