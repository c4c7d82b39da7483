// Keeps the stored state of a group with priorities small. Its members finish urgent records all over the backlog, and each of them would be a
// batch of the state. So neighbors are stored as one batch if a priority separates the acknowledged ones from records that were never delivered.
// The next leader finds out which ones these are when it inspects the records.

import { DEFAULT_PRIORITY, type PrioritizedRecords } from './prioritized-records.ts';
import { ACKNOWLEDGED, AVAILABLE, BLOCKED, type RecordStates, type StateRun } from './record-states.ts';
import type { StateBatch } from './state/share-state.ts';

export interface MergedRun extends StateRun {
  /** See `StateBatch`. */
  readonly acknowledgedPriority?: number | undefined;
}

/** The records from `first` to `last`, in few runs. `levelOf` returns undefined for offsets without a record, which fit into any run. */
export function mergeRuns(
  states: RecordStates,
  first: number,
  last: number,
  levelOf: (offset: number) => number | undefined,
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
      runs.push({ first: from, last: offset - 1, state, count: 0, hold: 0, marks: 0, acknowledgedPriority });
    }
    from = offset;
    highestOpen = -1;
    lowestAcknowledged = Infinity;
  };
  for (let at = first; at <= last;) {
    const run = states.runAt(at, last);
    at = run.last + 1;
    const isOpen = (run.state === AVAILABLE || run.state === BLOCKED) && run.count === 0 && run.marks === 0;
    if (!isOpen && run.state !== ACKNOWLEDGED) {
      endBefore(run.first);
      runs.push(run);
      from = at;
      continue;
    }
    for (let offset = run.first; offset <= run.last; offset++) {
      const level = levelOf(offset);
      if (level === undefined) continue;
      if (isOpen ? level >= lowestAcknowledged : level <= highestOpen) endBefore(offset);
      if (isOpen) highestOpen = Math.max(highestOpen, level);
      else lowestAcknowledged = Math.min(lowestAcknowledged, level);
    }
  }
  endBefore(last + 1);
  return runs;
}

/** Joined batches of the state that was loaded, as far as their records have not been inspected. Until then, they all look available. */
export class MergedStateBatches {
  readonly #states: RecordStates;
  /** In offset order. */
  readonly #batches: StateBatch[] = [];

  constructor(states: RecordStates) {
    this.#states = states;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /** Whether only the priority of this record shows if it is finished. */
  includes(offset: number): boolean {
    return this.#batches.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
  }

  /** Adds a batch with `acknowledgedPriority`, after all earlier ones. */
  add(batch: StateBatch): void {
    this.#batches.push(batch);
  }

  /** Finishes the acknowledged records among those before `endOffset`, which have just been inspected. */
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
