// Handles acknowledgements that arrive after the lock was lost. The member regains its lock if no other
// member holds the record and no later attempt has been counted. The acknowledgement is then applied as
// usual.
//
// The state does not record which member lost the lock, because the delivery count identifies the attempt.
// The count is persisted, so the rule also works after a leader change.

import type { Acknowledgement } from './acknowledgement.ts';
import { ACQUIRED, AVAILABLE, LOCK_LOST_FLAG, UNSTARTED_FLAG, type StateRun } from './record-states.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';

/**
 * The lock of a last attempt lasts this much longer than the member is told. When that lock expires, the
 * record becomes a dead letter, which a late acknowledgement cannot undo. The extra time delays no retry,
 * because no attempt follows.
 */
export const LAST_ATTEMPT_GRACE_MS = 15_000;

/**
 * Whether an acknowledgement may still be applied after its lock was lost. Kafka's clients, which send no
 * delivery count, expect an expired lock to be final, so they get this leniency only in queues.
 */
export const mayBeLate = (
  { deliveryCount }: Pick<Acknowledgement, 'deliveryCount'>,
  { isQueue = false }: SharePartitionSettings,
): boolean => isQueue || deliveryCount !== undefined;

/**
 * Returns the delivery count and flags with which a late acknowledgement locks the records again, or
 * undefined if it is too late. `isOwn` says that the same member currently holds the records through a
 * different delivery.
 */
export function regainedLock(
  { state, count, flags }: StateRun,
  { deliveryCount, types }: Acknowledgement,
  isOwn: boolean,
): Pick<StateRun, 'count' | 'flags'> | undefined {
  // Only a lost lock can be regained, and never by `start` or `report`. A delayed `start` could arrive after
  // the member has released the record, and would then count an attempt that no member is running.
  if ((flags & LOCK_LOST_FLAG) === 0 || types.includes('start') || types.includes('report')) return undefined;
  const isOnlyFetched = state === ACQUIRED && isOwn && (flags & UNSTARTED_FLAG) !== 0;
  if (state !== AVAILABLE && !isOnlyFetched) return undefined;
  const used = isOnlyFetched ? count - 1 : count;
  const attempt = deliveryCount ?? Math.max(1, used);
  if (attempt === used) return { count: attempt, flags: LOCK_LOST_FLAG };
  // The lost delivery was not counted, because its start was not reported.
  return attempt === used + 1 ? { count: attempt, flags: LOCK_LOST_FLAG | UNSTARTED_FLAG } : undefined;
}
