// Exponential backoff as in KIP-580: the delay doubles up to a maximum, with 20 % jitter, so that processes
// that failed together do not retry together.

import type { Prng } from '@tidemark/core';

export interface BackoffRange {
  /** The first delay, in ms. */
  readonly firstMs: number;
  /** The longest delay before jitter, in ms. */
  readonly maxMs: number;
}

export interface BackoffPolicy extends BackoffRange {
  /** The source of jitter, uniform over [0, 1). Default: no jitter. */
  readonly random?: () => number;
}

/** The standard backoffs, named after their use. Other numbers need a setting or a stated reason. */
export const BACKOFF = {
  /** For a conflict that usually ends within milliseconds, such as pending transaction markers. */
  conflict: { firstMs: 2, maxMs: 100 },
  /** For a step of a request that a client waits for, and that gives up after seconds. */
  request: { firstMs: 10, maxMs: 200 },
  /** For work that must outlast a change of leader, and continue soon after it. */
  failover: { firstMs: 10, maxMs: 500 },
  /** For work that can keep failing for a long time. */
  background: { firstMs: 10, maxMs: 1_000 },
  /** For starting a worker or a process again. */
  restart: { firstMs: 500, maxMs: 10_000 },
} as const satisfies Record<string, BackoffRange>;

/**
 * Returns the delay before attempt `failures + 1`, in ms; `failures` counts from 1. `random` is uniform over
 * [0, 1), and without it there is no jitter. Prefer `retry` and `RetryTimer`, which also count and wait.
 */
export function backoffMs(range: BackoffRange, failures: number, random = (): number => 0.5): number {
  const base = Math.min(range.maxMs, range.firstMs * 2 ** Math.min(30, Math.max(0, failures - 1)));
  return base * (0.8 + 0.4 * random());
}

/** The same delay before every retry. */
export const fixedBackoff = (delayMs: number): BackoffRange => ({ firstMs: delayMs, maxMs: delayMs });

/** Adapts the `Prng` port to the `random` of a backoff. */
export function jitterFrom(prng: Prng): () => number {
  return () => prng.uint32() / 2 ** 32;
}
