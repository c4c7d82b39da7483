// What partitions need from tiered storage. `@tidemark/tiering` implements it.

import type { RemotePartition } from '@tidemark/controller';
import type { Failure, LeaderEpoch, Offset } from '@tidemark/core';
import type { CommittedBatches, CommittedResult, ReadOptions, TimestampedOffset } from '@tidemark/log';

/** An empty result, because the batches are being downloaded. */
export interface PendingRead extends CommittedBatches {
  /** Resolves when the same read will return batches or an error. */
  readonly download: Promise<void>;
}

/**
 * An empty result, because the reader has reached its limit of concurrent downloads. The reader repeats this
 * read after it has consumed one of them.
 */
interface PostponedRead extends CommittedBatches {
  readonly isPostponed: true;
}

export type DeferredResult = CommittedResult | PendingRead | PostponedRead;

export interface UnifiedReadOptions extends ReadOptions {
  /** Return a `PendingRead` instead of waiting for the object store. */
  readonly mayDefer?: boolean | undefined;
  /**
   * With `mayDefer`: the number of downloads that the reader expects for other partitions. Above 0, the
   * result can be a `PostponedRead`.
   */
  readonly earlierDownloads?: number | undefined;
  /**
   * The first offset from `offset` on that the reader needs, or Infinity. The result may lack other records,
   * so an old job is read from a thinned disk instead of the store. It is called with offsets in any order.
   */
  readonly nextNeeded?: ((offset: number) => number) | undefined;
}

/**
 * Access to the records in the object store. Offsets that are read must be within the remote log. A failure
 * of the store is reported as KAFKA_STORAGE_ERROR, as a result or as a rejection.
 */
export interface RemoteTier {
  /** Waits for a download for a limited time. The download continues after that. */
  read(log: RemotePartition, offset: Offset, options: ReadOptions): Promise<CommittedResult>;
  /**
   * Reads without waiting. If the batches are not cached, returns a `PendingRead`, a `PostponedRead` or an
   * error.
   */
  tryRead(log: RemotePartition, offset: Offset, options: UnifiedReadOptions): DeferredResult;
  /** Fails a read of the log `name` with `error`, after the same pause as a failed download. */
  failRead(
    name: string,
    offset: Offset,
    error: Failure,
    mayDefer: boolean,
  ): Promise<Failure> | Failure | PendingRead;
  offsetForTimestamp(
    log: RemotePartition,
    timestampMs: number,
    upTo: number,
  ): Promise<TimestampedOffset | undefined>;
  /** The largest timestamp below `upTo`, if it is at least `minMs`. */
  maxTimestamp(log: RemotePartition, minMs: number, upTo: number): Promise<number | undefined>;
  /**
   * Commits a new start offset, which needs the controller but not the store. Does nothing if the topic is
   * not tiered.
   */
  deleteRecordsBefore(
    log: Omit<RemotePartition, 'state'>,
    leaderEpoch: LeaderEpoch,
    offset: Offset,
  ): Promise<Failure | undefined>;
}
