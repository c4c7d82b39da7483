// Maps the hash of each key to the number of its latest record, with linear probing in one array. Contract:
// the array never grows, and all 128 bits of a hash are compared.

import type { EventLoopBudget } from '../offload/event-loop-budget.ts';
import type { KeyHash } from './key-hasher.ts';

/** A slot holds the hash, and then the record's number plus one, or 0 if the slot is free. */
const SLOT_WORDS = 5;
const NUMBER_WORD = 4;
const SLOT_BYTES = 4 * SLOT_WORDS;
const MIN_SLOTS = 4;
const MAX_LOAD = 0.85;
const WORDS_CLEARED_AT_ONCE = 256 * 1024;

export const NEW_KEY = -1;

export class KeyTable {
  /** The number of keys that fit. */
  readonly capacity: number;
  readonly #slots: number;
  readonly #words: Int32Array;
  #count = 0;
  #hasOverflowed = false;

  /** Allocates room for `maxKeys`, or as much of it as fits into `maxBytes`. */
  constructor(maxKeys: number, maxBytes: number) {
    const neededSlots = Math.ceil((maxKeys + 1) / MAX_LOAD);
    this.#slots = Math.max(MIN_SLOTS, Math.min(neededSlots, Math.floor(maxBytes / SLOT_BYTES)));
    this.#words = new Int32Array(this.#slots * SLOT_WORDS);
    this.capacity = Math.floor(this.#slots * MAX_LOAD);
  }

  get count(): number {
    return this.#count;
  }

  get sizeBytes(): number {
    return this.#words.byteLength;
  }

  /** Whether a key was left out since the last `clear`, because the table was full. */
  get hasOverflowed(): boolean {
    return this.#hasOverflowed;
  }

  /** Stores `record`, from 0 to 2^31 - 2. Returns the number that the key had before, or `NEW_KEY`. */
  put(hash: KeyHash, record: number): number {
    const words = this.#words;
    const at = this.#find(hash);
    const previous = words[at + NUMBER_WORD]! - 1;
    if (previous === NEW_KEY) {
      if (this.#count === this.capacity) {
        this.#hasOverflowed = true;
        return NEW_KEY;
      }
      this.#count += 1;
      for (let word = 0; word < NUMBER_WORD; word++) words[at + word] = hash[word]!;
    }
    words[at + NUMBER_WORD] = record + 1;
    return previous;
  }

  has(hash: KeyHash): boolean {
    return this.#words[this.#find(hash) + NUMBER_WORD] !== 0;
  }

  async clear(budget: EventLoopBudget): Promise<void> {
    if (this.#count === 0) return;
    await clearWords(this.#words, budget);
    this.#count = 0;
    this.#hasOverflowed = false;
  }

  /** Returns the position of the key's slot, or of the free slot where it belongs. */
  #find(hash: KeyHash): number {
    const words = this.#words;
    // The first word is of no use here, because callers choose the keys of a table by it.
    let at = ((hash[1]! >>> 0) % this.#slots) * SLOT_WORDS;
    while (words[at + NUMBER_WORD] !== 0) {
      if (
        words[at] === hash[0] &&
        words[at + 1] === hash[1] &&
        words[at + 2] === hash[2] &&
        words[at + 3] === hash[3]
      )
        break;
      at += SLOT_WORDS;
      if (at === words.length) at = 0;
    }
    return at;
  }
}

/** Fills a large array with zeros without blocking the event loop. */
export async function clearWords(words: Int32Array, budget: EventLoopBudget): Promise<void> {
  for (let at = 0; at < words.length; at += WORDS_CLEARED_AT_ONCE)
    await budget.run(() => words.fill(0, at, at + WORDS_CLEARED_AT_ONCE));
}
