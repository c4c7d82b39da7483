// Removes segments: immediately after a truncation, or with a delay for retention. Contract: a truncation
// removes segments from newest to oldest, so that a crash in between leaves no gap. Retention first renames
// files to `.deleted`, so that readers with an open file are not affected.

import { DiskError, type Disk } from '@tidemark/core';
import { removeIfExists } from '../disk/atomic-file.ts';
import type { LogContext } from '../log-context.ts';
import { DELETED_SUFFIX, segmentFileName, type SegmentFileKind } from '../disk/segment-files.ts';
import type { Segment } from './segment.ts';

const KINDS = ['log', 'index', 'timeindex', 'snapshot'] as const;

/** Removes the files of truncated segments. The caller must sync the directory. */
export async function removeSegmentFiles(context: LogContext, segments: readonly Segment[]): Promise<void> {
  for (const segment of segments.toReversed()) {
    await release(context, segment);
    await removeLogAndIndexFiles(context.disk, segment);
    // A reader may have opened the path again before it was removed. A new file of this name must not use the
    // old handle.
    await context.files.forget(segment.path);
  }
}

/** Removes the log and the indexes of a segment. */
export async function removeLogAndIndexFiles(disk: Disk, segment: Segment): Promise<void> {
  const { directory, baseOffset, aborted } = segment;
  const kinds = ['log', 'index', 'timeindex', ...(aborted.isStored ? (['txnindex'] as const) : [])] as const;
  for (const kind of kinds) await removeIfExists(disk, `${directory}/${segmentFileName(baseOffset, kind)}`);
  await removeSearchIndex(disk, segment);
}

/** Removes the search index of a segment, if it has one. */
export async function removeSearchIndex(disk: Disk, segment: Segment): Promise<void> {
  if (segment.searchIndexFile === 'none') return;
  const { directory, baseOffset } = segment;
  await removeIfExists(disk, `${directory}/${segmentFileName(baseOffset, 'searchindex')}`);
  segment.searchIndexFile = 'none';
}

/** Renames the search index of a segment, if it has one, to `.deleted`. Returns the new path. */
export async function renameSearchIndex(disk: Disk, segment: Segment): Promise<readonly string[]> {
  return segment.searchIndexFile === 'none' ? [] : renameFile(disk, segment, 'searchindex');
}

/**
 * Renames the files of segments removed by retention, except `.txnindex`, and returns the new paths. The
 * caller must sync the directory and then call `renameTransactionIndexes`.
 */
export async function renameToDeleted(context: LogContext, segments: readonly Segment[]): Promise<string[]> {
  const renamed: string[] = [];
  for (const segment of segments) {
    await release(context, segment);
    for (const kind of KINDS) renamed.push(...(await renameFile(context.disk, segment, kind)));
    renamed.push(...(await renameSearchIndex(context.disk, segment)));
    await context.files.forget(segment.path);
  }
  return renamed;
}

/**
 * Renames the `.txnindex` files of removed segments. Call this when the removal of their logs is durable. If
 * a crash brought back a log without this index, readers would see its aborted records.
 */
export async function renameTransactionIndexes(disk: Disk, segments: readonly Segment[]): Promise<string[]> {
  const renamed: string[] = [];
  for (const segment of segments) {
    if (segment.aborted.isStored) renamed.push(...(await renameFile(disk, segment, 'txnindex')));
  }
  return renamed;
}

/**
 * Renames one file of a segment to `.deleted`. Returns the new path, or nothing if the file does not exist.
 */
export async function renameFile(
  disk: Disk,
  { directory, baseOffset }: Segment,
  kind: SegmentFileKind,
): Promise<readonly string[]> {
  const path = `${directory}/${segmentFileName(baseOffset, kind)}`;
  try {
    await disk.rename(path, path + DELETED_SUFFIX);
    return [path + DELETED_SUFFIX];
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return [];
    throw error;
  }
}

async function release(context: LogContext, segment: Segment): Promise<void> {
  const { file } = segment;
  segment.file = undefined;
  await file?.release();
  await context.indexes.retire(segment);
  await context.files.forget(segment.path);
}
