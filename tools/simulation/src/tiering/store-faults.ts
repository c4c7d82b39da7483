// The faults of the object store. They are independent of the schedule of the nemesis.

import type { ObjectStoreFaults, SimObjectStore } from '../ports/sim-object-store.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { MAX_LATE_WRITE_MS, STORE_TIMEOUT_MS } from './tiering-options.ts';

const FAULTS: readonly Partial<ObjectStoreFaults>[] = [
  { state: 'down' },
  { state: 'rejecting' },
  { state: 'frozen', lateWriteOneIn: 2 },
  { maxDelayMs: 0.6 * STORE_TIMEOUT_MS },
  { lostResponseOneIn: 5 },
  { lateWriteOneIn: 5 },
  { flippedBitOneIn: 4 },
  { maxDelayMs: 20, lostResponseOneIn: 20, lateWriteOneIn: 20, flippedBitOneIn: 20 },
];

/** Replaces the current faults. With a chance of one in `faultOneIn`, requests fail or are slow. */
export function changeStoreFaults(store: SimObjectStore, prng: SimPrng, faultOneIn = 2): void {
  store.clearFaults();
  store.inject({
    maxLateMs: MAX_LATE_WRITE_MS,
    shufflesListings: prng.chance(2),
    listsEmptyFolders: prng.chance(2),
    ...(prng.chance(faultOneIn) ? prng.pick(FAULTS) : {}),
  });
}
