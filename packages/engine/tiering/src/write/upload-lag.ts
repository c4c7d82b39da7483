// For how long the oldest record that is not uploaded has been waiting. Timestamps of records cannot tell
// that, because producers set them.

/**
 * Arrival times that are close together share one entry. This overestimates the lag by at most about 1/16 of
 * the longest lag.
 */
const PRECISION = 16;

export class UploadLag {
  /** When records from `offset` on were first seen, oldest first. */
  readonly #arrivals: { readonly offset: number; readonly atMs: number }[] = [];
  #seenEnd = 0;

  /**
   * Notes that the records from `uploadedEnd` to `stableEnd` are waiting for their upload. Returns how long
   * the oldest of them has waited, in ms.
   */
  observe(uploadedEnd: number, stableEnd: number, nowMs: number): number {
    const arrivals = this.#arrivals;
    while ((arrivals[1]?.offset ?? this.#seenEnd) <= uploadedEnd && arrivals.length > 0) arrivals.shift();
    const lagMs = nowMs - (arrivals[0]?.atMs ?? nowMs);
    const isDistinct = nowMs - (arrivals.at(-1)?.atMs ?? -Infinity) > lagMs / PRECISION;
    if (stableEnd > Math.max(this.#seenEnd, uploadedEnd) && isDistinct)
      arrivals.push({ offset: this.#seenEnd, atMs: nowMs });
    this.#seenEnd = stableEnd;
    return lagMs;
  }
}
