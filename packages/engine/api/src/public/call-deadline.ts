// Derives the time for which a handler may wait from the deadline of its caller.

import type { Clock } from '@tidemark/core';
import type { ApiCall } from '../request.ts';

const MAX_RESPONSE_MS = 250;

/**
 * Returns how long the handler may keep trying, in whole ms from 1 to `maxMs`. The time ends shortly before
 * the deadline, so that the caller receives the cause of a failure instead of a bare DEADLINE_EXCEEDED.
 */
export function timeLeftMs(clock: Clock, { deadlineMs }: Pick<ApiCall, 'deadlineMs'>, maxMs: number): number {
  if (deadlineMs === undefined) return maxMs;
  const leftMs = deadlineMs - clock.monotonicMs();
  return Math.max(1, Math.min(maxMs, Math.floor(leftMs - Math.min(MAX_RESPONSE_MS, leftMs / 10))));
}
