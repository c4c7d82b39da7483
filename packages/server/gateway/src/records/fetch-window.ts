// Sizes a stream's fetch window, which is the number of bytes that it may hold or have requested. The window
// limits the size of reads, and a stream receives at most one window for each round trip to a leader.
//
// A stream gets a large window only while its throughput is high, and only from spare memory.

const MIB = 1024 * 1024;
const SMALL_BYTES = MIB / 2;
const MAX_LARGE_BYTES = 8 * MIB;
/**
 * A stream counts as fast, and so qualifies for a large window, if it sends `FAST_BYTES` within `FAST_MS`.
 */
const FAST_BYTES = MIB;
const FAST_MS = 3_000;

export class FetchWindow {
  #sentBytes = 0;
  #countingSinceMs = -Infinity;
  #fastUntilMs = -Infinity;

  onSent(bytes: number, nowMs: number): void {
    if (this.#sentBytes >= FAST_BYTES || nowMs > this.#countingSinceMs + FAST_MS) {
      this.#sentBytes = 0;
      this.#countingSinceMs = nowMs;
    }
    this.#sentBytes += bytes;
    if (this.#sentBytes >= FAST_BYTES) this.#fastUntilMs = nowMs + FAST_MS;
  }

  isFast(nowMs: number): boolean {
    return nowMs < this.#fastUntilMs;
  }

  /** A fast stream takes at most half of `spareBytes`, to leave memory for other fast streams. */
  bytes(spareBytes: number, nowMs: number): number {
    const largeBytes = this.isFast(nowMs) ? Math.min(MAX_LARGE_BYTES, Math.floor(spareBytes / 2)) : 0;
    return Math.max(SMALL_BYTES, largeBytes);
  }
}
