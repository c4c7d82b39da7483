// Tracks the clients that read job events from this broker, so that a worker can ask whether the caller of a request is gone.
//
// Contract: a reader is gone if it has had no stream for `READER_EXPIRY_MS`, because clients connect again after errors. For an unknown reader, such as
// one of an earlier leader, the time begins with the first question. The oldest absent readers are forgotten above `MAX_ABSENT`.

import type { Clock } from '@tidemark/core';
import { MalformedRequest } from '@tidemark/messages';

export const READER_EXPIRY_MS = 5_000;
const MAX_READER_ID_LENGTH = 64;
/** This many absent readers take about 2 MB. */
const MAX_ABSENT = 10_000;

export class EventReaders {
  readonly #clock: Clock;
  /** Number of streams by reader. */
  readonly #streams = new Map<string, number>();
  /** Since when readers have had no stream, oldest first. */
  readonly #absentSinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a function to be called once, when the stream is closed. Throws `MalformedRequest` for a long ID. */
  opened(readerId: string): () => void {
    if (readerId.length > MAX_READER_ID_LENGTH) {
      throw new MalformedRequest(
        `reader_id has ${readerId.length} characters, above the limit of ${MAX_READER_ID_LENGTH}`,
      );
    }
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
