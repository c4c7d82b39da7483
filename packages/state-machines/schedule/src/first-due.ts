// Finds the records that are due first among those of many partitions, without visiting the others.

import { SlotHeap } from './slot-heap.ts';
import type { WaitingRecord, WaitingRecords } from './waiting-records.ts';

export type WaitingView = Pick<WaitingRecords, 'heldCount' | 'inDueOrder' | 'size'>;

/**
 * Returns the `maxCount` records that are due first, each with its source. Records with the same due time are
 * ordered by their source's position in `sources`, and then by offset.
 */
export function firstDue<Source extends { readonly waiting: WaitingView }>(
  sources: readonly Source[],
  maxCount: number,
): readonly (readonly [Source, WaitingRecord])[] {
  const cursors = sources.flatMap((source) => {
    const rest = source.waiting.inDueOrder();
    const next = rest.next().value;
    return next === undefined ? [] : [{ source, next, rest }];
  });
  const heap = new SlotHeap(
    (left, right) => (cursors[left]!.next.dueMs - cursors[right]!.next.dueMs || left - right) < 0,
  );
  for (const at of cursors.keys()) heap.push(at);
  const found: [Source, WaitingRecord][] = [];
  for (let at = heap.pop(); at !== undefined && found.length < maxCount; at = heap.pop()) {
    const cursor = cursors[at]!;
    found.push([cursor.source, cursor.next]);
    const next = cursor.rest.next().value;
    if (next === undefined) continue;
    cursor.next = next;
    heap.push(at);
  }
  return found;
}
