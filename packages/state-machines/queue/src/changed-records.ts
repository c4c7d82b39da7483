// Collects the offsets whose state has changed since the last write, and converts them to the stored format.

import type { ShardTime } from '@tidemark/core';
import type { AcquisitionLocks } from './acquisition-locks.ts';
import { deadLetterReasonFromCode } from './dead-letters.ts';
import type { MergedRun } from './merged-runs.ts';
import type { RecordInspection } from './record-inspection.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  AVAILABLE,
  BLOCKED,
  DEAD,
  WAITING,
  type RecordStates,
  type StateRun,
} from './record-states.ts';
import { appendStateBatch, type ShareStateChange, type StateBatch } from './state/share-state.ts';

/**
 * Stored deadlines are rounded up to a multiple of this time, so that consecutive records that are delivered
 * or fail together fit into one state batch.
 */
const STEP_MS = 10;
const stepped = (ms: number): number => Math.ceil(ms / STEP_MS) * STEP_MS;

/**
 * Clients choose their member IDs, so stored IDs are truncated to this length. A member with a longer ID
 * cannot acknowledge its records after a leader change.
 */
const MAX_MEMBER_LENGTH = 64;

export class ChangedRecords {
  readonly #states: RecordStates;
  readonly #locks: AcquisitionLocks;
  readonly #inspection: Pick<RecordInspection, 'storedRuns'>;
  /** The changed offset ranges, in the order in which they changed. Ranges may overlap. */
  #ranges: { first: number; last: number }[] = [];
  #storedStart: number;

  constructor(
    states: RecordStates,
    locks: AcquisitionLocks,
    inspection: Pick<RecordInspection, 'storedRuns'>,
  ) {
    this.#states = states;
    this.#locks = locks;
    this.#inspection = inspection;
    this.#storedStart = states.start;
  }

  add({ first, last }: Pick<StateRun, 'first' | 'last'>): void {
    const previous = this.#ranges.at(-1);
    if (previous?.last === first - 1) previous.last = last;
    else this.#ranges.push({ first, last });
  }

  /** Returns the changes since the last call, or undefined if there are none. */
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
          appendStateBatch(batches, this.#stored(run, time));
          at = run.last + 1;
        }
      }
    }
    const completeCount = this.#states.total(ACKNOWLEDGED) + this.#states.total(ARCHIVED);
    return { startOffset: start, completeCount, batches };
  }

  #stored(
    {
      first: firstOffset,
      last: lastOffset,
      state,
      count: deliveryCount,
      lockOrDelay,
      acknowledgedPriority,
      flags,
    }: MergedRun,
    { nowMs, timestampMs }: ShardTime,
  ): StateBatch {
    const batch: { -readonly [Field in keyof StateBatch]: StateBatch[Field] } = {
      firstOffset,
      lastOffset,
      deliveryCount,
      state: 'available',
    };
    switch (state) {
      case AVAILABLE:
      case BLOCKED:
        if (acknowledgedPriority !== undefined) batch.acknowledgedPriority = acknowledgedPriority;
        break;
      case ACQUIRED:
      case WAITING: {
        const { deadlineMs, member } = this.#locks.get(lockOrDelay);
        const waitMs = Math.max(0, deadlineMs - nowMs);
        batch.lockOrDelay = {
          timestampMs: stepped(timestampMs + waitMs),
          waitMs: stepped(waitMs),
          member: member?.slice(0, MAX_MEMBER_LENGTH),
        };
        break;
      }
      case ACKNOWLEDGED:
        batch.state = 'acknowledged';
        break;
      case ARCHIVED:
        batch.state = 'archived';
        break;
      case DEAD:
        batch.state = 'archived';
        batch.deadLetterReason = deadLetterReasonFromCode(lockOrDelay);
    }
    if (flags !== 0) batch.flags = flags;
    return batch;
  }
}
