// A read-only view of a share partition that presents its unfinished records as jobs, with the state names
// that users of a queue see.
//
// Offsets from `endOffset` on have not been read yet. They count as waiting if the log has a record there.

import { OffsetSet, type OffsetInterval } from '@tidemark/core';
import { AcquisitionLocks } from './acquisition-locks.ts';
import type { OffsetRange } from './acquisition.ts';
import { BlockedResults } from './blocked-results.ts';
import { LastErrors } from './last-errors.ts';
import {
  ACQUIRED,
  AVAILABLE,
  BLOCKED,
  DEAD,
  isFinished,
  POSTPONED_FLAG,
  RecordStates,
  WAITING,
  type StateRun,
} from './record-states.ts';
import { includesOffset } from './state/share-state.ts';

/**
 * The state of an unfinished job. `postponed` means that a worker released the job with a delay that has not
 * ended. `dead` covers only jobs whose dead letter is not stored yet.
 */
export type JobState = 'waiting' | 'active' | 'postponed' | 'retrying' | 'dead';

export interface JobDescription {
  readonly state: JobState;
  readonly deliveryCount: number;
  /** The member that has locked the record, or that had it last. */
  readonly member?: string | undefined;
  /** When the delay of a retrying or postponed job ends, in monotonic ms. */
  readonly retryAtMs?: number | undefined;
  readonly lastError?: string | undefined;
  /**
   * Set if the job has succeeded but its result cannot be stored yet. The value is the error that prevents
   * storing it.
   */
  readonly blockedBy?: string | undefined;
}

const UNREAD: JobDescription = { state: 'waiting', deliveryCount: 0 };

export class JobStates {
  readonly blocked = new BlockedResults();
  readonly #states: RecordStates;
  readonly #locks: AcquisitionLocks;
  readonly #errors: LastErrors;
  readonly #cancelled: readonly OffsetRange[];

  /** @param cancelled The cancelled ranges that the group has not read yet, in ascending order. */
  constructor(
    states: RecordStates,
    locks: AcquisitionLocks,
    errors: LastErrors,
    cancelled: readonly OffsetRange[],
  ) {
    this.#cancelled = cancelled;
    this.#states = states;
    this.#locks = locks;
    this.#errors = errors;
  }

  /**
   * Creates the view for a partition that the group has never read. All jobs that are not cancelled are
   * waiting.
   */
  static unread(startOffset: number, cancelled: readonly OffsetRange[] = []): JobStates {
    const states = new RecordStates(startOffset);
    return new JobStates(states, new AcquisitionLocks(), new LastErrors(states), cancelled);
  }

  /**
   * The number of cancelled records from `endOffset` on. These unread records must not be counted as waiting.
   */
  get cancelledCount(): number {
    const { endOffset } = this;
    return this.#cancelled.reduce(
      (sum, { firstOffset, lastOffset }) =>
        sum + Math.max(0, lastOffset + 1 - Math.max(firstOffset, endOffset)),
      0,
    );
  }

  get endOffset(): number {
    return this.#states.end;
  }

  /**
   * Counts the jobs before `endOffset` by state. The cost grows with the number of delivered but unfinished
   * records.
   */
  count(): Readonly<Record<JobState, number>> {
    const states = this.#states;
    let [due, postponed] = [0, 0];
    for (const run of states.runsFrom(states.start, true)) {
      const [state, size] = [jobState(run), run.last + 1 - run.first];
      if (state === 'postponed') postponed += size;
      else if (state === 'retrying' && run.state !== WAITING) due += size;
    }
    return {
      waiting: states.total(AVAILABLE) + states.total(BLOCKED) - due,
      active: states.total(ACQUIRED),
      postponed,
      retrying: states.total(WAITING) - postponed + due,
      dead: states.total(DEAD),
    };
  }

  /**
   * Returns the first offset at or after `from` whose job is in `state`, or Infinity if there is none. An
   * undefined `state` matches every unfinished job.
   */
  next(state: JobState | undefined, from: number): number {
    const includesUnread = state === undefined || state === 'waiting';
    for (const run of this.#states.runsFrom(from, !includesUnread)) {
      const found = jobState(run);
      if (found !== undefined && found === (state ?? found)) return run.first;
    }
    return includesUnread ? Math.max(from, this.endOffset) : Infinity;
  }

  /** The offsets whose records the group may still read, to deliver them or to write their dead letters. */
  unfinished(): OffsetSet {
    const ranges: OffsetInterval[] = [[this.endOffset, Infinity]];
    for (const run of this.#states.runsFrom(this.#states.start, false))
      if (!isFinished(run.state)) ranges.push([run.first, run.last + 1]);
    return OffsetSet.fromRanges(ranges);
  }

  /** Describes the job at `offset`, or returns undefined if the job is finished. */
  describe(offset: number): JobDescription | undefined {
    if (offset < this.#states.start) return undefined;
    if (offset >= this.endOffset) return includesOffset(this.#cancelled, offset) ? undefined : UNREAD;
    const run = this.#states.runAt(offset, offset);
    const state = jobState(run);
    if (state === undefined) return undefined;
    const error = this.#errors.get(offset);
    return {
      state,
      deliveryCount: run.count,
      member: run.state === ACQUIRED ? this.#locks.get(run.lockOrDelay).member : error?.member,
      retryAtMs: run.state === WAITING ? this.#locks.get(run.lockOrDelay).deadlineMs : undefined,
      lastError: error?.message,
      blockedBy: this.blocked.reason(offset),
    };
  }
}

export function jobState({ state, count, flags }: StateRun): JobState | undefined {
  if (isFinished(state)) return undefined;
  if (state === ACQUIRED) return 'active';
  if (state === DEAD) return 'dead';
  if (count > 0 && (flags & POSTPONED_FLAG) === 0) return 'retrying';
  return state === WAITING ? 'postponed' : 'waiting';
}
