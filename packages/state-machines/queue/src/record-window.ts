// The window of a share partition runs from its first unfinished record to the last one that was read. Its
// limits keep the memory and the stored state small, and decide how far the caller may read.

import { failure, type Failure } from '@tidemark/core';
import type { AcquisitionLocks } from './acquisition-locks.ts';
import type { ChangedRecords } from './changed-records.ts';
import type { DeadLetters } from './dead-letters.ts';
import type { RecordInspection } from './record-inspection.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  AVAILABLE,
  DEAD,
  isFinished,
  type RecordStates,
  UNSTARTED_FLAG,
} from './record-states.ts';
import type { RecordTransitionsOptions } from './record-transitions.ts';
import { checkRedeliverySize } from './redelivery-size.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';

/**
 * This many records at the start of the window can always be delivered, however large the stored state is.
 * That guarantees progress when the state is at its limit.
 */
const FRONT_RECORDS = 1_024;

/**
 * While at least `records` records are available, reading further ahead may use only the fraction `part` of
 * `maxIndexBytes`. The remaining memory is reserved for reading past blocked or delayed records.
 */
const LOOK_AHEAD = { records: 50_000, part: 1 / 8 };

export class RecordWindow {
  readonly #states: RecordStates;
  readonly #locks: AcquisitionLocks;
  readonly #dead: DeadLetters;
  readonly #changed: ChangedRecords;
  readonly #inspection: RecordInspection;
  readonly #settings: () => SharePartitionSettings;

  constructor(parts: RecordTransitionsOptions) {
    this.#states = parts.states;
    this.#locks = parts.locks;
    this.#dead = parts.dead;
    this.#changed = parts.changed;
    this.#inspection = parts.inspection;
    this.#settings = parts.settings;
  }

