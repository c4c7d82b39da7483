// The rule for quotas and deadlines: a call does not wait for a quota if it would miss its deadline anyway.
// It is refused at once, with the remaining throttle time as its retry pushback.

import { ThrottledError } from './errors.ts';

/** Both times are on the monotonic clock. */
export const outlastsDeadline = (waitEndMs: number, deadlineMs = Infinity): boolean =>
  waitEndMs >= deadlineMs;

/** The error for a call whose throttle time, `waitMs`, ends after its deadline. */
export const deadlineRefusal = (quota: string, waitMs: number): ThrottledError =>
  new ThrottledError(
    `${quota} is exceeded for another ${Math.ceil(waitMs)} ms, which is beyond the deadline of the call; try again later`,
    waitMs,
  );
