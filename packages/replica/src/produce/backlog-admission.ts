// The part of the write path for share groups with a backlog limit.

import type { Failure } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { PartitionBatches } from './job-batches.ts';

/** `BacklogLimits` in `coordinators` implements it. */
export interface BacklogAdmission {
  /**
   * Call this in the turn of the append. Returns the retriable THROTTLING_QUOTA_EXCEEDED if a record is for a group that has no space. `dropped`: the
   * indexes of the records that will not be appended.
   */
  check(partition: Partition, sent: PartitionBatches, dropped?: readonly number[]): Failure | undefined;
}
