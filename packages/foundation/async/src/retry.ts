// Repeats an operation with backoff. Use `retry` if the operation returns its errors, `retryOnThrow` if it
// throws them, and `retryUntilDone` if it handles them itself and must never give up.
//
// Contract: the first attempt starts synchronously, and a running attempt is never interrupted.

import { isFailure, type Clock, type Failure } from '@tidemark/core';
import { backoffMs, type BackoffPolicy } from './backoff.ts';
import type { AbortSignalLike } from './cancellation.ts';
import { sleep, type SleeperLike } from './sleeper.ts';

export interface RetryPolicy<E = Failure> extends BackoffPolicy {
  /** Default: all errors are retriable. It may throw to give up with a different error. */
  readonly isRetriable?: (error: E) => boolean;
  /** Retry for at least this long, in ms: the first error after this time is final. Default: no limit. */
  readonly timeoutMs?: number;
  /**
   * Give up before this monotonic time: an error is final if its backoff would reach it. A function is called
   * after each error. Default: no limit.
   */
  readonly deadlineMs?: number | (() => number);
  /** Called for each error that is retried. */
  readonly onRetry?: (error: E) => void;
  /**
   * Like `onRetry`, but only once the backoff has reached its maximum. Keeps brief failures out of the log.
   */
  readonly onPersistentError?: (error: E) => void;
}

/**
 * Returns the first success, or the last failure when the policy gives up or `sleeper` is closed. Exceptions
 * are not retried.
 */
export async function retry<T>(
  sleeper: SleeperLike,
  policy: RetryPolicy,
  attempt: () => Promise<T | Failure>,
): Promise<T | Failure> {
  const delayAfter = retryDelays(sleeper.clock, policy);
  for (;;) {
    const outcome = await attempt();
    const delayMs = isFailure(outcome) ? delayAfter(outcome) : undefined;
    if (delayMs === undefined) return outcome;
    await sleeper.sleep(delayMs);
    if (sleeper.isClosed) return outcome;
  }
}

/**
 * Returns the first success. Throws the last error when the policy gives up, or the reason of `signal` if
 * that ends a backoff.
 */
export async function retryOnThrow<T>(
  clock: Clock,
  policy: RetryPolicy<unknown> & { readonly signal?: AbortSignalLike | undefined },
  attempt: () => Promise<T>,
): Promise<T> {
  const delayAfter = retryDelays(clock, policy);
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const delayMs = delayAfter(error);
      if (delayMs === undefined) throw error;
      await sleep(clock, delayMs, policy.signal);
    }
  }
}

/**
 * Repeats `attempt` for as long as it returns false, and returns its first other result. Once `sleeper` is
 * closed, this function starts no attempt, not even the first, and returns false. Exceptions are not retried.
 *
 * The argument `isPersistent` is true once the backoff has reached its maximum. An attempt can use it to keep
 * brief failures out of the log.
 */
export async function retryUntilDone<T>(
  sleeper: SleeperLike,
  policy: BackoffPolicy,
  attempt: (isPersistent: boolean) => Promise<T | false>,
): Promise<T | false> {
  for (let failures = 0; !sleeper.isClosed;) {
    const result = await attempt(isAtMax(policy, failures));
    if (result !== false) return result;
    await sleeper.sleep(backoffMs(policy, ++failures, policy.random));
  }
  return false;
}

/** Whether the delay after one more failure is the longest. */
const isAtMax = ({ firstMs, maxMs }: BackoffPolicy, failures: number): boolean =>
  firstMs * 2 ** failures >= maxMs;

/**
 * The returned function gives the delay after each error of one operation, in ms, or undefined if the error
 * is final.
 */
function retryDelays<E>(clock: Clock, policy: RetryPolicy<E>): (error: E) => number | undefined {
  const { timeoutMs = Infinity, deadlineMs = Infinity } = policy;
  const endMs = clock.monotonicMs() + timeoutMs;
  let failures = 0;
  return (error) => {
    if (policy.isRetriable?.(error) === false || clock.monotonicMs() >= endMs) return undefined;
    const isPersistent = isAtMax(policy, failures);
    const delayMs = backoffMs(policy, ++failures, policy.random);
    const lastMs = typeof deadlineMs === 'number' ? deadlineMs : deadlineMs();
    if (clock.monotonicMs() + delayMs >= lastMs) return undefined;
    policy.onRetry?.(error);
    if (isPersistent) policy.onPersistentError?.(error);
    return delayMs;
  };
}
