// A sliding time window of record fingerprints (hashes of key and ID). Each hash table covers a short period
// and expires as a whole, so entries need no timestamps, and tables need no deletion or rehashing.
//
// The last word of a fingerprint chooses its slot, which holds the other 63 bits and the low 32 bits of the
// record's offset. A search among millions of IDs compares a few hundred slots, so it takes a new ID for a
// known one with a probability below 10^-16.
//
// Contract: a fingerprint is kept for the whole window, and at most an eighth of the window longer.

import type { RecordFingerprint } from '@tidemark/record';

const WORDS = 3;
const MAX_LOAD = 0.8;
const PERIODS = 8;
const MIN_ENTRIES = 16;
const MAX_ENTRIES = 100_000;
/** Estimated memory overhead of a table, in addition to the contents of its array. */
const TABLE_BYTES = 256;

export const FINGERPRINT_BYTES = (4 * WORDS) / MAX_LOAD;

/** A map with linear probing. A slot is free if its first word is 0. */
class Table {
  readonly capacity: number;
  readonly firstMs: number;
  readonly #words: Int32Array;
  lastMs: number;
  count = 0;

  constructor(capacity: number, firstMs: number) {
    this.capacity = capacity;
    this.firstMs = firstMs;
    this.lastMs = firstMs;
    this.#words = new Int32Array(WORDS * Math.ceil(capacity / MAX_LOAD));
  }

  get sizeBytes(): number {
    return TABLE_BYTES + this.#words.byteLength;
  }

  get(fingerprint: RecordFingerprint): number | undefined {
    const at = this.#find(fingerprint);
    return this.#words[at] === 0 ? undefined : this.#words[at + 2];
  }

  add(fingerprint: RecordFingerprint, offset: number, timeMs: number): void {
    const at = this.#find(fingerprint);
    if (this.#words[at] === 0) this.#words.set([fingerprint[0], fingerprint[1], offset], at);
    this.count += 1;
    this.lastMs = Math.max(this.lastMs, timeMs);
  }

  /** Returns the position of the fingerprint, or else that of the free slot for it. */
  #find([a, b, c]: RecordFingerprint): number {
    const words = this.#words;
    let at = WORDS * ((c >>> 1) % (words.length / WORDS));
    while (words[at] !== 0 && (words[at] !== a || words[at + 1] !== b))
      at = at + WORDS === words.length ? 0 : at + WORDS;
    return at;
  }
}

export class FingerprintWindow {
  readonly #onResize: (addedBytes: number) => void;
  #tables: Table[] = [];

  /**
   * `onResize` is called with each change of the memory usage in bytes, which is negative when memory is
   * released.
   */
  constructor(onResize: (addedBytes: number) => void) {
    this.#onResize = onResize;
  }

  has(fingerprint: RecordFingerprint): boolean {
    return this.#tables.some((table) => table.get(fingerprint) !== undefined);
  }

  /** Returns the first offset of the fingerprint. It must be within 2^32 of `logEndOffset`. */
  offsetOf(fingerprint: RecordFingerprint, logEndOffset: number): number | undefined {
    for (const table of this.#tables) {
      const lowBits = table.get(fingerprint);
      if (lowBits !== undefined) return logEndOffset - ((logEndOffset - lowBits) >>> 0);
    }
    return undefined;
  }

  add(fingerprint: RecordFingerprint, offset: number, timeMs: number, windowMs: number): void {
    let table = this.#tables.at(-1);
    const isFull = table?.count === table?.capacity;
    if (table === undefined || isFull || timeMs - table.firstMs > windowMs / PERIODS) {
      // Size the new table from the previous one, assuming a similar record rate. Double the size if the
      // previous table filled up.
      const expected = Math.ceil((table?.count ?? 0) * (isFull ? 2 : 1.1));
      table = new Table(Math.min(MAX_ENTRIES, Math.max(MIN_ENTRIES, expected)), timeMs);
      this.#tables.push(table);
      this.#onResize(table.sizeBytes);
    }
    table.add(fingerprint, offset, timeMs);
  }

  dropBefore(timeMs: number): void {
    for (const table of this.#tables) if (table.lastMs < timeMs) this.#onResize(-table.sizeBytes);
    this.#tables = this.#tables.filter(({ lastMs }) => lastMs >= timeMs);
  }
}
