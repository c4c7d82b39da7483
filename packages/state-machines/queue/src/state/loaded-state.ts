// Changes of a stored state that take effect when it is loaded.

import { allStateBatches, type PagedState } from './paged-state.ts';
import { mergeBatches, type ShareStateChange, type StateBatch } from './share-state.ts';

/** Returns what has to be stored before the state is used, if anything. Records from `keptEndOffset` on are newer than the state. */
export function stateChangeOnLoad(
  state: PagedState,
  highWatermark: number,
  keptEndOffset: number,
): ShareStateChange | undefined {
  return state.startOffset === -1 ? startingAt(highWatermark) : lostRecords(state, keptEndOffset);
}

/** For a group whose start is not decided, as with `share.auto.offset.reset=latest`. Stored, so that the next leader starts there, too. */
const startingAt = (startOffset: number): ShareStateChange => ({
  startOffset,
  completeCount: 0,
  batches: [],
});

/**
 * After an unclean leader election, the log can lack records that the group has received. New records get their offsets, so the old
 * states must go.
 */
function lostRecords(stored: PagedState, keptEndOffset: number): ShareStateChange | undefined {
  const { startOffset } = stored;
  const batches = [...allStateBatches(stored, Math.max(startOffset, keptEndOffset))];
  const firstOffset = Math.min(startOffset, keptEndOffset);
  const lost = batches.filter(({ state, deliveryCount, acknowledgedPriority, marks, hold }) => {
    return (
      state !== 'available' || deliveryCount > 0 || (acknowledgedPriority ?? marks ?? hold) !== undefined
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

/** Makes finished records available again. `offsets` are in ascending order. Those before the start offset move it back. */
export function redeliveryStateChange(
  { startOffset, completeCount, batches }: ShareStateChange,
  offsets: readonly number[],
): ShareStateChange {
  const firstOffset = Math.min(startOffset, offsets[0] ?? startOffset);
  const reopened: StateBatch[] = [];
  let next = firstOffset;
  for (const offset of [...offsets, Infinity]) {
    // The others before the old start offset stay finished.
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
