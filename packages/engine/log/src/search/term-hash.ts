// Hashes the terms of records: two 32-bit numbers, from which a Bloom filter derives all of its bits. The
// values are stored in search indexes, so a change needs a new version of their format.

import type { SearchTerm } from '@tidemark/record';

export interface TermHash {
  readonly first: number;
  /**
   * The step between the term's bit positions in a Bloom filter. It is odd, so that the positions are
   * distinct for every filter size, which is a power of two.
   */
  readonly second: number;
}

const KEY = 0x6b657900;
const HEADER = 0x68647200;

/**
 * Hashes terms into its own `first` and `second` fields, so that hashing does not allocate. Each call
 * overwrites the previous hash.
 */
export class TermHasher implements TermHash {
  first = 0;
  second = 1;

  key(bytes: Uint8Array, at = 0, length = bytes.length): void {
    this.#begin(KEY);
    this.#add(bytes, at, length);
    this.#finish(length);
  }

  header(bytes: Uint8Array, nameAt: number, nameLength: number, valueAt: number, valueLength: number): void {
    this.#begin(HEADER ^ nameLength);
    this.#add(bytes, nameAt, nameLength);
    this.#add(bytes, valueAt, valueLength);
    this.#finish(valueLength);
  }

  #begin(seed: number): void {
    this.first = 0x811c9dc5 ^ seed;
    this.second = seed;
  }

  /** FNV-1a and FxHash, byte by byte. */
  #add(bytes: Uint8Array, at: number, length: number): void {
    let { first, second } = this;
    const end = at + length;
    for (; at < end; at++) {
      const byte = bytes[at]!;
      first = Math.imul(first ^ byte, 0x01000193);
      second = Math.imul(((second << 5) | (second >>> 27)) ^ byte, 0x27220a95);
    }
    this.first = first;
    this.second = second;
  }

  #finish(length: number): void {
    this.first = mixed(this.first ^ length);
    this.second = mixed(this.second) | 1;
  }
}

/** The finalizer of MurmurHash3: every bit of the input changes half of the output. */
function mixed(hash: number): number {
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

export function hashTerm({ header, value }: SearchTerm): TermHash {
  const hasher = new TermHasher();
  if (header === undefined) hasher.key(value);
  else {
    const bytes = new Uint8Array(header.length + value.length);
    bytes.set(header);
    bytes.set(value, header.length);
    hasher.header(bytes, 0, header.length, header.length, value.length);
  }
  return { first: hasher.first, second: hasher.second };
}
