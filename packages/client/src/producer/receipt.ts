// The result of a record: its offset, and how durable it was when the leader responded.
import type { TidemarkError } from '@tidemark/core';

export interface Receipt {
  readonly topic: string;
  /** Distinguishes the topic from later topics with the same name. Empty with acks=0. */
  readonly topicId: string;
  readonly partition: number;
  /** -1 with acks=0, and for an old duplicate whose offset the leader no longer knows. */
  readonly offset: number;
  /** The stored timestamp: the broker's time with LogAppendTime, otherwise the producer's. */
  readonly timestampMs: number;
  /**
   * The leader epoch in which the record was appended, or -1 with acks=0. An offset can be reused after a
   * restore or an unclean election, so the epoch is needed to identify the record.
   */
  readonly leaderEpoch: number;
  /** In-sync replicas when the leader responded. Empty with acks=0. */
  readonly inSyncReplicas: readonly number[];
  /** True if the leader had synced the record to disk, false if it was only in the page cache. */
  readonly onDisk: boolean;
  /** The leader already had the record: an earlier attempt succeeded, but its response was lost. */
  readonly duplicate: boolean;
  /**
   * Set if the record was dropped because its job ID (header `tidemark.job.id`) is taken. No record has its
   * offset then. It is also set for a repeated record ID, whose receipt has the position of the original.
   */
  readonly isDuplicateJob?: true;
  /** Set if the record was dropped because its partition has stored one with the same record ID. */
  readonly isRepeated?: true;
  /**
   * Set if an earlier job with the same ID was cancelled in favor of this record (header
   * `tidemark.job.replace`).
   */
  readonly hasReplacedJob?: true;
}

/** Called once for each record, in the order in which batches complete. Exactly one argument is defined. */
export type DeliveryCallback = (error: TidemarkError | undefined, receipt: Receipt | undefined) => void;

/** The result of a whole batch. */
export interface BatchReceipt {
  readonly topicId: string;
  readonly baseOffset: number;
  /** -1 if the records keep their own timestamps. */
  readonly logAppendTimeMs: number;
  readonly leaderEpoch: number;
  readonly inSyncReplicas: readonly number[];
  readonly onDisk: boolean;
  readonly duplicate: boolean;
  /**
   * Whether the record at this index of the batch was dropped because its job ID is taken. Undefined if the
   * response reported no duplicate jobs.
   */
  readonly isDuplicateJob?: ((index: number) => boolean) | undefined;
  readonly hasReplacedJob?: ((index: number) => boolean) | undefined;
  /** Where the record at this index was first stored, if it was dropped because of its record ID. */
  readonly originalOf?: ((index: number) => Pick<Receipt, 'leaderEpoch' | 'offset'> | undefined) | undefined;
}
