// Lets the two replicas of a partition lead in turn while the other one is paused, so that each election is
// unclean. Every second leader cannot upload. Its log may then reach beyond the uploads of its successor,
// with other records.

import { partitionStatesOf } from '../cluster/checkers/replica-checks.ts';
import type { SimHost } from '../cluster/nodes/sim-host.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import { UNCLEAN_TOPIC } from './tiering-options.ts';

export class AlternatingLeaders {
  readonly #world: SimWorld;
  #paused: SimHost | undefined;
  #turns = 0;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  /** Healing resumes the last paused node. */
  swap(): void {
    const { hosts, objectStore } = this.#world;
    const leader = partitionStatesOf(this.#world, UNCLEAN_TOPIC)[0]?.leader;
    const host = hosts.find(({ id }) => id === leader);
    if (host === undefined || (host === this.#paused && host.isPaused)) return;
    this.#paused?.resume();
    this.#paused = host;
    host.pause();
    objectStore.inject({ state: this.#turns++ % 2 === 0 ? 'down' : 'up' });
  }
}
