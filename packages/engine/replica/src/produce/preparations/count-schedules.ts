// Enforces the limits on scheduled and forwarded records. Near a limit, the append waits until the waiting
// records are counted.

import type { Failure } from '@tidemark/core';
import type { ValidatedBatch } from '@tidemark/record';
import type { Partition } from '../../partition.ts';
import type { AppendPreparation } from '../pending-append.ts';

/**
 * Limits the number of waiting scheduled records. Both methods get the first batch of a request, the number
 * of its scheduled records, which may be 0, and their owner.
 */
export interface ScheduleLimit {
  /**
   * Returns a promise if the request must wait for a count. Requests of a producer resume in the order of
   * their arrival.
   */
  count(
    partition: Partition,
    first: ValidatedBatch,
    count: number,
    owner: string | undefined,
  ): Promise<void> | undefined;
  /** Returns an error unless the last count shows that the records fit. */
  check(
    partition: Partition,
    first: ValidatedBatch,
    count: number,
    owner: string | undefined,
  ): Failure | undefined;
}

export function countSchedules({
  schedules,
}: {
  readonly schedules: ScheduleLimit;
}): AppendPreparation<void> {
  const owner = (principal: string | undefined, count: number) => (count > 0 ? principal : undefined);
  return {
    // If `count` returns no promise, the records are within the limits, so no `check` is needed.
    prepare: ({ request, partition, sent, stored: { scheduledCount = 0 } }) =>
      schedules.count(partition, sent.batches[0]!, scheduledCount, owner(request.principal, scheduledCount)),
    recheck: ({ request, partition, sent, stored: { scheduledCount = 0 } }) =>
      schedules.check(partition, sent.batches[0]!, scheduledCount, owner(request.principal, scheduledCount)),
  };
}
