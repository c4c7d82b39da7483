// Replaces segments by the cleaned segment made from them. The swap is decided by the durable rename of the
// new log file from `.cleaned` to `.swap`. Contract: a crash before it leaves the old segments. After it, the
// new segment is used, because opening the log completes the swap. The old index files are durably removed
// before the new log file gets its final name. Readers see either the old or the new segments.

import type { Disk } from '@tidemark/core';
import { batchLastOffset } from '@tidemark/record';
import { removeIfExists } from '../disk/atomic-file.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import {
  CLEANED_SUFFIX,
  fileNames,
  isFileOfLog,
  parseSegmentFile,
  segmentFileName,
  SWAP_SUFFIX,
} from '../disk/segment-files.ts';
import { renameTransactionIndexes, renameFile, renameSearchIndex } from '../segment/segment-removal.ts';
import type { Segment } from '../segment/segment.ts';

const INDEX_KINDS = ['index', 'timeindex'] as const;

/**
 * `cleaned` must be written and synced as `.cleaned`. Returns the files to remove later, or undefined without
 * any change if the log no longer contains the old segments. After a rejection, memory and disk are
 * inconsistent and the folder must go offline.
 */
export async function swapInCleanedSegment(
  context: LogContext,
  state: LogState,
  old: readonly Segment[],
  cleaned: Segment,
  purgedEnd: number | undefined,
): Promise<string[] | undefined> {
  const { disk, files } = context;
  const { directory, segments } = state;
  const path = `${directory}/${segmentFileName(cleaned.baseOffset, 'log')}`;
  if (!segments.isRun(old)) return undefined;
  for (const segment of old) {
    // Keep the indexes of the old segments in memory. A reader may still use an old segment after the swap,
    // when its index files are gone.
    const endOffset = segments.endOffsetOf(segments.floorIndex(segment.baseOffset), state.nextOffset);
    segment.indexes ??= await context.indexes.load(segment, endOffset);
  }
  // A replay would write the old bytes into the new file of the same name.
  await context.journal.voidThrough(old[0]!.journalPosition);
  await state.manifest.withdraw();
  // This also syncs the name of the next segment. If cleaning removes the end of this segment, only that name
  // shows where it ended.
  await disk.syncDirectory(directory);
  await disk.rename(path + CLEANED_SUFFIX, path + SWAP_SUFFIX);
  await disk.syncDirectory(directory);
  cleaned.fileSuffix = SWAP_SUFFIX;
  // Hold the file until it has its final name, so that readers do not open a path that is about to change.
  const held = await files.hold(cleaned.path);
  try {
    const endOffset = segments.endOffsetOf(segments.floorIndex(old.at(-1)!.baseOffset), state.nextOffset);
    segments.replace(old, cleaned);
    // Evict the old batches from the tail cache with no await after the replacement, so that readers cannot
    // find removed records there.
    state.tail.dropRewritten(endOffset);
    // Record the removal of tombstones and markers with no await after the replacement, too. A follower that
    // began to copy the log before this point may have read the records that they deleted or ended, and the
    // changed purge count reveals that.
    if (purgedEnd !== undefined) state.purges.purged(purgedEnd);
    state.truncations += 1;
    cleaned.rewriteVersion = state.truncations;
    const removed: string[] = [];
    for (const segment of old) {
      const { file } = segment;
      segment.file = undefined;
      await file?.release();
      await files.forget(segment.path);
      await context.indexes.retire(segment);
      for (const kind of INDEX_KINDS) removed.push(...(await renameFile(disk, segment, kind)));
      removed.push(...(await renameSearchIndex(disk, segment)));
      if (segment.baseOffset !== cleaned.baseOffset)
        removed.push(...(await renameFile(disk, segment, 'log')));
    }
    await disk.syncDirectory(directory);
    const indexes = await renameTransactionIndexes(disk, old);
    removed.push(...indexes);
    // The removal of the old `.txnindex` files must be durable before the new segment gets its name. A stale
    // entry whose abort marker was removed would make readers skip later transactions of the same producer.
    if (indexes.length > 0) await disk.syncDirectory(directory);
    await disk.rename(path + SWAP_SUFFIX, path);
    // A reader of the old segment may have opened this path again and cached the old file.
    await files.forget(path);
    const swapPath = cleaned.path;
    cleaned.fileSuffix = '';
    await files.forget(swapPath);
    await disk.syncDirectory(directory);
    return removed;
  } finally {
    await held.release();
  }
}

/**
 * Called when a log is opened. Removes incomplete cleaned segments and completes interrupted swaps. Takes and
 * returns the names of its files.
 */
export async function finishSwaps(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<readonly string[]> {
  if (!names.some((name) => name.endsWith(CLEANED_SUFFIX) || name.endsWith(SWAP_SUFFIX))) return names;
  for (const name of names) {
    if (name.endsWith(CLEANED_SUFFIX) && isFileOfLog(name)) await disk.removeFile(`${directory}/${name}`);
  }
  for (const name of names) {
    const swapped = name.endsWith(SWAP_SUFFIX)
      ? parseSegmentFile(name.slice(0, -SWAP_SUFFIX.length))
      : undefined;
    if (swapped?.kind === 'log') await finishSwap(disk, directory, swapped.baseOffset, names);
  }
  return fileNames(await disk.list(directory));
}

async function finishSwap(
  disk: Disk,
  directory: string,
  baseOffset: number,
  names: readonly string[],
): Promise<void> {
  const path = `${directory}/${segmentFileName(baseOffset, 'log')}`;
  const endOffset = await endOffsetOf(disk, path + SWAP_SUFFIX, baseOffset);
  for (const name of names) {
    const file = parseSegmentFile(name);
    if (file === undefined || file.kind === 'snapshot') continue;
    // Old segments after the last batch of the new one contain only replaced records. They can stay and be
    // cleaned again.
    const isReplaced = file.baseOffset > baseOffset && file.baseOffset < endOffset;
    const isOldIndex = file.baseOffset === baseOffset && file.kind !== 'log';
    if (isReplaced || isOldIndex) await removeIfExists(disk, `${directory}/${name}`);
  }
  await disk.syncDirectory(directory);
  await disk.rename(path + SWAP_SUFFIX, path);
  await disk.syncDirectory(directory);
}

async function endOffsetOf(disk: Disk, path: string, baseOffset: number): Promise<number> {
  const file = await disk.open(path, 'read');
  try {
    let endOffset = baseOffset;
    const scanner = new BatchScanner(file, await file.sizeBytes(), {
      checkCrc: false,
      expectedOffset: baseOffset,
    });
    for (let step = scanner.next(); step === 'fill' || step === 'batch'; step = scanner.next()) {
      if (step === 'fill') await scanner.fill();
      else endOffset = batchLastOffset(scanner.bytes, scanner.at) + 1;
    }
    return endOffset;
  } finally {
    await file.close();
  }
}
