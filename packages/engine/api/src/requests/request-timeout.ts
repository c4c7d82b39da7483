// Limits the time until a response. A change that the controller has already accepted can still be committed
// after the timeout.

import { withTimeout } from '@tidemark/async';
import type { Clock } from '@tidemark/core';

/** Used when `timeout_ms` is 0. */
const DEFAULT_TIMEOUT_MS = 30_000;

export function requestTimeoutOf({ timeoutMs }: { readonly timeoutMs: number }): number {
  return timeoutMs > 0 ? timeoutMs : DEFAULT_TIMEOUT_MS;
}

export function withRequestTimeout<T>(
  clock: Clock,
  timeoutMs: number,
  work: () => Promise<T>,
): Promise<T | 'late'> {
  return withTimeout(clock, requestTimeoutOf({ timeoutMs }), work, () => 'late' as const);
}
