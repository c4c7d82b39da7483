// Changes of a stored state that take effect when it is loaded.

import { allStateBatches, type PagedState } from './paged-state.ts';
import { mergeBatches, type ShareStateChange, type StateBatch } from './share-state.ts';

/**
 * Returns the correction that a new leader must persist before it uses a loaded state, or undefined if none
 * is needed. Records from `keptEndOffset` on were written after the state, so whatever the state says about
 * these offsets is reset.
 */
export function stateChangeOnLoad(
  state: PagedState,
  highWatermark: number,
  keptEndOffset: number,
): ShareStateChange | undefined {
  return state.startOffset === -1 ? startingAt(highWatermark) : lostRecords(state, keptEndOffset);
}

/**
 * Sets the start offset of a group that has none yet, as with `share.auto.offset.reset=latest`. The offset is
 * persisted so that the next leader starts at the same place.
 */
const startingAt = (startOffset: number): ShareStateChange => ({
  startOffset,
  completeCount: 0,
  batches: [],
});

/**
 * Resets the state of the offsets from `keptEndOffset` on. An unclean leader election can remove records that
 * the group has received. New records then reuse those offsets, and must not inherit the old states.
 */
function lostRecords(stored: PagedState, keptEndOffset: number): ShareStateChange | undefined {
  const { startOffset } = stored;
  const batches = [...allStateBatches(stored, Math.max(startOffset, keptEndOffset))];
  const firstOffset = Math.min(startOffset, keptEndOffset);
  const lost = batches.filter(({ state, deliveryCount, acknowledgedPriority, flags, lockOrDelay }) => {
    return (
      state !== 'available' ||
      deliveryCount > 0 ||
      (acknowledgedPriority ?? flags ?? lockOrDelay) !== undefined
    );
  });
  if (lost.length === 0 && startOffset <= keptEndOffset) return undefined;
  const lastOffset = Math.max(startOffset - 1, lost.at(-1)?.lastOffset ?? 0);
  const fresh = { firstOffset: keptEndOffset, lastOffset, state: 'available', deliveryCount: 0 } as const;
  return { startOffset: firstOffset, completeCount: 0, batches: [fresh] };
}

export function applyStateChange(state: PagedState, change: ShareStateChange | undefined): PagedState {
  if (change === undefined) return state;
  const { startOffset } = change;
  return {
    startOffset,
    batches: mergeBatches(state.batches, change.batches, startOffset),
    pages: state.pages,
  };
}

/**
 * Extends a state change so that the finished records at `offsets` (ascending) become available again. The
 * start offset moves back if one of them lies before it.
 */
export function redeliveryStateChange(
  { startOffset, completeCount, batches }: ShareStateChange,
  offsets: readonly number[],
): ShareStateChange {
  const firstOffset = Math.min(startOffset, offsets[0] ?? startOffset);
  const reopened: StateBatch[] = [];
  let next = firstOffset;
  for (const offset of [...offsets, Infinity]) {
    // The start offset moves back over records that are not redelivered, so store these explicitly as
    // acknowledged.
    const finishedTo = Math.min(offset, startOffset) - 1;
    if (next <= finishedTo) {
      reopened.push({ firstOffset: next, lastOffset: finishedTo, state: 'acknowledged', deliveryCount: 0 });
    }
    if (offset === Infinity) break;
    reopened.push({ firstOffset: offset, lastOffset: offset, state: 'available', deliveryCount: 0 });
    next = offset + 1;
  }
  return {
    startOffset: firstOffset,
    formerStartOffset: startOffset,
    completeCount: completeCount + startOffset - firstOffset - offsets.length,
    batches: mergeBatches(batches, reopened, firstOffset),
  };
}