  /** Where to read the next records to deliver. Undefined while a limit is reached. */
  get nextOffset(): number | undefined {
    const states = this.#states;
    if (states.total(ACQUIRED) >= this.#settings().maxLocks || this.lockableCount <= 0) return undefined;
    const { endOffset } = this.#inspection;
    // When the stored state is full, ignore priorities and deliver in offset order. That finishes the records
    // between the acknowledged urgent ones, so the state shrinks.
    const { firstAvailable = Infinity } = this.isStateFull ? states : this.#inspection;
    if (firstAvailable < endOffset) return firstAvailable < this.changeableTo ? firstAvailable : undefined;
    return endOffset === Infinity ? this.#nextUnread : this.inspectFrom;
  }

  /**
   * The next offset that the caller should inspect. Undefined if the group needs no inspection, or while a
   * limit is reached.
   */
  get inspectFrom(): number | undefined {
    const { start, end } = this.#states;
    const { endOffset } = this.#inspection;
    if (endOffset === Infinity) return undefined;
    if (endOffset >= end) return this.#nextUnread;
    return endOffset < this.changeableTo ? Math.max(endOffset, start) : undefined;
  }

  /**
   * Whether the caller may inspect more records just to find the expired ones, without a fetch asking for
   * them. This may use a quarter of the limits on state batches and index memory.
   */
  get canInspectAhead(): boolean {
    return !this.#usesBatchPart(1 / 4) && !this.#usesIndexPart(1 / 4);
  }

  /**
   * Whether the stored state, the indexes or the record states have reached their size limit. No new records
   * are read while this is true.
   */
  get isFull(): boolean {
    const { maxIndexBytes, maxStateBytes } = this.#settings();
    return (
      this.isStateFull || this.#inspection.sizeBytes >= maxIndexBytes || this.stateBytes >= maxStateBytes
    );
  }

  get isStateFull(): boolean {
    return this.#usesBatchPart(1);
  }

  /**
   * Records from this offset on must not be inspected, delivered or expired. The offset is Infinity unless
   * the stored state is a third above its limit. Each of these changes can split a state batch, and would let
   * the stored state grow without bound.
   */
  get changeableTo(): number {
    return this.#usesBatchPart(4 / 3) ? this.#states.start + FRONT_RECORDS : Infinity;
  }

  /**
   * How many more records may be locked. Each locked record can become its own batch of the stored state when
   * it is acknowledged. Acknowledgements cannot be rejected for lack of space, so the space is reserved when
   * locking.
   */
  get lockableCount(): number {
    const { maxStoredBatches } = this.#settings();
    const { length } = this.#states;
    const batches = length < maxStoredBatches / 4 ? length : this.#inspection.countBatches();
    const freeBatches = Math.floor((4 * maxStoredBatches) / 3) - batches;
    return Math.max(FRONT_RECORDS, freeBatches) - this.#states.total(ACQUIRED);
  }

  get stateBytes(): number {
    return this.#states.sizeBytes + this.#locks.sizeBytes + this.#dead.sizeBytes;
  }

  /**
   * Returns POLICY_VIOLATION if the stored state is full, because a cancellation can split a state batch and
   * enlarge it.
   */
  checkCancellation(): Failure | undefined {
    if (!this.isStateFull) return undefined;
    return failure(
      'POLICY_VIOLATION',
      `the group stores ${this.#settings().maxStoredBatches} ranges of records for this partition, which is the limit: let its workers finish some first`,
    );
  }

  /**
   * Returns OFFSET_NOT_AVAILABLE if the record appears available but may be finished, because this leader has
   * not read its priority yet. See `SharePartition.needsPriorities`.
   */
  checkKnown(offset: number): Failure | undefined {
    if (offset < this.#states.start || !this.#inspection.mergedBatches.includes(offset)) return undefined;
    return failure('OFFSET_NOT_AVAILABLE', `the leader has not loaded the state of record ${offset} yet`);
  }

  /**
   * Checks whether these records can be made available again. Returns POLICY_VIOLATION if the state would
   * become too large. Returns the retriable OFFSET_NOT_AVAILABLE if a record's dead letter is still being
   * written, or its state is not known yet.
   */
  checkRedelivery(offsets: readonly number[]): Failure | undefined {
    const states = this.#states;
    const inspection = this.#inspection;
    for (const offset of offsets) {
      if (offset < states.start || offset >= states.end) continue;
      if (states.stateAt(offset) === DEAD) {
        return failure('OFFSET_NOT_AVAILABLE', `the dead letter of record ${offset} is not stored yet`);
      }
      const unknown = this.checkKnown(offset);
      if (unknown !== undefined) return unknown;
    }
    const finished = this.finishedOf(offsets);
    return checkRedeliverySize(finished, inspection.countBatches(), this.stateBytes, this.#settings());
  }

  /** Returns the given offsets whose records are finished, in ascending order and without duplicates. */
  finishedOf(offsets: readonly number[]): readonly number[] {
    const { start, end } = this.#states;
    return [...new Set(offsets)]
      .sort((one, other) => one - other)
      .filter((at) => at < start || (at < end && isFinished(this.#states.runAt(at, at).state)));
  }

  /** Moves the start to the first unfinished record. */
  advance(): void {
    const states = this.#states;
    const inspection = this.#inspection;
    states.advance();
    inspection.advance();
    if (states.total(ARCHIVED) === 0) return;
    const { maxIndexBytes, maxStateBytes } = this.#settings();
    const isSmall = 16 * inspection.sizeBytes < maxIndexBytes && 16 * states.sizeBytes < maxStateBytes;
    // Only operators care whether a finished record was archived or acknowledged. Once the state grows, drop
    // that distinction, so that the finished records after an unfinished one collapse into one batch.
    if (isSmall && !this.#usesBatchPart(1 / 4)) return;
    states.mergeFinished((run) => {
      inspection.changed(run, ACKNOWLEDGED);
      this.#changed.add(run);
    });
  }

  /** Whether a member holds a record before this offset whose start it has not reported. */
  hasUnstartedBefore(endOffset: number): boolean {
    let isFound = false;
    this.#states.eachRun(0, endOffset - 1, ({ state, flags }) => {
      isFound ||= state === ACQUIRED && (flags & UNSTARTED_FLAG) !== 0;
    });
    return isFound;
  }

  get #nextUnread(): number | undefined {
    // An empty window has nothing to free, so it reads on however low the limits are.
    if (this.#states.length === 0) return this.#states.end;
    const inspection = this.#inspection;
    // With priorities, stop reading ahead at half of the batch limit while there are records to deliver.
    // Reading on would fill the stored state, and a full state disables priorities.
    const keepsPriorities =
      inspection.hasPriorities && this.#states.total(AVAILABLE) > 0 && this.#usesBatchPart(1 / 2);
    return keepsPriorities || this.isFull || this.#usesIndexPart(1) ? undefined : this.#states.end;
  }

  /** Whether the indexes use at least the fraction `part` of the memory allowed for reading ahead. */
  #usesIndexPart(part: number): boolean {
    const isFarAhead = this.#states.total(AVAILABLE) >= LOOK_AHEAD.records;
    return (
      this.#inspection.sizeBytes >= part * (isFarAhead ? LOOK_AHEAD.part : 1) * this.#settings().maxIndexBytes
    );
  }

  /**
   * Whether the stored state has reached the fraction `part` of `maxStoredBatches`. There cannot be more
   * batches than records, so a short window skips the cost of counting.
   */
  #usesBatchPart(part: number): boolean {
    const limit = part * this.#settings().maxStoredBatches;
    return this.#states.length >= limit && this.#inspection.countBatches() >= limit;
  }
}
