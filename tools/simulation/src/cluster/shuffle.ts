// Shuffles the items with the given random stream.

import { type SimPrng } from '../ports/sim-prng.ts';

export function shuffle<T>(items: readonly T[], prng: SimPrng): T[] {
  const left = [...items];
  const result: T[] = [];
  while (left.length > 0) result.push(...left.splice(prng.below(left.length), 1));
  return result;
}
