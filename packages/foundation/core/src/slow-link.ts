// Tells a slow link from a dead or hostile peer, for timeouts around a large message.

/** Timeouts allow for links down to 64 kbit/s. */
export const SLOW_LINK_BYTES_PER_MS = 8;

/**
 * A message that has grown by this much counts as a sign of life. Pings and a trickle of single bytes do not.
 */
export const PROGRESS_BYTES = 8 * 1024;

/** Counts the bytes that a client sends. */
export class MessageProgress {
  #bytes = 0;

  /** Returns true whenever another `PROGRESS_BYTES` have arrived. */
  add(bytes: number): boolean {
    this.#bytes += bytes;
    if (this.#bytes < PROGRESS_BYTES) return false;
    this.#bytes = 0;
    return true;
  }
}
