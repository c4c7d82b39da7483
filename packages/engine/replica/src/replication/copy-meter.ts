// Decides how many bytes of a repair count against the throttle. The copy gets as many offsets for free as
// the partition commits meanwhile, as a follower in sync does. So the throttle limits how fast the copy gains
// on the leader, and the copy ends however fast the partition is written.

import type { Offset } from '@tidemark/core';

export class CopyMeter {
  /** The high watermark up to which the free offsets have been used. */
  #usedUpTo: number | undefined;

  /** Returns the part of `sizeBytes` to charge for copied batches that span `offsetCount` offsets. */
  charge(sizeBytes: number, offsetCount: number, highWatermark: Offset): number {
    this.#usedUpTo ??= highWatermark;
    const freeCount = Math.min(offsetCount, highWatermark - this.#usedUpTo);
    if (freeCount <= 0) return sizeBytes;
    this.#usedUpTo += freeCount;
    return sizeBytes * (1 - freeCount / offsetCount);
  }
}
