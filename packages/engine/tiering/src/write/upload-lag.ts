// For how long the oldest record that is not uploaded has been waiting. Timestamps of records cannot tell that, because producers set them.

/** The result is too high by at most about one part in this many of the longest lag. */
const PRECISION = 16;

export class UploadLag {
  /** When records from `offset` on were first seen, oldest first. */
  readonly #arrivals: { readonly offset: number; readonly atMs: number }[] = [];
  #seenEnd = 0;

  /** The records between the two offsets are waiting. Returns the lag in ms. */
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
