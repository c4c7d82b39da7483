// The settings of a group in the model that require an inspection, and the properties of its records, which
// follow from their offsets.

import type { AcquiredRange, InspectedRecords, OffsetRange } from '@tidemark/queue';
import type { SeededPrng } from '../../raft/test/seeded-prng.ts';

/** The wall clock at the start, in ms. */
export const START_MS = 5_000_000;

interface KnownRecord {
  readonly state: string;
  readonly isInspected: boolean;
}

const OPEN: ReadonlySet<string> = new Set(['available', 'locked', 'waiting']);

export class ModelRules {
  #isOrdered: boolean;
  readonly hasPriorities: boolean;
  /** How long after the start the first records expire. */
  readonly #ttlMs: number;
  /** Which records match. 0: all of them. */
  #filter = 0;

  constructor(prng: SeededPrng) {
    this.#isOrdered = prng.below(2) === 0;
    this.hasPriorities = prng.below(2) === 0;
    this.#ttlMs = prng.pick([200, Infinity]);
  }

  changeFilter(prng: SeededPrng): void {
    this.#filter = prng.below(3);
    this.#isOrdered = prng.below(2) === 0;
  }

  /** See `SharePartitionSettings`. */
  get inspection(): string | undefined {
    const isNeeded = this.#isOrdered || this.hasPriorities || this.#filter > 0 || this.#ttlMs < Infinity;
    return isNeeded ? `${this.#filter} ${this.#isOrdered}` : undefined;
  }

  matches(at: number): boolean {
    return this.#filter === 0 || (Math.floor(at / 5) + this.#filter) % 3 > 0;
  }

  expiresAtMs(at: number): number {
    return at % 4 > 0 ? this.#ttlMs + 20 * at : Infinity;
  }

  /** What the caller of the partition would find out. */
  inspect(from: number, endOffset: number, isPresent: (at: number) => boolean): InspectedRecords {
    const all = Array.from({ length: endOffset - from }, (_, at) => from + at);
    const keyed = all.filter((at) => recordKeyAt(at) > 0);
    const expiring = all.filter((at) => this.expiresAtMs(at) < Infinity);
    const prioritized = all.filter((at) => isPresent(at) && levelAt(at) !== 4);
    const absent = all.filter((at) => !isPresent(at)).map(rangeOf);
    return {
      inspection: this.inspection!,
      endOffset,
      skipped: all.filter((at) => !isPresent(at) || !this.matches(at)).map(rangeOf),
      keyed: this.#isOrdered ? { offsets: keyed, hashes: keyed.map(recordKeyAt) } : undefined,
      expiring: { offsets: expiring, timestampsMs: expiring.map((at) => START_MS + this.expiresAtMs(at)) },
      prioritized: this.hasPriorities
        ? {
            offsets: prioritized,
            levels: prioritized.map(levelAt),
            absent,
            timestampMs: START_MS,
            agingMs: Infinity,
          }
        : undefined,
    };
  }

  /**
   * Fails if a record overtakes an earlier one with its key, or an available one with a higher priority.
   * `records` are in offset order.
   */
  check(acquired: readonly AcquiredRange[], records: ReadonlyMap<number, KnownRecord>): void {
    if (acquired.length === 0 || !(this.#isOrdered || this.hasPriorities)) return;
    const taken = new Set<number>();
    for (const { firstOffset, lastOffset } of acquired) {
      for (let at = firstOffset; at <= lastOffset; at++) taken.add(at);
    }
    const keys = new Set<number>();
    let highest = 0;
    for (const [at, { state, isInspected }] of records) {
      const isBlocked = this.#isOrdered && keys.has(recordKeyAt(at));
      if (isBlocked && taken.has(at)) throw new Error(`record ${at} overtakes another one with its key`);
      if (recordKeyAt(at) > 0 && OPEN.has(state)) keys.add(recordKeyAt(at));
      if (state === 'available' && isInspected && !isBlocked) highest = Math.max(highest, levelAt(at));
    }
    if (!this.hasPriorities) return;
    for (const at of taken) {
      if (levelAt(at) < highest)
        throw new Error(`record ${at} is delivered before one of priority ${highest}`);
    }
  }
}

/** 0: none. */
const recordKeyAt = (at: number): number => (at * 7) % 11;

const rangeOf = (at: number): OffsetRange => ({ firstOffset: at, lastOffset: at });

export const levelAt = (at: number): number => (at % 3 === 0 ? 4 : (at * 13) % 10);
