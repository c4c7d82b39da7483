// SimPrng: the Prng of simulations and tests. Uses xoshiro128** (Blackman and Vigna, 2018), initialized by
// splitmix32. A seed gives the same numbers on every machine. `fork` creates an independent stream, so that
// one consumer's additional draws do not affect other consumers.

import { randomBelow, type Prng } from '@tidemark/core';

function splitmix32(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x9e3779b9) >>> 0;
    let mixed = state ^ (state >>> 16);
    mixed = Math.imul(mixed, 0x21f0aaad);
    mixed ^= mixed >>> 15;
    mixed = Math.imul(mixed, 0x735a2d97);
    return (mixed ^ (mixed >>> 15)) >>> 0;
  };
}

export class SimPrng implements Prng {
  readonly seed: number;
  readonly #state: Uint32Array;
  readonly #uint32 = (): number => this.uint32();

  /** `seed` must be an integer. Only its low 32 bits are used. */
  constructor(seed: number) {
    if (!Number.isSafeInteger(seed)) throw new RangeError(`the seed must be an integer, but is ${seed}`);
    this.seed = seed >>> 0;
    const next = splitmix32(seed);
    this.#state = Uint32Array.of(next(), next(), next(), next() | 1);
  }

  uint32(): number {
    const s = this.#state;
    const scaled = Math.imul(s[1]!, 5);
    const result = Math.imul((scaled << 7) | (scaled >>> 25), 9) >>> 0;
    const shifted = s[1]! << 9;
    s[2]! ^= s[0]!;
    s[3]! ^= s[1]!;
    s[1]! ^= s[2]!;
    s[0]! ^= s[3]!;
    s[2]! ^= shifted;
    s[3] = (s[3]! << 11) | (s[3]! >>> 21);
    return result;
  }

  below(bound: number): number {
    return randomBelow(bound, this.#uint32);
  }

  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length; at += 4) {
      const drawn = this.uint32();
      for (let byte = 0; byte < 4 && at + byte < length; byte++) bytes[at + byte] = drawn >>> (8 * byte);
    }
    return bytes;
  }

  /** Returns true with a probability of 1 / `oneIn`. Never for 0. */
  chance(oneIn: number): boolean {
    return oneIn > 0 && this.below(oneIn) === 0;
  }

  /** One of `items`, which must not be empty. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  /** Returns an independent stream, determined by the current state and `label`. */
  fork(label = ''): SimPrng {
    let seed = this.uint32();
    for (let at = 0; at < label.length; at++) seed = Math.imul(seed ^ label.charCodeAt(at), 0x01000193);
    return new SimPrng(seed >>> 0);
  }
}
