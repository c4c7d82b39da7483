// Remembers how overloaded a node has been recently, and which owners have caused it.

/** A report covers between one and two periods. */
const PERIOD_MS = 30_000;
/** Further owners of a period are counted together under the empty name. */
const MAX_OWNERS = 1_000;

export interface OwnerLoad {
  readonly owner: string;
  /** Time of the event loop that the owner's work has used after waiting for it. */
  usedMs: number;
  refusedCount: number;
}

export interface RecentLoad {
  /** Calls that were refused. */
  readonly refusedCount: number;
  /** The longest time for which work has waited before it started. */
  readonly maxWaitMs: number;
  /** The owners whose work has waited or was refused, those with the most used time first. */
  readonly owners: readonly Readonly<OwnerLoad>[];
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
    let refusedCount = 0;
    for (const load of periods.flatMap(({ owners }) => [...owners.values()])) {
      const total = sum.of(load.owner);
      total.usedMs += load.usedMs;
      total.refusedCount += load.refusedCount;
      refusedCount += load.refusedCount;
    }
    return {
      refusedCount,
      maxWaitMs: Math.max(...periods.map(({ maxWaitMs }) => maxWaitMs)),
      owners: [...sum.owners.values()].sort((a, b) => b.usedMs - a.usedMs),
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
