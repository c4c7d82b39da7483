// Maps each key in the part of a log that is being cleaned to its last offset. Contract: keys are stored and
// compared completely, because a hash collision would lose the last value of a key. Memory is limited in
// bytes, including the overhead per entry. When it is full, new keys are rejected and existing ones are kept.

import { crc32c } from '@tidemark/record';

/** Size of an entry without its key: two slots, hash, key position, key length and offset. */
const ENTRY_BYTES = 2 * 4 + 4 + 4 + 4 + 8;
const FIRST_ENTRIES = 4;
/**
 * The high bits of the hash select one of 64 tables. Growing a single table with millions of keys would block
 * the event loop.
 */
const TABLE_BITS = 6;

export class OffsetMap {
  readonly #limitBytes: number;
  #count = 0;
  #usedBytes = 0;
  readonly #tables = new Array<KeyTable | undefined>(2 ** TABLE_BITS);

  constructor(limitBytes: number) {
    this.#limitBytes = Math.min(limitBytes, 2 ** 32 - 1);
  }

  get count(): number {
    return this.#count;
  }

  /** Whether a key of this length fits into an empty map. */
  takes(length: number): boolean {
    return length + ENTRY_BYTES <= this.#limitBytes;
  }

  /** Returns false, without any change, if the map is full. */
  put(bytes: Uint8Array, at: number, length: number, offset: number): boolean {
    const hash = crc32c(bytes, at, at + length);
    const table = (this.#tables[hash >>> (32 - TABLE_BITS)] ??= new KeyTable(this.#limitBytes));
    if (table.update(hash, bytes, at, length, offset)) return true;
    if (this.#usedBytes + ENTRY_BYTES + length > this.#limitBytes) return false;
    table.add(hash, bytes, at, length, offset);
    this.#usedBytes += ENTRY_BYTES + length;
    this.#count += 1;
    return true;
  }

  /** Returns -1 if the key is not in the map. */
  get(bytes: Uint8Array, at: number, length: number): number {
    const hash = crc32c(bytes, at, at + length);
    return this.#tables[hash >>> (32 - TABLE_BITS)]?.get(hash, bytes, at, length) ?? -1;
  }
}

class KeyTable {
  readonly #limitBytes: number;
  #count = 0;
  #keyBytes = 0;
  /**
   * Entry number + 1, or 0 if the slot is free. The length is a power of two and at least twice the number of
   * entries.
   */
  #slots = new Uint32Array(2 * FIRST_ENTRIES);
  #hashes = new Uint32Array(FIRST_ENTRIES);
  #keyAt = new Uint32Array(FIRST_ENTRIES);
  #keyLengths = new Uint32Array(FIRST_ENTRIES);
  #offsets = new Float64Array(FIRST_ENTRIES);
  #keys = new Uint8Array(64);

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** Returns false if the key is not in the table. */
  update(hash: number, bytes: Uint8Array, at: number, length: number, offset: number): boolean {
    const known = this.#slots[this.#slotOf(hash, bytes, at, length)]!;
    if (known > 0) this.#offsets[known - 1] = offset;
    return known > 0;
  }

  add(hash: number, bytes: Uint8Array, at: number, length: number, offset: number): void {
    if (this.#count === this.#offsets.length) this.#growEntries();
    const slot = this.#slotOf(hash, bytes, at, length);
    if (this.#keyBytes + length > this.#keys.length) this.#growKeys(this.#keyBytes + length);
    for (let index = 0; index < length; index++) this.#keys[this.#keyBytes + index] = bytes[at + index]!;
    const entry = this.#count++;
    this.#hashes[entry] = hash;
    this.#keyAt[entry] = this.#keyBytes;
    this.#keyLengths[entry] = length;
    this.#offsets[entry] = offset;
    this.#keyBytes += length;
    this.#slots[slot] = entry + 1;
  }

  get(hash: number, bytes: Uint8Array, at: number, length: number): number {
    const known = this.#slots[this.#slotOf(hash, bytes, at, length)]!;
    return known === 0 ? -1 : this.#offsets[known - 1]!;
  }

  /** The slot of the key, or the free slot where it belongs. */
  #slotOf(hash: number, bytes: Uint8Array, at: number, length: number): number {
    const mask = this.#slots.length - 1;
    // The low bits of a CRC are distributed well enough even for short keys that differ in one byte.
    let slot = hash & mask;
    for (;;) {
      const known = this.#slots[slot]!;
      if (known === 0 || this.#isKey(known - 1, hash, bytes, at, length)) return slot;
      slot = (slot + 1) & mask;
    }
  }

  #isKey(entry: number, hash: number, bytes: Uint8Array, at: number, length: number): boolean {
    if (this.#hashes[entry] !== hash || this.#keyLengths[entry] !== length) return false;
    const from = this.#keyAt[entry]!;
    for (let index = 0; index < length; index++) {
      if (this.#keys[from + index] !== bytes[at + index]) return false;
    }
    return true;
  }

  #growEntries(): void {
    const size = this.#offsets.length * 2;
    this.#hashes = grown(this.#hashes, new Uint32Array(size));
    this.#keyAt = grown(this.#keyAt, new Uint32Array(size));
    this.#keyLengths = grown(this.#keyLengths, new Uint32Array(size));
    this.#offsets = grown(this.#offsets, new Float64Array(size));
    this.#slots = new Uint32Array(2 * size);
    const mask = this.#slots.length - 1;
    for (let entry = 0; entry < this.#count; entry++) {
      let slot = this.#hashes[entry]! & mask;
      while (this.#slots[slot]! !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = entry + 1;
    }
  }

  #growKeys(needed: number): void {
    const size = Math.min(Math.max(needed, this.#keys.length * 2), this.#limitBytes);
    this.#keys = grown(this.#keys, new Uint8Array(Math.max(size, needed)));
  }
}

function grown<T extends Uint8Array | Uint32Array | Float64Array>(from: T, into: T): T {
  into.set(from);
  return into;
}
