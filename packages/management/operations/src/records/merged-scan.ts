// Merges the scans of partitions by time, within a budget of time and bytes. The records of each partition
// keep the order of their offsets.
import { TidemarkError } from '@tidemark/core';
import { OperationError } from '../operation-error.ts';
import type { UnreadablePartition } from './partition-bounds.ts';
import { isSearch, type PartitionScan, type ScannedRecord, type ScanOptions } from './partition-scan.ts';

/**
 * Number of partitions that are read concurrently. It is small because each broker runs one search at a time.
 */
const AT_ONCE = 4;
const MAX_RECEIVED_BYTES = 32 * 1024 * 1024;

/**
 * Returns the newest record first. Errors that are not retriable, such as a missing permission, concern all
 * partitions and are thrown.
 */
export async function mergeScans<Content>(
  scans: readonly PartitionScan<Content>[],
  options: ScanOptions<Content>,
  { signal, budgetMs }: { readonly signal: AbortSignal; readonly budgetMs: number },
): Promise<{
  readonly records: readonly ScannedRecord<Content>[];
  readonly unreadable: readonly UnreadablePartition[];
}> {
  const deadlineMs = performance.now() + budgetMs;
  const records: ScannedRecord<Content>[] = [];
  const unreadable: UnreadablePartition[] = [];
  /** Scans take turns, so that one long partition does not use up the budget. */
  const unread = scans.filter(({ needsRead }) => needsRead);
  const read = async (scan: PartitionScan<Content>): Promise<void> => {
    try {
      const before = scan.position;
      await scan.read();
      // A turn lasts until the scan has advanced.
      if (scan.needsRead) unread.splice(scan.position === before ? 0 : unread.length, 0, scan);
    } catch (error) {
      if (!(error instanceof TidemarkError && error.retriable)) throw error;
      unreadable.push({ topic: scan.bounds.topic, partition: scan.bounds.partition, error });
    }
  };
  // The budget applies only once a scan has made progress. Otherwise the next page would only repeat the same
  // requests.
  const isExhausted = (): boolean =>
    scans.some(({ found, position, origin }) => found.length > 0 || position !== origin) &&
    (performance.now() >= deadlineMs ||
      scans.reduce((sum, each) => sum + each.receivedBytes, 0) >= MAX_RECEIVED_BYTES);
  let isOrdered = !isSearch(options);
  while (records.length < options.maxRecords) {
    while (unread.length > 0 && !isExhausted()) {
      if (signal.aborted) throw new OperationError({ type: 'aborted' }, 'interrupted while reading records');
      await Promise.all(unread.splice(0, AT_ONCE).map(read));
    }
    // The next record may be in an unread partition. A short page is better than the wrong order, but an
    // empty page is not.
    if (unread.length > 0 && records.length === 0) isOrdered = false;
    const next = unread.length > 0 && isOrdered ? undefined : nextOf(scans, options.direction);
    if (next === undefined) break;
    records.push(next.found.shift()!);
    if (next.needsRead) unread.push(next);
  }
  return { records: options.direction === 'older' ? records : records.reverse(), unreadable };
}

function nextOf<Content>(
  scans: readonly PartitionScan<Content>[],
  direction: ScanOptions<Content>['direction'],
): PartitionScan<Content> | undefined {
  return scans
    .filter(({ found }) => found.length > 0)
    .sort((one, other) => one.found[0]!.timestampMs - other.found[0]!.timestampMs)
    .at(direction === 'older' ? -1 : 0);
}
