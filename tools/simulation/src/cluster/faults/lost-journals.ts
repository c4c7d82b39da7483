// Power failures after which one broker's journal is missing or damaged. That broker lacks its last
// acknowledged records, so the fault waits until other replicas have them, as for the loss of a disk.

import { fileDamages } from '../../ports/file-damage.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { JOURNAL_PATH, type SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { shuffle } from '../shuffle.ts';
import type { Fault, FaultSchedule } from './faults.ts';

/** Interval for checking whether a journal can be spared, in milliseconds. */
const WAIT_MS = 10;

/** Adds the fault to half of the schedules. `prng` is a stream of its own, so their other faults stay. */
export function withLostJournals(schedule: FaultSchedule, prng: SimPrng): FaultSchedule {
  const added = Array.from({ length: prng.pick([0, 0, 1, 3]) }, (): Fault => ({
    type: 'lost-journal',
    // Only then the broker would be an eligible replica.
    victims: prng.pick(['itself', 'all', 'all']),
    atMs: prng.below(schedule.durationMs),
    forMs: 20 + prng.below(200),
    pick: prng.uint32(),
  }));
  return { ...schedule, faults: [...schedule.faults, ...added].sort((a, b) => a.atMs - b.atMs) };
}

export class LostJournals {
  readonly #world: SimWorld;
  readonly #maySpare: (host: SimHost) => boolean;
  readonly #losers = new Set<SimHost>();
  #isStopped = false;

  constructor(world: SimWorld, maySpare: (host: SimHost) => boolean) {
    this.#world = world;
    this.#maySpare = maySpare;
  }

  /** Whether the newest image has the registration of every broker that has lost a journal. */
  get areReported(): boolean {
    return [...this.#losers].every(({ node }) => node?.replicas !== undefined);
  }

  /** No further journal is lost. */
  stop(): void {
    this.#isStopped = true;
  }

  strike(fault: Extract<Fault, { type: 'lost-journal' }>, prng: SimPrng): void {
    if (this.#isStopped) return;
    const { clock, hosts, work } = this.#world;
    const host = shuffle(hosts, prng).find((each) => each.hasJournal && this.#maySpare(each));
    if (host === undefined) {
      clock.after(WAIT_MS, () => this.strike(fault, prng));
      return;
    }
    const victims = fault.victims === 'all' ? hosts : [host];
    for (const each of victims) each.end('nothing');
    // The power failure can undo the creation of the file.
    if (host.hasJournal) {
      host.damage(JOURNAL_PATH, prng.pick(fileDamages));
      this.#losers.add(host);
      work.lostJournals++;
    }
    clock.after(fault.forMs, () => {
      if (!this.#isStopped) for (const each of victims) each.start();
    });
  }
}
