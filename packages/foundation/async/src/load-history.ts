// Remembers how overloaded a node has been recently, and which owners have caused it.

/** A report covers between one and two periods. */
const PERIOD_MS = 30_000;
/** Further owners of a period are counted together under the empty name. */
const MAX_OWNERS = 1_000;

/** A node counts as overloaded if work has waited for this long, or if it has refused a call. */
const OVERLOAD_WAIT_MS = 1_000;

export interface RecentLoad {
  readonly isOverloaded: boolean;
  readonly refusedCount: number;
  /** The longest time for which work has waited before it started. */
  readonly maxWaitMs: number;
  /**
   * The owners whose work has waited or was refused, the heaviest first. `share` is the owner's part of the
   * refusals, or, if there were none, of the time that waiting work has used.
   */
  readonly owners: readonly { readonly owner: string; readonly share: number }[];
}

interface OwnerLoad {
  readonly owner: string;
  usedMs: number;
  refusedCount: number;
}

class Period {
  readonly owners = new Map<string, OwnerLoad>();
  maxWaitMs = 0;

  of(owner: string): OwnerLoad {
    let load = this.owners.get(owner);
    if (load !== undefined) return load;
    if (owner !== '' && this.owners.size >= MAX_OWNERS) return this.of('');
    load = { owner, usedMs: 0, refusedCount: 0 };
    this.owners.set(owner, load);
    return load;
  }
}

/** All times are in ms on the monotonic clock. */
export class LoadHistory {
  #index = 0;
  #current = new Period();
  #previous = new Period();

  addWork(nowMs: number, owner: string, waitedMs: number, usedMs: number): void {
    const period = this.#periodAt(nowMs);
    period.of(owner).usedMs += usedMs;
    period.maxWaitMs = Math.max(period.maxWaitMs, waitedMs);
  }

  addRefusal(nowMs: number, owner: string): void {
    this.#periodAt(nowMs).of(owner).refusedCount += 1;
  }

  /** Returns the load of the last 30 to 60 seconds. */
  recent(nowMs: number): RecentLoad {
    const periods = [this.#periodAt(nowMs), this.#previous];
    const sum = new Period();
    let [refusedCount, usedMs] = [0, 0];
    for (const load of periods.flatMap(({ owners }) => [...owners.values()])) {
      refusedCount += load.refusedCount;
      usedMs += load.usedMs;
      // The empty name stands for work that the node does for many owners, and explains nothing.
      if (load.owner === '') continue;
      const total = sum.of(load.owner);
      total.usedMs += load.usedMs;
      total.refusedCount += load.refusedCount;
    }
    const maxWaitMs = Math.max(...periods.map((period) => period.maxWaitMs));
    const shareOf = (load: OwnerLoad): number =>
      refusedCount > 0 ? load.refusedCount / refusedCount : load.usedMs / usedMs;
    const owners = [...sum.owners.values()]
      .map((load) => ({ owner: load.owner, share: shareOf(load) }))
      .filter(({ share }) => share > 0)
      .sort((one, other) => other.share - one.share);
    return {
      isOverloaded: refusedCount > 0 || maxWaitMs > OVERLOAD_WAIT_MS,
      refusedCount,
      maxWaitMs,
      owners,
    };
  }

  #periodAt(nowMs: number): Period {
    const index = Math.floor(nowMs / PERIOD_MS);
    if (index !== this.#index) {
      this.#previous = index === this.#index + 1 ? this.#current : new Period();
      this.#current = new Period();
      this.#index = index;
    }
    return this.#current;
  }
}
