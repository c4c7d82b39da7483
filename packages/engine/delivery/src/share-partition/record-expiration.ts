// Computes when a record expires: at the time in its expiration header, or a fixed time after its timestamp,
// whichever is earlier.

import { NO_LIMIT } from '@tidemark/config';
import { EXPIRATION_HEADER, skippedSince, type Clock } from '@tidemark/core';
import type { RecordCursor } from '@tidemark/record';
import { HeaderValueReader } from './header-value-reader.ts';

export class RecordExpiration {
  readonly #header: HeaderValueReader | undefined;
  readonly #ttlMs: number;

  /**
   * @param hasHeader Whether the expiration header is honored (`share.expiration.enable`).
   * @param ttlMs The value of `share.record.ttl.ms`.
   */
  constructor(hasHeader: boolean, ttlMs: number) {
    this.#header = hasHeader ? new HeaderValueReader(EXPIRATION_HEADER, 15) : undefined;
    this.#ttlMs = ttlMs;
  }

  get hasTtl(): boolean {
    return this.#ttlMs !== NO_LIMIT;
  }

  /** Returns a copy in which records expire after `ttlMs` at the latest. */
  limitedTo(ttlMs: number): RecordExpiration {
    return new RecordExpiration(this.#header !== undefined, Math.min(this.#ttlMs, ttlMs));
  }

  /**
   * Returns when the cursor's current record expires, in ms since the Unix epoch, or Infinity if it never
   * expires.
   */
  expiresAtMs(cursor: RecordCursor, clock: Clock): number {
    const headerMs = this.#header?.numberIn(cursor) ?? -1;
    const { timestampMs } = cursor;
    // A header value of 0 is ignored, because it means "never" for some clients and "now" for others.
    const atMs = Math.min(
      headerMs > 0 ? headerMs : Infinity,
      timestampMs < 0 ? Infinity : timestampMs + this.#ttlMs,
    );
    return atMs === Infinity ? atMs : atMs + skippedSince(clock, timestampMs);
  }
}
