// Finds the records of a produce request for which a backlog has no space.

import { reachesLimit, type BacklogSize } from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import { recordIndexes, type PartitionBatches } from '@tidemark/replica';
import { isSelected, type JobSelection } from '../scan/job-selection.ts';
import { checkedBatchCursor } from '../scan/scanned-records.ts';
import { backlogBytes } from './backlog-indexer.ts';

interface CountingOptions {
  readonly codecs: Codecs;
  /** The indexes of the records that will not be appended. */
  readonly dropped: readonly number[] | undefined;
  readonly selection: JobSelection;
}

/**
 * Returns true if the batch headers alone prove that the request fits, so that most requests need not be
 * decoded. False is inconclusive.
 */
export function certainlyFits({ bytes, batches }: PartitionBatches, allowance: BacklogSize): boolean {
  const records = batches.reduce((sum, { recordCount }) => sum + recordCount, 0);
  const maxBytes = batches.every(({ compression }) => compression === 'none') ? bytes.length : Infinity;
  return records <= allowance.records && maxBytes <= allowance.bytes;
}

/**
 * Returns the first index and the number of the records that exceed the allowance, or undefined if all fit. A
 * record fits if any space is left, because a record larger than the byte limit could otherwise never be
 * added.
 */
export function findExcess(
  sent: PartitionBatches,
  allowance: BacklogSize,
  { codecs, dropped, selection }: CountingOptions,
): { readonly firstIndex: number; readonly count: number } | undefined {
  const cursor = checkedBatchCursor(codecs);
  const ignored = new Set(dropped);
  const used = { records: 0, bytes: 0 };
  let excess: { firstIndex: number; count: number } | undefined;
  for (const index of recordIndexes(cursor, sent)) {
    if (ignored.has(index) || !isSelected(selection, cursor)) continue;
    if (reachesLimit(used, allowance)) {
      excess ??= { firstIndex: index, count: 0 };
      excess.count += 1;
    }
    used.records += 1;
    used.bytes += backlogBytes(cursor);
  }
  return excess;
}
