// Distinguishes a silent broker from a slow link, on which a response is still arriving or is queued behind
// other responses. It does so by watching the number of bytes that the connection has received.
import { PROGRESS_BYTES, type Clock, type Timer } from '@tidemark/core';
import type { CallStream } from './transport.ts';

type Stream = Pick<CallStream<unknown, unknown>, 'connectionBytes'>;

/**
 * The returned function says whether the connection has made progress since the function last returned true.
 */
export function watchDownload(stream: Stream | undefined): () => boolean {
  let seenBytes = stream?.connectionBytes?.() ?? 0;
  return () => {
    const bytes = stream?.connectionBytes?.() ?? 0;
    // A new connection counts from 0 again.
    if (bytes < seenBytes) seenBytes = 0;
    if (bytes - seenBytes < PROGRESS_BYTES) return false;
    seenBytes = bytes;
    return true;
  };
}

/**
 * Calls `onTimeout` after `timeoutMs`. If `isArriving` returns true at that moment, the timer restarts
 * instead.
 */
export function setResponseTimer(
  clock: Clock,
  timeoutMs: number,
  isArriving: () => boolean,
  onTimeout: () => void,
): Timer {
  const check = (): void => {
    if (isArriving()) timer = clock.setTimer(timeoutMs, check);
    else onTimeout();
  };
  let timer = clock.setTimer(timeoutMs, check);
  return { cancel: () => timer.cancel() };
}
