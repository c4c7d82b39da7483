// Collects what has changed since the state was stored last.

import type { ShardTime } from '@tidemark/core';
import type { Holds } from './holds.ts';
import type { Inspection } from './inspection.ts';
import type { JoinedRun } from './joined-runs.ts';
import { causeOf } from './dead-letters.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  AVAILABLE,
  BLOCKED,
  DEAD,
  WAITING,
  type RecordStates,
  type Run,
} from './record-states.ts';
import { append, type ShareStateChange, type StateBatch } from './state/share-state.ts';

/** Deadlines are stored in steps of this size, in ms, so that neighbors that are delivered or fail together are one batch. */
const STEP_MS = 10;
const stepped = (ms: number): number => Math.ceil(ms / STEP_MS) * STEP_MS;

/** Clients choose their IDs. A member with a longer one cannot acknowledge its records at the next leader. */
const MAX_MEMBER_LENGTH = 64;

export class ChangedRecords {
  readonly #states: RecordStates;
  readonly #holds: Holds;
  readonly #inspection: Pick<Inspection, 'storedRuns'>;
  /** In the order of the changes. May overlap. */
  #ranges: { first: number; last: number }[] = [];
  #storedStart: number;

  constructor(states: RecordStates, holds: Holds, inspection: Pick<Inspection, 'storedRuns'>) {
    this.#states = states;
    this.#holds = holds;
    this.#inspection = inspection;
    this.#storedStart = states.start;
  }

  add({ first, last }: Pick<Run, 'first' | 'last'>): void {
    const previous = this.#ranges.at(-1);
    if (previous?.last === first - 1) previous.last = last;
    else this.#ranges.push({ first, last });
  }

  /** Returns undefined if nothing has changed. */
  take(time: ShardTime): ShareStateChange | undefined {
    const { start, end } = this.#states;
    if (this.#ranges.length === 0 && start === this.#storedStart) return undefined;
    const ranges = this.#ranges.sort((one, other) => one.first - other.first);
    this.#ranges = [];
    this.#storedStart = start;
    const batches: StateBatch[] = [];
    let at = start;
    for (const { first, last } of ranges) {
      at = Math.max(at, first);
      while (at <= last && at < end) {
        for (const run of this.#inspection.storedRuns(at, last)) {
          const batch = this.#stored(run, time);
          append(batches, run.marks === 0 ? batch : { ...batch, marks: run.marks });
          at = run.last + 1;
        }
      }
    }
    const completeCount = this.#states.total(ACKNOWLEDGED) + this.#states.total(ARCHIVED);
    return { startOffset: start, completeCount, batches };
  }

  #stored(
    { first, last, state, count, hold, acknowledgedPriority }: JoinedRun,
    { nowMs, timestampMs }: ShardTime,
  ): StateBatch {
    const range = { firstOffset: first, lastOffset: last, deliveryCount: count };
    switch (state) {
      case AVAILABLE:
      case BLOCKED:
        return { ...range, state: 'available', ...(acknowledgedPriority && { acknowledgedPriority }) };
      case ACQUIRED:
      case WAITING: {
        const { deadlineMs, member } = this.#holds.get(hold);
        const waitMs = Math.max(0, deadlineMs - nowMs);
        const stored = {
          timestampMs: stepped(timestampMs + waitMs),
          waitMs: stepped(waitMs),
          member: member?.slice(0, MAX_MEMBER_LENGTH),
        };
        return { ...range, state: 'available', hold: stored };
      }
      case ACKNOWLEDGED:
        return { ...range, state: 'acknowledged' };
      case ARCHIVED:
        return { ...range, state: 'archived' };
      case DEAD:
        return { ...range, state: 'archived', death: causeOf(hold) };
    }
  }
}
