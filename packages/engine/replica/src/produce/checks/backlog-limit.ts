// A share group with a backlog limit can reject the records that it has no space for.

import type { Failure } from '@tidemark/core';
import type { Partition } from '../../partition.ts';
import type { PartitionBatches } from '../job-batches.ts';
import type { AppendCheck } from '../pending-append.ts';

export interface BacklogRejection extends Failure {
  /** There is space for this many of the first records. */
  readonly fittingRecords?: number;
}

/** `BacklogLimits` in `coordinators` implements it. */
export interface BacklogAdmission {
  /**
   * Call this in the turn of the append. Returns the retriable THROTTLING_QUOTA_EXCEEDED if a record is for a group that has no space. `dropped`: the
   * indexes of the records that will not be appended. Without `canSplit`, space for one record is enough, or a large batch would never pass.
   * See `ProduceRequest` for `sourceQueue`.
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
  return ({ request, entry, partition, sent, jobs }) =>
    backlog.check(partition, sent, entry.canSplit === true, jobs?.duplicates, request.sourceQueue);
}
