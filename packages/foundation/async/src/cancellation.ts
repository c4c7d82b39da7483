// Stops waiting for a promise on abort or after a timeout. The work behind the promise continues.
import type { Clock, Timer } from '@tidemark/core';

/** The part of `AbortSignal` that is used here. This package is compiled without the types of Node.js. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void, options: { once: true }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/**
 * Settles like `promise`, or rejects with the signal's reason on abort. The promise's later result is
 * ignored.
 */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignalLike): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(abortReason(signal));
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop, { once: true });
    promise.then(resolve, reject).finally(() => {
      signal.removeEventListener('abort', stop);
    });
  });
}

/**
 * Settles like `work`, or resolves with the result of `onTimeout` after `timeoutMs`. The timer is set before
 * `work` is called.
 */
export async function withTimeout<T, U>(
  clock: Clock,
  timeoutMs: number,
  work: () => T | Promise<T>,
  onTimeout: () => U,
): Promise<T | U> {
  let timer: Timer | undefined;
  const timeout = new Promise<U>((resolve) => {
    timer = clock.setTimer(timeoutMs, () => resolve(onTimeout()));
  });
  try {
    return await Promise.race([work(), timeout]);
  } finally {
    timer?.cancel();
  }
}

/** Resolves when all promises are settled, or after `timeoutMs`. */
export async function settledWithin(
  clock: Clock,
  promises: Iterable<Promise<unknown>>,
  timeoutMs: number,
): Promise<void> {
  await withTimeout(
    clock,
    timeoutMs,
    () => Promise.allSettled(promises),
    () => undefined,
  );
}

/** Resolves when all promises are settled, or on abort. */
export async function settledUntil(
  promises: Iterable<Promise<unknown>>,
  signal: AbortSignalLike,
): Promise<void> {
  await unlessAborted(Promise.allSettled(promises), signal).catch(() => undefined);
}

export function abortReason(signal: AbortSignalLike): Error {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? reason : new Error('aborted', { cause: reason });
}

/** Error that ends a wait early because the waiting code has other work to do. */
export class Interrupted extends Error {}
