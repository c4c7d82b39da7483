// Counts how many bytes become readable for readers of committed data when the last stable offset advances.
// The positions of batches are not known here, so bytes between the last stable offset and the high watermark
// are counted as a whole. Contract: never too low, because a waiting fetch would miss data. It can be too
// high while transactions overlap; a fetch is then completed early.

export class StableBytesCounter {
  #offset = -1;
  #unstable = 0;
  /** Sum of all byte counts that `advance` has returned. It never decreases. */
  total = 0;

  /**
   * Call this when the high watermark has passed `bytes` more bytes. Returns an upper bound for the bytes
   * that have become readable with `read_committed`, or undefined if the last stable offset has not moved.
   */
  advance(lastStableOffset: number, highWatermark: number, bytes: number): number | undefined {
    // Compare with `!==`, because the last stable offset can also fall if this replica was truncated while
    // another broker was the leader.
    const hasMoved = lastStableOffset !== this.#offset;
    this.#offset = lastStableOffset;
    this.#unstable += bytes;
    if (!hasMoved) return undefined;
    const stable = this.#unstable;
    if (lastStableOffset >= highWatermark) this.#unstable = 0;
    this.total += stable;
    return stable;
  }
}
