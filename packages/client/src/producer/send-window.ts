// Limits the bytes in flight on a produce stream to what its link carries well within `request.timeout.ms`.
// A batch that was sent can only be repeated as a whole, so one that is too large for the link would never arrive.

import { SLOW_LINK_BYTES_PER_MS } from '@tidemark/core';

/** Five batches of the default size. */
const MIN_BYTES = 80 * 1024;
/** A full window takes this share of the timeout. The rest is a margin, also for other streams on the link. */
const WINDOW_SHARE = 1 / 4;
/** A response within this share of the timeout may show only the distance, so it never shrinks the window. */
const FAST_SHARE = 1 / 30;

export class SendWindow {
  readonly #timeoutMs: number;
  #bytes: number;

  constructor(requestTimeoutMs: number) {
    this.#timeoutMs = requestTimeoutMs;
    // Until a response says more, the link is assumed to be slow.
    this.#bytes = SLOW_LINK_BYTES_PER_MS * requestTimeoutMs;
  }

  get bytes(): number {
    return Math.max(MIN_BYTES, this.#bytes);
  }

  /** A single record can exceed the window. Its request gets the time that a slow link needs for the excess. */
  timeoutMs(requestBytes: number): number {
    return this.#timeoutMs + Math.ceil(Math.max(0, requestBytes - this.bytes) / SLOW_LINK_BYTES_PER_MS);
  }

  /** `bytes` counts this request and the requests that were in flight when it was sent. */
  onResponse(bytes: number, elapsedMs: number): void {
    const carriedBytes = (bytes / Math.max(1, elapsedMs)) * WINDOW_SHARE * this.#timeoutMs;
    if (carriedBytes > this.#bytes || elapsedMs > FAST_SHARE * this.#timeoutMs) this.#bytes = carriedBytes;
  }

  onTimeout(): void {
    this.#bytes = MIN_BYTES;
  }
}
