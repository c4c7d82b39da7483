// Sizes a stream's fetch window, which is the number of bytes that each leader may send ahead. The window
// limits throughput, because a stream receives at most one window per round trip.
//
// The default, small window needs no memory reservation. A stream that is limited by it gets a large window
// from spare memory, and keeps that window only while its throughput stays high.

import { READ_SETTINGS } from './reading-client.ts';

const MIB = 1024 * 1024;
const MIN_LARGE_BYTES = 2 * READ_SETTINGS.windowBytes;
const MAX_LARGE_BYTES = 4 * MIB;
/**
 * A stream counts as fast, and so qualifies for a large window, if it sends `FAST_BYTES` within `FAST_MS`.
 */
const FAST_BYTES = MIB;
const FAST_MS = 3_000;

export class FetchWindow {
  /** The number of bytes that each leader may currently send ahead. */
  #bytes = READ_SETTINGS.windowBytes;
  #leaderCount = 0;
  #sentBytes = 0;
  #countingSinceMs = -Infinity;
  #fastUntilMs = -Infinity;

  get isLarge(): boolean {
    return this.#leaderCount > 0;
  }

  get reservedBytes(): number {
    return this.#leaderCount * this.#bytes;
  }

  get limits(): { readonly windowBytes: number; readonly partitionMaxBytes: number } {
    return { windowBytes: this.#bytes, partitionMaxBytes: Math.floor(this.#bytes / 4) };
  }

  onSent(bytes: number, nowMs: number): void {
    if (this.#sentBytes >= FAST_BYTES || nowMs > this.#countingSinceMs + FAST_MS) {
      this.#sentBytes = 0;
      this.#countingSinceMs = nowMs;
    }
    this.#sentBytes += bytes;
    if (this.#sentBytes >= FAST_BYTES) this.#fastUntilMs = nowMs + FAST_MS;
  }

  /**
   * Returns true if the stream has slowed down, or reads from more leaders than it has reserved memory for.
   */
  shouldShrink(leaderCount: number, nowMs: number): boolean {
    return nowMs >= this.#fastUntilMs || leaderCount > this.#leaderCount;
  }

  /**
   * Switches to a large window if the stream is fast and enough memory is spare, and returns whether it did.
   * The stream takes at most half of `spareBytes`, to leave memory for other fast streams.
   */
  grow(leaderCount: number, spareBytes: number, nowMs: number): boolean {
    const bytes = Math.min(MAX_LARGE_BYTES, Math.floor(spareBytes / 2 / leaderCount));
    if (nowMs >= this.#fastUntilMs || bytes < MIN_LARGE_BYTES) return false;
    this.#bytes = bytes;
    this.#leaderCount = leaderCount;
    return true;
  }

  shrink(): void {
    this.#bytes = READ_SETTINGS.windowBytes;
    this.#leaderCount = 0;
    this.#fastUntilMs = -Infinity;
  }
}
