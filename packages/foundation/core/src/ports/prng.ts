// Prng: the only source of random numbers for PURE and PORTS packages. The same seed gives the same numbers.

export interface Prng {
  /** A uniformly distributed integer from 0 to 2^32 - 1. */
  uint32(): number;
  /** A uniformly distributed integer from 0 to bound - 1, for bounds from 1 to 2^32. */
  below(bound: number): number;
  /** `length` uniformly distributed bytes. */
  bytes(length: number): Uint8Array;
}

const UINT32_VALUES = 2 ** 32;

/**
 * Implements `below` on top of any source of uniform 32-bit integers. Throws RangeError unless `bound` is an
 * integer from 1 to 2^32.
 */
export function randomBelow(bound: number, uint32: () => number): number {
  if (!Number.isInteger(bound) || bound < 1 || bound > UINT32_VALUES) {
    throw new RangeError(`the bound must be an integer from 1 to 2^32, but is ${bound}`);
  }
  // Reject numbers above the last multiple of the bound, which would favour small results.
  const limit = UINT32_VALUES - (UINT32_VALUES % bound);
  for (;;) {
    const drawn = uint32();
    if (drawn < limit) return drawn % bound;
  }
}
