// Keeps one node from learning that the controller has committed a change of the metadata. For a moment, that
// node then serves clients with the old metadata, while the others use the new one. Random faults seldom
// begin between a request and its commit.

import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';

const MAX_CUT_MS = 200;

export class WithheldCommits {
  readonly #world: SimWorld;
  readonly #oneIn: number;
  readonly #prng: SimPrng;
  #latestOffset = -1;
  #isRequested = false;
  #isStopped = false;

  constructor(world: SimWorld, oneIn: number, prng: SimPrng) {
    this.#world = world;
    this.#oneIn = oneIn;
    this.#prng = prng;
    // The controller is the first node that applies a record.
    world.onImage(({ offset }) => {
      if (offset <= this.#latestOffset) return;
      this.#latestOffset = offset;
      if (this.#isRequested && !this.#isStopped) this.#cutOffOneNode();
    });
  }

  /** Call this before a change. After one in `oneIn` calls, the next commit is withheld. */
  expectChange(): void {
    this.#isRequested ||= this.#prng.chance(this.#oneIn);
  }

  /** Call this when the nemesis has healed the cluster, which also ends the faults that are under way. */
  stop(): void {
    this.#isStopped = true;
  }

  #cutOffOneNode(): void {
    const { clock, hosts, network, work } = this.#world;
    const controller = this.#world.leader();
    if (controller === undefined) return;
    this.#isRequested = false;
    const { id } = this.#prng.pick(hosts.filter((host) => host !== controller));
    work.faults++;
    network.block(controller.id, id);
    clock.after(1 + this.#prng.below(MAX_CUT_MS), () => network.unblock(controller.id, id));
  }
}
