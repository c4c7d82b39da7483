// Abortable waiting, based on the client's clock.
import type { Clock, Timer } from '@tidemark/core';

/** Resolves after `ms`. On abort, cancels the timer and rejects with the signal's reason. */
export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) {
      reject(abortReason(signal));
      return;
    }
    const stop = (): void => {
      timer.cancel();
      reject(abortReason(signal!));
    };
    const timer = clock.setTimer(Math.ceil(ms), () => {
      signal?.removeEventListener('abort', stop);
      resolve();
    });
    signal?.addEventListener('abort', stop, { once: true });
  });
}

/** Settles like `promise`, or rejects with the signal's reason on abort. The promise's later result is ignored. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(abortReason(signal));
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop, { once: true });
    promise.then(resolve, reject).finally(() => {
      signal.removeEventListener('abort', stop);
    });
  });
}

/** Resolves when all promises are settled, or after `timeoutMs`. */
export async function settledWithin(
  clock: Clock,
  promises: Iterable<Promise<unknown>>,
  timeoutMs: number,
): Promise<void> {
  let timer: Timer | undefined;
  const over = new Promise<void>((resolve) => {
    timer = clock.setTimer(timeoutMs, resolve);
  });
  await Promise.race([Promise.allSettled(promises), over]);
  timer?.cancel();
}

/** Resolves when all promises are settled, or on abort. */
export async function settledUntil(promises: Iterable<Promise<unknown>>, signal: AbortSignal): Promise<void> {
  await unlessAborted(Promise.allSettled(promises), signal).catch(() => undefined);
}

export function abortReason(signal: AbortSignal): Error {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? reason : new Error('aborted', { cause: reason });
}

/** Ends a wait because there is something else to do. */
export class Interrupted extends Error {}
