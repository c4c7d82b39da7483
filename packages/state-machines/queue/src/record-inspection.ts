// What the caller finds out about records before they are delivered, for groups with a filter, an order,
// expiring records or priorities. Records are inspected in the order of their
// offsets, and again when another broker becomes the leader.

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
  /** What the records were inspected for. See `SharePartitionSettings`. */
  readonly inspection: string;
  /** The offset after the records that were inspected. */
  readonly endOffset: number;
  /** There is nothing to deliver at these offsets. In offset order. */
  readonly skipped: readonly OffsetRange[];
  /** All records with a key, also skipped ones, because a member may hold them. Undefined if the group has no order. */
  readonly keyed?: KeyedRecords | undefined;
  readonly expiring?: ExpiringRecords | undefined;
  /** Undefined if the group delivers records in the order of their offsets. */
  readonly prioritized?: PrioritizedRecords | undefined;
  /** Undefined if records cannot have policies. */
  readonly withPolicies?: RecordsWithPolicies | undefined;
}

/** What is known about the records in the window. */
export class RecordInspection {
  readonly joined: MergedStateBatches;
  readonly #states: RecordStates;
  readonly #policies: RecordPolicies;
  /** Records from here on are not delivered until they have been inspected. Infinity if the group does not need that. */
  #endOffset: number;
  #order: KeyOrder | undefined;
  #expirations: Expirations | undefined;
  #levels: PriorityLevels | undefined;

  constructor(states: RecordStates, policies: RecordPolicies, isNeeded: boolean) {
    this.#policies = policies;
    this.#states = states;
    this.joined = new MergedStateBatches(states);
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

  /** About the number of batches in the stored state, but not less. */
  countBatches(): number {
    const states = this.#states;
    if (this.#levels === undefined) return states.countRuns();
    return this.#levels.countBatches() + states.countRunsFrom(this.#endOffset);
  }

  /** The runs to store after a record in the window has changed: at least its own, up to `last`, and maybe others before and after it. */
  storedRuns(first: number, last: number): readonly MergedRun[] {
    const states = this.#states;
    if (!states.isBlockAcknowledged(first))
      return this.#levels?.joinedAround(first) ?? [states.runAt(first, last)];
    // All of it, because its other records may be stored in a joined batch.
    const base = blockOf(first) * OFFSETS_PER_BLOCK;
    return [states.runAt(Math.max(base, states.start), base + OFFSETS_PER_BLOCK - 1)];
  }

  /** The available record to deliver next. */
  get firstAvailable(): number | undefined {
    return this.#levels === undefined ? this.#states.firstAvailable : this.#levels.firstAvailable;
  }

  /** See `PriorityLevels.urgency`. */
  urgency(nowMs: number): number | undefined {
    return this.#levels?.urgency(nowMs);
  }

  /** Whether a record can be delivered together with `firstAvailable`. Undefined: all of them can. */
  get isWanted(): ((offset: number) => boolean) | undefined {
    const levels = this.#levels;
    const first = levels?.firstAvailable;
    if (levels === undefined || first === undefined) return undefined;
    const least = levels.levelOf(first)!;
    return (offset) => (levels.levelOf(offset) ?? 0) >= least;
  }

  /** Forgets everything. The records have to be inspected again if the group needs that. */
  restart(isNeeded: boolean): void {
    this.#order?.clear();
    this.#order = undefined;
    this.#expirations = undefined;
    this.#levels = undefined;
    this.#endOffset = isNeeded ? this.#states.start : Infinity;
  }

  /** The records must be in the window. */
  add({ endOffset, keyed, expiring, prioritized, withPolicies }: InspectedRecords, time: ShardTime): void {
    const states = this.#states;
    if (!this.joined.isEmpty) {
      invariant(prioritized !== undefined, 'records of joined batches are inspected for their priorities');
      this.joined.resolve(endOffset, prioritized);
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

  /** See `Expirations.expire`. */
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
    // A new leader does not read the finished records behind an unfinished one again.
    while (this.#states.isBlockAcknowledged(this.#endOffset))
      this.#endOffset = (blockOf(this.#endOffset) + 1) * OFFSETS_PER_BLOCK;
  }
}

/** The part of a read before an offset. */
export function recordsBefore(endOffset: number, read: ReadRecords): ReadRecords {
  if (read.endOffset <= endOffset) return read;
  const batches = read.batches
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }));
  return { ...read, endOffset, batches };
}
