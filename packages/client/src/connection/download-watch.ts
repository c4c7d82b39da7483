// Distinguishes a silent broker from a slow link, on which a response is still arriving or is queued behind
// other responses. It does so by watching the number of bytes that the connection has received.
import { PROGRESS_BYTES } from '@tidemark/core';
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
