// Inspection means that the caller reads the keys and headers of records before they are delivered. Groups
// with a filter, key order, expiration, priorities or per-job policies need it.
//
// Records are inspected in offset order. The indexes built from the results are not persisted, so a new
// leader inspects the records again.

import { invariant, type ShardTime } from '@tidemark/core';
import type { OffsetRange, ReadRecords } from './acquisition.ts';
import { Expirations, type ExpiringRecords } from './expirations.ts';
import { KeyOrder, type KeyedRecords } from './key-order.ts';
import { MergedStateBatches, type MergedRun } from './merged-runs.ts';
import type { PrioritizedRecords } from './prioritized-records.ts';
import { PriorityLevels } from './priority-levels.ts';
import type { RecordPolicies, RecordsWithPolicies } from './record-policies.ts';
import {
  ACQUIRED,
  AVAILABLE,
  OFFSETS_PER_BLOCK,
  blockOf,
  isTerminal,
  type RecordStates,
  type StateRun,
} from './record-states.ts';

export interface InspectedRecords {
  /**
   * The value of `SharePartitionSettings.inspection` when the read began. It is used to detect outdated
   * results.
   */
  readonly inspection: string;
  /** The offset after the records that were inspected. */
  readonly endOffset: number;
  /** The ranges with nothing to deliver, such as gaps and filtered records, in offset order. */
  readonly skipped: readonly OffsetRange[];
  /**
   * All records that have a key, or undefined if the group does not order by key. Skipped records are
   * included, because a member may still hold one.
   */
  readonly keyed?: KeyedRecords | undefined;
  readonly expiring?: ExpiringRecords | undefined;
  /** The priorities of the records, or undefined if the group delivers records in offset order. */
  readonly prioritized?: PrioritizedRecords | undefined;
  /**
   * The records that override the group's retry settings, or undefined if the group does not allow overrides.
   */
  readonly withPolicies?: RecordsWithPolicies | undefined;
}

/**
 * Owns the indexes of keys, expiration times and priorities, and keeps them in step with the record states.
 */
export class RecordInspection {
  readonly mergedBatches: MergedStateBatches;
  readonly #states: RecordStates;
  readonly #policies: RecordPolicies;
  /**
   * The first offset that has not been inspected. Records from here on cannot be delivered yet. The value is
   * Infinity if the group needs no inspection.
   */
  #endOffset: number;
  #order: KeyOrder | undefined;
  #expirations: Expirations | undefined;
  #levels: PriorityLevels | undefined;

  constructor(states: RecordStates, policies: RecordPolicies, isNeeded: boolean) {
    this.#policies = policies;
    this.#states = states;
    this.mergedBatches = new MergedStateBatches(states);
    this.#endOffset = isNeeded ? states.start : Infinity;
  }

  get endOffset(): number {
    return this.#endOffset;
  }

