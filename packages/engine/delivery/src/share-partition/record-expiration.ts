// When a record expires: at the time in its header, or a fixed time after its timestamp.

import { NO_LIMIT } from '@tidemark/config';
import { EXPIRATION_HEADER } from '@tidemark/core';
import type { RecordCursor } from '@tidemark/record';
import { HeaderValueReader } from './header-value-reader.ts';

export class RecordExpiration {
  readonly #header: HeaderValueReader | undefined;
  readonly #ttlMs: number;

  /** `hasHeader`: whether the header counts (`share.expiration.enable`). `ttlMs`: `share.record.ttl.ms`. */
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

  /** When the current record of the cursor expires, in ms since the Unix epoch. Infinity: never. */
  timestampOf(cursor: RecordCursor): number {
    const headerMs = this.#header?.numberIn(cursor) ?? -1;
    const { timestampMs } = cursor;
    // 0 means "never" for some clients and "now" for others.
    return Math.min(
      headerMs > 0 ? headerMs : Infinity,
      timestampMs < 0 ? Infinity : timestampMs + this.#ttlMs,
    );
  }
}
