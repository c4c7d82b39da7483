// Keeps the stored state of a group with priorities small.
//
// Members finish urgent records all over the backlog, and each of these records would need its own state
// batch. Instead, a range is stored as one merged batch that says "records from priority N up are
// acknowledged, and the rest were never delivered". The next leader reads the priorities from the log to tell
// the two kinds apart.

import { DEFAULT_PRIORITY, type PrioritizedRecords } from './prioritized-records.ts';
import { ACKNOWLEDGED, AVAILABLE, BLOCKED, type RecordStates, type StateRun } from './record-states.ts';
import type { StateBatch } from './state/share-state.ts';

export interface MergedRun extends StateRun {
  /**
   * If set, records of the run with at least this priority are acknowledged, and the rest were never
   * delivered.
   */
  readonly acknowledgedPriority?: number | undefined;
}

/**
 * Describes the records from `first` to `last` in few runs, by merging ranges in which a priority threshold
 * separates acknowledged from undelivered records. `levelAt` returns a record's priority, or undefined for an
 * offset without a record, which fits into any run.
 */
export function mergeRuns(
  states: RecordStates,
  first: number,
  last: number,
  levelAt: (offset: number) => number | undefined,
): readonly MergedRun[] {
  const runs: MergedRun[] = [];
  let from = first;
  let highestOpen = -1;
  let lowestAcknowledged = Infinity;
  const endBefore = (offset: number): void => {
    if (offset > from) {
      const state = highestOpen < 0 ? ACKNOWLEDGED : AVAILABLE;
      const isMixed = highestOpen >= 0 && lowestAcknowledged < Infinity;
      const acknowledgedPriority = isMixed ? highestOpen + 1 : undefined;
      runs.push({
        first: from,
        last: offset - 1,
        state,
        count: 0,
        lockOrDelay: 0,
        flags: 0,
        acknowledgedPriority,
      });
    }
    from = offset;
    highestOpen = -1;
    lowestAcknowledged = Infinity;
  };
  for (let at = first; at <= last;) {
    const run = states.runAt(at, last);
    at = run.last + 1;
    const isOpen = (run.state === AVAILABLE || run.state === BLOCKED) && run.count === 0 && run.flags === 0;
    if (!isOpen && run.state !== ACKNOWLEDGED) {
      endBefore(run.first);
      runs.push(run);
      from = at;
      continue;
    }
    for (let offset = run.first; offset <= run.last; offset++) {
      const level = levelAt(offset);
      if (level === undefined) continue;
      if (isOpen ? level >= lowestAcknowledged : level <= highestOpen) endBefore(offset);
      if (isOpen) highestOpen = Math.max(highestOpen, level);
      else lowestAcknowledged = Math.min(lowestAcknowledged, level);
    }
  }
  endBefore(last + 1);
  return runs;
}

/**
 * The merged batches of the loaded state whose priorities this leader has not read yet. Until `resolve` gets
 * the priorities, all records of these batches appear available, even the acknowledged ones.
 */
export class MergedStateBatches {
  readonly #states: RecordStates;
  /** The unresolved batches, in offset order. */
  readonly #batches: StateBatch[] = [];

  constructor(states: RecordStates) {
    this.#states = states;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /**
   * Whether the record is in an unresolved batch, so that it is still unknown whether the record is finished.
   */
  includes(offset: number): boolean {
    return this.#batches.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
  }

  /** Adds a batch that has an `acknowledgedPriority`. Batches must be added in offset order. */
  add(batch: StateBatch): void {
    this.#batches.push(batch);
  }

  /**
   * Takes the priorities of the records before `endOffset`, and acknowledges each record that reaches the
   * `acknowledgedPriority` of its batch.
   */
  resolve(endOffset: number, { offsets, levels }: PrioritizedRecords): void {
    const states = this.#states;
    let listed = 0;
    for (
      let batch = this.#batches[0];
      batch !== undefined && batch.firstOffset < endOffset;
      batch = this.#batches[0]
    ) {
      const end = Math.min(batch.lastOffset + 1, endOffset);
      for (let at = Math.max(batch.firstOffset, states.start); at < end; at++) {
        while (listed < offsets.length && offsets[listed]! < at) listed++;
        const level = offsets[listed] === at ? levels[listed]! : DEFAULT_PRIORITY;
        if (level < batch.acknowledgedPriority!) continue;
        const run = states.runAt(at, at);
        if (run.state === AVAILABLE) states.change(run, ACKNOWLEDGED, 0);
      }
      if (end > batch.lastOffset) this.#batches.shift();
      else this.#batches[0] = { ...batch, firstOffset: end };
    }
  }
}
