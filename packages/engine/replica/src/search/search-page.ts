// The records that one search request has found so far, and where it continues.

import type { Offset } from '@tidemark/core';
import type { RecordFilter } from '@tidemark/filter';
import type { RecordCursor, RecordHeader, SearchTerm } from '@tidemark/record';

export interface FoundRecord {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly timestampMs: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

export interface SearchLimits {
  readonly endOffset: number;
  readonly maxRecords: number;
  /** Limit for the total size of the found records. The last record can exceed it. */
  readonly maxBytes: number;
}

/** Estimated overhead of one record and of each of its headers in a response, in bytes. */
const OBJECT_BYTES = 64;

export class SearchPage {
  readonly ok = true;
  readonly records: FoundRecord[] = [];
  /** Estimated size of `records` in a response. */
  foundBytes = 0;
  /** Number of records that were compared with the filters. */
  searchedCount = 0;
  /** Size of the batches that were searched to their end, as stored. */
  searchedBytes = 0;
  /**
   * Approximate size of the batches that were not read, because an index shows that they have no matching
   * record.
   */
  skippedBytes = 0;
  /**
   * How long the search has kept the event loop busy. Up to 2 ms of work after the last pause are not
   * counted.
   */
  workedMs = 0;
  /** The index terms that every matching record must have. */
  readonly terms: readonly SearchTerm[];
  readonly #filters: readonly RecordFilter[];
  readonly #limits: SearchLimits;
  #nextOffset: number;

  constructor(filters: readonly RecordFilter[], fromOffset: Offset, limits: SearchLimits) {
    this.#filters = filters;
    this.terms = filters.flatMap(({ terms }) => terms);
    this.#limits = limits;
    this.#nextOffset = fromOffset;
  }

  /** Where to continue. The whole range was searched if this is its end. */
  get nextOffset(): Offset {
    return this.#nextOffset as Offset;
  }

  /** Whether a limit or the end of the range is reached. */
  isDone(): boolean {
    const { endOffset, maxRecords, maxBytes } = this.#limits;
    const isFull = this.records.length >= maxRecords || this.foundBytes >= maxBytes;
    return isFull || this.#nextOffset >= endOffset;
  }

  /**
   * Moves `nextOffset` forward to `offset`, at most to the end of the range. No unsearched match may lie
   * before `offset`.
   */
  advance(offset: number): void {
    this.#nextOffset = Math.min(Math.max(this.#nextOffset, offset), this.#limits.endOffset);
  }

  /**
   * Searches up to `maxRecords` records of a batch, which the caller has loaded from `nextOffset` on. Returns
   * true if there is more to search in it. Otherwise, a limit or the end of the batch is reached, or the
   * cursor has a failure.
   */
  search(cursor: RecordCursor, maxRecords: number): boolean {
    for (let left = maxRecords; left > 0; left--) {
      if (!cursor.next()) return false;
      const { offset } = cursor;
      this.advance(offset);
      if (this.isDone()) return false;
      this.searchedCount += 1;
      if (this.#matches(cursor)) this.#add(cursor);
      this.advance(offset + 1);
      if (this.isDone()) return false;
    }
    return true;
  }

  #matches(cursor: RecordCursor): boolean {
    for (const filter of this.#filters) if (!filter.matches(cursor)) return false;
    return true;
  }

  /** Copies the record. A view would keep everything that was read with it in memory. */
  #add(cursor: RecordCursor): void {
    const key = cursor.key()?.slice() ?? null;
    const value = cursor.value()?.slice() ?? null;
    const headers = cursor.headers().map((header) => ({ ...header, value: header.value?.slice() ?? null }));
    this.records.push({
      offset: cursor.offset,
      leaderEpoch: cursor.leaderEpoch,
      timestampMs: cursor.timestampMs,
      key,
      value,
      headers,
    });
    this.foundBytes += OBJECT_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
    for (const { key: name, value: text } of headers) {
      this.foundBytes += OBJECT_BYTES + name.length + (text?.length ?? 0);
    }
  }
}