  get sizeBytes(): number {
    return (
      (this.#order?.sizeBytes ?? 0) +
      (this.#expirations?.sizeBytes ?? 0) +
      (this.#levels?.sizeBytes ?? 0) +
      this.#policies.sizeBytes
    );
  }

  get nextDeadlineMs(): number {
    return this.#expirations?.nextDeadlineMs ?? Infinity;
  }

  get hasPriorities(): boolean {
    return this.#levels !== undefined;
  }

  /** Returns an upper bound on the number of batches in the stored state. */
  countBatches(): number {
    const states = this.#states;
    if (this.#levels === undefined) return states.countRuns();
    return this.#levels.countBatches() + states.countRunsFrom(this.#endOffset);
  }

  /**
   * Returns the runs to persist after the record at `first` has changed. This is the record's own run, up to
   * `last`, or the runs of its whole block if the block is stored in merged form.
   */
  storedRuns(first: number, last: number): readonly MergedRun[] {
    const states = this.#states;
    if (!states.isBlockAcknowledged(first))
      return this.#levels?.mergedRunsAround(first) ?? [states.runAt(first, last)];
    // Store the whole acknowledged block, because its other records may so far be stored in a batch merged by
    // priority.
    const base = blockOf(first) * OFFSETS_PER_BLOCK;
    return [states.runAt(Math.max(base, states.start), base + OFFSETS_PER_BLOCK - 1)];
  }

  /** The available record to deliver next. */
  get firstAvailable(): number | undefined {
    return this.#levels === undefined ? this.#states.firstAvailable : this.#levels.firstAvailable;
  }

  /**
   * Returns the priority of the next record including its gain by aging, or undefined if there is no
   * prioritized record.
   */
  urgency(nowMs: number): number | undefined {
    return this.#levels?.urgency(nowMs);
  }

  /**
   * A predicate for the records that may be delivered together with `firstAvailable`, which are the records
   * with at least its priority. Undefined means that there is no restriction.
   */
  get isWanted(): ((offset: number) => boolean) | undefined {
    const levels = this.#levels;
    const first = levels?.firstAvailable;
    if (levels === undefined || first === undefined) return undefined;
    const least = levels.levelAt(first)!;
    return (offset) => (levels.levelAt(offset) ?? 0) >= least;
  }

  /**
   * Discards the indexes of keys, expiration times and priorities. If `isNeeded`, inspection restarts at the
   * first unfinished record.
   */
  restart(isNeeded: boolean): void {
    this.#order?.clear();
    this.#order = undefined;
    this.#expirations = undefined;
    this.#levels = undefined;
    this.#endOffset = isNeeded ? this.#states.start : Infinity;
  }

  /** Adds the results of an inspection to the indexes. The records must be in the window already. */
  add({ endOffset, keyed, expiring, prioritized, withPolicies }: InspectedRecords, time: ShardTime): void {
    const states = this.#states;
    if (!this.mergedBatches.isEmpty) {
      invariant(prioritized !== undefined, 'records of merged batches are inspected for their priorities');
      this.mergedBatches.resolve(endOffset, prioritized);
    }
    if (withPolicies !== undefined) this.#policies.addUpTo(endOffset, withPolicies, time.nowMs);
    if (keyed !== undefined) {
      this.#order ??= new KeyOrder(states, (run, state) => this.#levels?.changed(run, state));
      this.#order.add(keyed);
    }
    if (expiring !== undefined) (this.#expirations ??= new Expirations(states)).add(expiring, time);
    if (prioritized !== undefined) {
      const first = Math.max(this.#endOffset, states.start);
      (this.#levels ??= new PriorityLevels(states)).add(first, endOffset - 1, prioritized);
    }
    this.#endOffset = Math.max(this.#endOffset, endOffset);
  }

  /** Calls `archive` for the expired records that are not locked. See {@link Expirations.expire}. */
  expire(nowMs: number, endOffset: () => number, archive: (run: StateRun) => void): void {
    this.#expirations?.expire(nowMs, endOffset, archive);
  }

  /** Called after the state of a run has changed to `state`. */
  changed(run: StateRun, state: StateRun['state']): void {
    const { first, last, state: before } = run;
    this.#levels?.changed(run, state);
    this.#policies.changed(run, state);
    if (isTerminal(state)) {
      this.#order?.finished(first, last);
      this.#expirations?.finished(first, last);
    } else if (before === ACQUIRED) this.#expirations?.returned(first, last);
    if (state === AVAILABLE) this.#order?.returned(first, last);
  }

  /** Called after the start of the window has moved. */
  advance(): void {
    this.#levels?.advance();
    // Skip fully acknowledged blocks, so that a new leader need not read all finished records after an old
    // unfinished one.
    while (this.#states.isBlockAcknowledged(this.#endOffset))
      this.#endOffset = (blockOf(this.#endOffset) + 1) * OFFSETS_PER_BLOCK;
  }
}

/** Returns `read` truncated to the offsets before `endOffset`. */
export function recordsBefore(endOffset: number, read: ReadRecords): ReadRecords {
  if (read.endOffset <= endOffset) return read;
  const batches = read.batches
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }));
  return { ...read, endOffset, batches };
}
