// Finishes records without a delivery: cancelled ones, those that a seek passes over, and offsets without a
// record.

import type { Failure } from '@tidemark/core';
import type { OffsetRange } from './acquisition.ts';
import type { BacklogIndex } from './backlog/backlog-index.ts';
import type { CancelledLocks } from './cancelled-locks.ts';
import type { ChangedRecords } from './changed-records.ts';
import type { JobOutcomes } from './events/job-outcomes.ts';
import { jobState, type JobStates } from './job-states.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  AVAILABLE,
  isTerminal,
  WAITING,
  type RecordStates,
  type StateRun,
} from './record-states.ts';
import type { RecordTransitions, RecordTransitionsOptions } from './record-transitions.ts';
import type { RecordWindow } from './record-window.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';
import { checkDeadLetterSkip, checkSkipDistance, type ShareSeek } from './share-seek.ts';
import { includesOffset } from './state/share-state.ts';

export interface SkippedRecordsOptions extends RecordTransitionsOptions {
  readonly transitions: RecordTransitions;
  readonly window: RecordWindow;
  /**
   * The cancelled ranges beyond the end of the window, in ascending order. They are kept separately, because
   * extending the window to reach them would bypass the limits on reading ahead.
   */
  readonly cancelled: OffsetRange[];
  readonly jobs: JobStates;
  readonly backlog: BacklogIndex;
}

export class SkippedRecords {
  readonly #states: RecordStates;
  readonly #transitions: RecordTransitions;
  readonly #window: RecordWindow;
  readonly #cancelled: OffsetRange[];
  readonly #cancelledLocks: CancelledLocks;
  readonly #changed: ChangedRecords;
  readonly #outcomes: JobOutcomes;
  readonly #jobs: JobStates;
  readonly #backlog: BacklogIndex;
  readonly #settings: () => SharePartitionSettings;

  constructor(parts: SkippedRecordsOptions) {
    this.#states = parts.states;
    this.#transitions = parts.transitions;
    this.#window = parts.window;
    this.#cancelled = parts.cancelled;
    this.#cancelledLocks = parts.cancelledLocks;
    this.#changed = parts.changed;
    this.#outcomes = parts.outcomes;
    this.#jobs = parts.jobs;
    this.#backlog = parts.backlog;
    this.#settings = parts.settings;
  }

  /**
   * Finishes a range of records without delivering them. Locked records are finished when their locks end.
   * The stored state reflects a cancellation only once the record is read and finished, so a new leader must
   * repeat this call after loading.
   */
  cancel(firstOffset: number, lastOffset: number): void {
    const ranges = this.#cancelled;
    if (lastOffset < firstOffset || includesOffset(ranges, firstOffset)) return;
    const at = ranges.findLastIndex((range) => range.firstOffset < firstOffset) + 1;
    ranges.splice(at, 0, { firstOffset, lastOffset });
    this.#backlog.skipped(firstOffset, lastOffset);
    this.finishCancelled(this.#states.end);
    this.#window.advance();
  }

  /**
   * Finishes the records that a seek passes over. Pending dead letters are still written. POLICY_VIOLATION if
   * the state would grow too much.
   */
  skip(seek: ShareSeek): Failure | undefined {
    const { offset, skipFrom = 0, keepsLocked, keepsPostponed = false, deadLetter = false } = seek;
    const states = this.#states;
    const invalid = deadLetter
      ? (checkDeadLetterSkip(states, seek, this.#settings().hasDeadLetters) ??
        this.#window.checkKnown(skipFrom))
      : undefined;
    if (invalid !== undefined) return invalid;
    if (skipFrom > states.start) {
      const error = this.#window.checkCancellation() ?? checkSkipDistance(states, skipFrom);
      if (error !== undefined) return error;
      states.extendTo(skipFrom);
    }
    if (!keepsLocked) this.#transitions.endCancelled(skipFrom, offset - 1);
    this.#states.eachRun(skipFrom, offset - 1, (run) => {
      if (isTerminal(run.state) || (keepsLocked && run.state === ACQUIRED) || this.#transitions.isPinned(run))
        return;
      if (keepsPostponed && jobState(run) === 'postponed') return;
      if (deadLetter)
        this.#transitions.deadLetter(
          run,
          'rejected',
          this.#jobs.describe(run.first)?.lastError ?? 'an operator has skipped it',
        );
      else {
        if (this.#window.checkKnown(run.first) === undefined) this.#drained(run);
        this.#transitions.finish(run, ACKNOWLEDGED);
      }
    });
    this.#drained({ first: states.end, last: offset - 1, count: 0 });
    this.finishAbsent(states.end, offset - 1);
    this.finishCancelled(states.end);
    this.#window.advance();
    return undefined;
  }

  /** Whether the record will not be delivered again. */
  isFinished(offset: number): boolean {
    const { start, end } = this.#states;
    if (offset >= end) return includesOffset(this.#cancelled, offset);
    return offset < start || isTerminal(this.#states.stateAt(offset)) || this.#cancelledLocks.has(offset);
  }

  /**
   * Applies the pending cancellations that begin at or before `endOffset`. Call this before extending the
   * window to that offset, so that cancelled records are never delivered.
   */
  finishCancelled(endOffset: number): void {
    let count = 0;
    for (const { firstOffset, lastOffset } of this.#cancelled) {
      if (firstOffset > Math.max(endOffset, this.#states.end)) break;
      count += 1;
      this.#states.extendTo(lastOffset + 1);
      this.#states.eachRun(firstOffset, lastOffset, (run) => {
        if (run.state === ACQUIRED) this.#cancelledLocks.add(run);
        else if (!isTerminal(run.state)) this.#transitions.finish(run, ACKNOWLEDGED);
      });
    }
    if (count > 0) this.#cancelled.splice(0, count);
  }

  /**
   * Finishes a range of offsets that has nothing to deliver, for example because of compaction or a filter.
   */
  finishAbsent(first: number, last: number): void {
    this.#states.eachRun(first, last, (run) => {
      if (run.state === AVAILABLE || run.state === WAITING) this.#transitions.finish(run, ACKNOWLEDGED);
    });
    const states = this.#states;
    const { end } = states;
    if (last < end) return;
    this.#window.advance();
    if (states.start === end) states.skipTo(last + 1);
    else {
      states.appendAcknowledged(last + 1);
      this.#changed.add({ first: end, last });
    }
  }

  /**
   * Adds a `drained` outcome for the jobs in a range. Cancelled jobs are left out, because they already have
   * a final event.
   */
  #drained({ first, last, count }: Pick<StateRun, 'count' | 'first' | 'last'>): void {
    let from = first;
    for (const { firstOffset, lastOffset } of [
      ...this.#cancelled,
      { firstOffset: Infinity, lastOffset: Infinity },
    ]) {
      const to = Math.min(last, firstOffset - 1);
      if (from <= to)
        this.#outcomes.add({ first: from, last: to, count }, { type: 'cancelled', reason: 'drained' });
      from = Math.max(from, lastOffset + 1);
      if (from > last) return;
    }
  }
}
