// Acknowledgements that arrive after the lock was lost. The member gets its lock back if no other member holds the record and no later attempt
// has been counted. The acknowledgement is then applied like any other.
//
// The state does not say who has lost the lock, and need not: the delivery count identifies the attempt. So the rule also holds for the next leader.

import type { Acknowledgement } from './acknowledgement.ts';
import { ACQUIRED, AVAILABLE, LOCK_LOST_MARK, UNSTARTED_MARK, type StateRun } from './record-states.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';

/**
 * A dead letter cannot be taken back, so the lock of a last attempt lasts this much longer than its member is told, in ms. No other member waits
 * for the record.
 */
export const LAST_ATTEMPT_GRACE_MS = 15_000;

/** Kafka's clients name no delivery. Outside of queues, they expect that a lock is over when it expires. */
export const mayBeLate = (
  { deliveryCount }: Pick<Acknowledgement, 'deliveryCount'>,
  { isQueue = false }: SharePartitionSettings,
): boolean => isQueue || deliveryCount !== undefined;

/**
 * The count and the marks with which the records are locked again, or undefined if the acknowledgement is too late. `isOwn`: the member has
 * locked the records, with another delivery.
 */
export function regainedLock(
  { state, count, marks }: StateRun,
  { deliveryCount, types }: Acknowledgement,
  isOwn: boolean,
): Pick<StateRun, 'count' | 'marks'> | undefined {
  // A start that was overtaken by its release would count an attempt that nothing ends.
  if ((marks & LOCK_LOST_MARK) === 0 || types.includes('start') || types.includes('report')) return undefined;
  const isOnlyFetched = state === ACQUIRED && isOwn && (marks & UNSTARTED_MARK) !== 0;
  if (state !== AVAILABLE && !isOnlyFetched) return undefined;
  const used = isOnlyFetched ? count - 1 : count;
  const attempt = deliveryCount ?? Math.max(1, used);
  if (attempt === used) return { count: attempt, marks: LOCK_LOST_MARK };
  // The lost delivery was not counted, because its start was not reported.
  return attempt === used + 1 ? { count: attempt, marks: LOCK_LOST_MARK | UNSTARTED_MARK } : undefined;
}
