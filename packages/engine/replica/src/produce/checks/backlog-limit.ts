// A share group with a backlog limit can reject the records that it has no space for.

import type { Failure } from '@tidemark/core';
import type { Partition } from '../../partition.ts';
import type { PartitionBatches } from '../job-batches.ts';
import { droppedRecords, type AppendCheck } from '../pending-append.ts';

export interface BacklogRejection extends Failure {
  /** There is space for this many of the first records. */
  readonly fittingRecords?: number;
}

/** Enforces the backlog limits of share groups. `BacklogLimits` in `delivery` implements it. */
export interface BacklogAdmission {
  /**
   * Returns the retriable THROTTLING_QUOTA_EXCEEDED if a record is meant for a group whose backlog is full.
   * Call this synchronously before the append.
   *
   * `dropped` holds the indexes of the records that will not be appended. If the producer cannot split its
   * batch (`canSplit` is false), space for one record is enough, because a large batch would otherwise never
   * pass. See `ProduceRequest` for `sourceQueue`.
   */
  check(
    partition: Partition,
    sent: PartitionBatches,
    canSplit: boolean,
    dropped?: readonly number[],
    sourceQueue?: string,
  ): BacklogRejection | undefined;
}

export function backlogLimitCheck({ backlog }: { readonly backlog: BacklogAdmission }): AppendCheck {
  return (append) => {
    const { request, entry, partition, sent, jobs } = append;
    const dropped = droppedRecords(append, jobs?.duplicates ?? []);
    return backlog.check(partition, sent, entry.canSplit === true, dropped, request.sourceQueue);
  };
}
