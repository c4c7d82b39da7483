// The readers that gave their fetch streams an ID, so that others can check whether they are gone.
//
// Contract: a reader is gone if it has had no stream for `READER_EXPIRY_MS`, because clients connect again after errors. For an unknown reader, such as
// one of an earlier leader, the time begins with the first question. The oldest absent readers are forgotten above `MAX_ABSENT`.

import type { Clock } from '@tidemark/core';

export const READER_EXPIRY_MS = 5_000;
/** About 2 MB. */
const MAX_ABSENT = 10_000;

export class FetchReaders {
  readonly #clock: Clock;
  /** Number of streams by reader. */
  readonly #streams = new Map<string, number>();
  /** Since when readers have had no stream, oldest first. */
  readonly #absentSinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a function to be called once, when the stream is closed. */
  opened(readerId: string): () => void {
    this.#absentSinceMs.delete(readerId);
    this.#streams.set(readerId, (this.#streams.get(readerId) ?? 0) + 1);
    return () => {
      const left = this.#streams.get(readerId)! - 1;
      if (left > 0) {
        this.#streams.set(readerId, left);
        return;
      }
      this.#streams.delete(readerId);
      this.#missed(readerId);
    };
  }

  isGone(readerId: string): boolean {
    if (this.#streams.has(readerId)) return false;
    const sinceMs = this.#absentSinceMs.get(readerId) ?? this.#missed(readerId);
    return this.#clock.monotonicMs() - sinceMs >= READER_EXPIRY_MS;
  }

  #missed(readerId: string): number {
    const nowMs = this.#clock.monotonicMs();
    this.#absentSinceMs.set(readerId, nowMs);
    if (this.#absentSinceMs.size > MAX_ABSENT) {
      const [oldest] = this.#absentSinceMs.keys();
      this.#absentSinceMs.delete(oldest!);
    }
    return nowMs;
  }
}
