// The racks of a run with `hasRacks`. In a cluster of more than three nodes, some share a rack.

import type { SimPrng } from '../../ports/sim-prng.ts';

const RACKS = 3;

export const rackOfNode = (id: number): string => `rack-${id % RACKS}`;

/** The `client.rack` of a consumer. Empty, without using `prng`, if the run has no racks. */
export function drawClientRack({ hasRacks }: { readonly hasRacks: boolean }, prng: SimPrng): string {
  return hasRacks ? rackOfNode(prng.below(RACKS)) : '';
}
