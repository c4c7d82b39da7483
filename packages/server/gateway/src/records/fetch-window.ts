// Decides how far the leaders may send ahead to one stream, which gets at most one window in each round trip.
//
// Contract: the small window needs no reservation. A stream that outruns it gets a large one from spare memory, and
// keeps that only while it is fast.

import { READ_SETTINGS } from './reading-client.ts';

const MIB = 1024 * 1024;
const MIN_LARGE_BYTES = 2 * READ_SETTINGS.windowBytes;
const MAX_LARGE_BYTES = 4 * MIB;
/** A stream is fast if it sends this much within the time. */
const FAST_BYTES = MIB;
const FAST_MS = 3_000;

export class FetchWindow {
  /** The window for each leader. */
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

  /** Returns true if the stream has slowed down, or reads from more leaders than it has reserved memory for. */
  shouldShrink(leaderCount: number, nowMs: number): boolean {
    return nowMs >= this.#fastUntilMs || leaderCount > this.#leaderCount;
  }

  /** Returns true if the window has grown. It leaves half of `spareBytes` to other fast streams. */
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
