// Bloom filters whose size is a power of two. Terms are collected in a large filter, which is then folded
// down to the required size, so that the terms need not be counted or kept. A filter that is at most half
// full has a false positive rate of about 1% or less.

import type { TermHash } from './term-hash.ts';

const BITS_PER_TERM = 7;
const COLLECTED_BITS = 2 ** 20;
const MIN_BYTES = 64;
/** Maximum fraction of set bits in a usable filter. Above it, the false positive rate exceeds 13%. */
const MAX_FILL = 0.75;

/** Whether the filter in `bytes` from `at` on, with `length` bytes, may contain the term. */
export function bloomMayContain(
  bytes: Uint8Array,
  at: number,
  length: number,
  { first, second }: TermHash,
): boolean {
  const mask = length * 8 - 1;
  let hash = first;
  for (let count = 0; count < BITS_PER_TERM; count++) {
    const bit = hash & mask;
    if ((bytes[at + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false;
    hash = (hash + second) | 0;
  }
  return true;
}

/** Whether a filter can have this size. */
export function isFilterSize(length: number): boolean {
  return length >= MIN_BYTES && length * 8 <= COLLECTED_BITS && (length & (length - 1)) === 0;
}

export class BloomFilterBuilder {
  readonly #bytes = new Uint8Array(COLLECTED_BITS / 8);
  #setBits = 0;

  /**
   * Whether half of the bits are set, so that further terms would raise the false positive rate above about
   * 1%.
   */
  get isFull(): boolean {
    return this.#setBits >= COLLECTED_BITS / 2;
  }

  add({ first, second }: TermHash): void {
    let hash = first;
    for (let count = 0; count < BITS_PER_TERM; count++) {
      const bit = hash & (COLLECTED_BITS - 1);
      const mask = 1 << (bit & 7);
      const byte = this.#bytes[bit >>> 3]!;
      if ((byte & mask) === 0) {
        this.#bytes[bit >>> 3] = byte | mask;
        this.#setBits += 1;
      }
      hash = (hash + second) | 0;
    }
  }

  /**
   * Returns the filter and starts a new one. Returns undefined if a filter of up to `maxBytes` would have too
   * many false positives.
   */
  take(maxBytes: number): Uint8Array | undefined {
    // The number of bits that would be set without collisions.
    const bits = -COLLECTED_BITS * Math.log(1 - Math.min(this.#setBits, COLLECTED_BITS - 1) / COLLECTED_BITS);
    let size = COLLECTED_BITS / 8;
    while (size > MIN_BYTES && (size > maxBytes || fill(bits, size / 2) <= 0.5)) size /= 2;
    const filter = size <= maxBytes && fill(bits, size) <= MAX_FILL ? this.#folded(size) : undefined;
    this.#bytes.fill(0);
    this.#setBits = 0;
    return filter;
  }

  #folded(size: number): Uint8Array {
    const filter = new Int32Array(size / 4);
    const words = new Int32Array(this.#bytes.buffer);
    const mask = filter.length - 1;
    for (let index = 0; index < words.length; index++) filter[index & mask]! |= words[index]!;
    return new Uint8Array(filter.buffer);
  }
}

/**
 * Returns the expected fraction of set bits in a filter of `sizeBytes`, after `bits` random positions were
 * set.
 */
function fill(bits: number, sizeBytes: number): number {
  return 1 - Math.exp(-bits / (sizeBytes * 8));
}
