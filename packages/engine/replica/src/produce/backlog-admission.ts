// The part of the write path for share groups with a backlog limit.

import type { Failure } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { PartitionBatches } from './job-batches.ts';

export interface BacklogRejection extends Failure {
  /** There is space for this many of the first records. */
  readonly fittingRecords?: number;
}

/** `BacklogLimits` in `coordinators` implements it. */
export interface BacklogAdmission {
  /**
   * Call this in the turn of the append. Returns the retriable THROTTLING_QUOTA_EXCEEDED if a record is for a group that has no space. `dropped`: the
   * indexes of the records that will not be appended. Without `canSplit`, space for one record is enough, or a large batch would never pass.
   */
  check(
    partition: Partition,
    sent: PartitionBatches,
    canSplit: boolean,
    dropped?: readonly number[],
  ): BacklogRejection | undefined;
}
