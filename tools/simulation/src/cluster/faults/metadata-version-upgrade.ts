// Raises `metadata.version` during a run that started at level 1. Like an operator, it tries again on any node until it succeeds.

import { METADATA_VERSION, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

const TIMEOUT_MS = 400;
const BACKOFF_MS = 50;

export class MetadataVersionUpgrade {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;
  #isAcknowledged = false;
  #lastError = 'none';

  /** The first attempt is made after `atMs`. */
  constructor(world: SimWorld, atMs: number, prng: SimPrng) {
    this.#world = world;
    this.#prng = prng;
    world.clock.after(atMs, () => this.#attempt());
  }

  /** What the run still waits for after healing, or undefined. */
  get missing(): string | undefined {
    if (!this.#isAcknowledged) return `raising ${METADATA_VERSION} (last error: ${this.#lastError})`;
    const behind = this.#world.hosts.find(({ node }) => node?.metadataVersion !== METADATA_VERSION_LEVEL);
    return behind && `the acknowledged ${METADATA_VERSION} on node ${behind.id}`;
  }

  #attempt(): void {
    if (this.#isAcknowledged) return;
    const { clock, hosts } = this.#world;
    const host = this.#prng.pick(hosts);
    const { node, isPaused } = host;
    if (node === undefined || isPaused) {
      clock.after(BACKOFF_MS, () => this.#attempt());
      return;
    }
    // A node that ends or is paused does not respond in time.
    let isLate = false;
    const deadlineTimer = clock.after(2 * TIMEOUT_MS, () => {
      isLate = true;
      this.#attempt();
    });
    void node.upgrade(TIMEOUT_MS).then((response) => {
      if (isLate || host.node !== node) return;
      deadlineTimer.cancel();
      clock.trace.note('upgrade', host.id, response.ok ? 'acknowledged' : response.error);
      this.#isAcknowledged = response.ok;
      if (response.ok) return;
      this.#lastError = response.message;
      clock.after(BACKOFF_MS, () => this.#attempt());
    });
  }
}
