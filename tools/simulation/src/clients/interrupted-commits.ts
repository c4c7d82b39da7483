// Crashes a transaction coordinator and its producer in the middle of a commit. Before the crash, the
// coordinator reaches only one other broker. So a marker can get through while the decision is lost, and the
// next coordinator aborts the transaction. Random faults did not cause this in 520 runs.

import type { EndTxnRequestOutput } from '@tidemark/messages';
import type { SimHost } from '../cluster/nodes/sim-host.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { ServingBroker } from '../cluster/nodes/simulated-node.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { RequestObserver } from './sim-listener.ts';

const MAX_CUT_MS = 100;
const MAX_DOWN_MS = 500;

export interface InterruptedCommitOptions {
  /** One in this number of requests to commit is interrupted. */
  readonly oneIn: number;
  /** Ends the producers of a transactional ID, so that none repeats the request, and starts a new one. */
  readonly replaceProducer: (transactionalId: string) => void;
}

export class InterruptedCommits implements RequestObserver {
  readonly #world: SimWorld;
  readonly #options: InterruptedCommitOptions;
  readonly #prng: SimPrng;
  #isStopped = false;

  constructor(world: SimWorld, options: InterruptedCommitOptions, prng: SimPrng) {
    this.#world = world;
    this.#options = options;
    this.#prng = prng;
  }

  /** Call this when the nemesis has healed the cluster, which also ends the faults that are under way. */
  stop(): void {
    this.#isStopped = true;
  }

  arrived(broker: ServingBroker, path: string, request: unknown): undefined {
    if (this.#isStopped || !path.endsWith('/EndTxn')) return;
    const { commit, transactionalId } = request as EndTxnRequestOutput;
    const coordinator = this.#world.hosts.find(({ node }) => node?.serving === broker);
    if (commit && coordinator !== undefined && this.#prng.chance(this.#options.oneIn))
      this.#interrupt(coordinator, transactionalId);
  }

  #interrupt(coordinator: SimHost, transactionalId: string): void {
    const { clock, hosts, network, work } = this.#world;
    const others = hosts.filter((host) => host !== coordinator);
    const reachable = this.#prng.pick(others);
    const cutOff = others.filter((host) => host !== reachable);
    clock.trace.note('interrupted commit', coordinator.id, transactionalId);
    work.faults++;
    for (const { id } of cutOff) network.block(coordinator.id, id);
    this.#after(MAX_CUT_MS, () => {
      coordinator.end('nothing');
      this.#options.replaceProducer(transactionalId);
      for (const { id } of cutOff) network.unblock(coordinator.id, id);
      this.#after(MAX_DOWN_MS, () => coordinator.start());
    });
  }

  #after(maxMs: number, step: () => void): void {
    this.#world.clock.after(1 + this.#prng.below(maxMs), () => {
      if (!this.#isStopped) step();
    });
  }
}
