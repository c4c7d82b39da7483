// Limits the bytes in flight on a produce stream to what its link carries well within `request.timeout.ms`. A
// batch that was sent can only be repeated as a whole, so one that is too large for the link would never
// arrive.

import { SLOW_LINK_BYTES_PER_MS } from '@tidemark/core';

/** The smallest window, which fits five batches of the default size. */
const MIN_BYTES = 80 * 1024;
/**
 * The window is sized so that sending it takes this fraction of the request timeout. The rest is a safety
 * margin, which also covers other streams on the same link.
 */
const WINDOW_SHARE = 1 / 4;
/**
 * A response that arrives within this fraction of the timeout never shrinks the window, because its delay may
 * be network latency rather than a lack of bandwidth.
 */
const FAST_SHARE = 1 / 30;

export class SendWindow {
  readonly #timeoutMs: number;
  #bytes: number;

  constructor(requestTimeoutMs: number) {
    this.#timeoutMs = requestTimeoutMs;
    // Assume a slow link until the first response provides a measurement.
    this.#bytes = SLOW_LINK_BYTES_PER_MS * requestTimeoutMs;
  }

  get bytes(): number {
    return Math.max(MIN_BYTES, this.#bytes);
  }

  /**
   * Returns the timeout for a request. A single large record can exceed the window; its request gets the
   * extra time that a slow link needs for the excess.
   */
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
