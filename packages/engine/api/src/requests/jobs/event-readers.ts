// Tracks the clients that read job events from this broker, so that a worker can ask whether the caller of a
// request is gone.
//
// Contract: a reader counts as gone only after it has had no stream for `READER_EXPIRY_MS`, because clients
// reconnect after errors. For an unknown reader, such as a client of the previous leader, that period starts
// with the first `isGone` call.

import type { Clock } from '@tidemark/core';
import { MalformedRequest } from '@tidemark/messages';

const READER_EXPIRY_MS = 5_000;
const MAX_READER_ID_LENGTH = 64;
/**
 * Maximum number of disconnected readers to remember, which takes about 2 MB. The oldest are forgotten first.
 */
const MAX_ABSENT = 10_000;

export class EventReaders {
  readonly #clock: Clock;
  /** Number of streams by reader. */
  readonly #streams = new Map<string, number>();
  /** Map from reader ID to the monotonic time since which the reader has had no stream, oldest first. */
  readonly #absentSinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns a function to be called once, when the stream is closed. Throws `MalformedRequest` for a long ID.
   */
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
