// The window of a share partition runs from its first unfinished record to the last one that was read. Its limits keep the memory and the stored
// state small, and decide how far the caller may read.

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
  UNSTARTED_MARK,
} from './record-states.ts';
import type { RecordTransitionsOptions } from './record-transitions.ts';
import { checkRedeliverySize } from './redelivery-size.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';

/** The number of records at the start of the window that can change however large the stored state is, so that the window always moves on. */
const FRONT_RECORDS = 1_024;

/** While this many records are available, further ones are inspected only within a part of `maxIndexBytes`. The rest is for records that wait. */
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
    // The order of the offsets closes the gaps that urgent records have left.
    const { firstAvailable = Infinity } = this.isStateFull ? states : this.#inspection;
    if (firstAvailable < endOffset) return firstAvailable < this.changeableTo ? firstAvailable : undefined;
    return endOffset === Infinity ? this.#nextUnread : this.inspectFrom;
  }

  /** The first record to inspect. Undefined if the group does not need that, or while a limit is reached. */
  get inspectFrom(): number | undefined {
    const { start, end } = this.#states;
    const { endOffset } = this.#inspection;
    if (endOffset === Infinity) return undefined;
    if (endOffset >= end) return this.#nextUnread;
    return endOffset < this.changeableTo ? Math.max(endOffset, start) : undefined;
  }

  /** Whether to inspect records only so that they expire in time. That may use a quarter of each limit. */
  get canInspectAhead(): boolean {
    return !this.#usesBatchPart(1 / 4) && !this.#usesIndexPart(1 / 4);
  }

  /** True at a limit on unfinished records. No further records are read then. */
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
   * Records from this offset on are not inspected, delivered or archived as expired. Each of these changes can divide a batch of the stored state,
   * and a state that does not fit into a record would stop the partition for ever.
   */
  get changeableTo(): number {
    return this.#usesBatchPart(4 / 3) ? this.#states.start + FRONT_RECORDS : Infinity;
  }

  /** Acknowledgements cannot be rejected for their size, and can make a batch of the stored state out of each locked record. */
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

  /** POLICY_VIOLATION if `cancel` must not divide the stored state any further. */
  checkCancellation(): Failure | undefined {
    if (!this.isStateFull) return undefined;
    return failure(
      'POLICY_VIOLATION',
      `the group stores ${this.#settings().maxStoredBatches} ranges of records for this partition, which is the limit: let its workers finish some first`,
    );
  }

  /** OFFSET_NOT_AVAILABLE if the record looks available, but may be finished. See `SharePartition.needsPriorities`. */
  checkKnown(offset: number): Failure | undefined {
    if (offset < this.#states.start || !this.#inspection.joined.includes(offset)) return undefined;
    return failure('OFFSET_NOT_AVAILABLE', `the leader has not loaded the state of record ${offset} yet`);
  }

  /**
   * Whether the caller may store these records as available again. POLICY_VIOLATION if the stored state would become too large. The retriable
   * OFFSET_NOT_AVAILABLE if a record is neither finished nor certain to be delivered.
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
    // How records were finished is only of interest to operators. It must not fill the state behind an unfinished record.
    if (isSmall && !this.#usesBatchPart(1 / 4)) return;
    states.mergeFinished((run) => {
      inspection.changed(run, ACKNOWLEDGED);
      this.#changed.add(run);
    });
  }

  /** Whether a member holds a record before this offset whose start it has not reported. */
  hasUnstartedBefore(endOffset: number): boolean {
    let isFound = false;
    this.#states.eachRun(0, endOffset - 1, ({ state, marks }) => {
      isFound ||= state === ACQUIRED && (marks & UNSTARTED_MARK) !== 0;
    });
    return isFound;
  }

  get #nextUnread(): number | undefined {
    const inspection = this.#inspection;
    // Otherwise, reading ahead would fill the state, and so switch priorities off.
    const keepsPriorities =
      inspection.hasPriorities && this.#states.total(AVAILABLE) > 0 && this.#usesBatchPart(1 / 2);
    return keepsPriorities || this.isFull || this.#usesIndexPart(1) ? undefined : this.#states.end;
  }

  /** Whether the indexes take this part of the memory that they may use for looking ahead. */
  #usesIndexPart(part: number): boolean {
    const isFarAhead = this.#states.total(AVAILABLE) >= LOOK_AHEAD.records;
    return (
      this.#inspection.sizeBytes >= part * (isFarAhead ? LOOK_AHEAD.part : 1) * this.#settings().maxIndexBytes
    );
  }

  /** Whether the stored state has this part of `maxStoredBatches`. A batch has at least one record, so those of a short window are not counted. */
  #usesBatchPart(part: number): boolean {
    const limit = part * this.#settings().maxStoredBatches;
    return this.#states.length >= limit && this.#inspection.countBatches() >= limit;
  }
}
