// The producer snapshot files of a partition: listing, loading the latest valid one, and removal. Contract: a
// snapshot at offset S contains the state after all batches below S. Invalid files are ignored.

import type { Disk } from '@tidemark/core';
import { readWholeFile, replaceFile } from '../disk/atomic-file.ts';
import { readProducerSnapshot, type ProducerSnapshot } from './producer-snapshot.ts';
import { fileNames, parseSegmentFile, segmentFileName } from '../disk/segment-files.ts';

export const MAX_SNAPSHOT_BYTES = 256 * 1024 * 1024;
/** Number of latest snapshots to keep, besides those at segment base offsets. */
const KEPT = 2;

export async function writeSnapshot(
  disk: Disk,
  directory: string,
  offset: number,
  bytes: Uint8Array,
): Promise<void> {
  await replaceFile(disk, directory, segmentFileName(offset, 'snapshot'), bytes);
}

/** The offsets of all snapshots, in ascending order. */
export async function listSnapshots(disk: Disk, directory: string): Promise<number[]> {
  return snapshotOffsets(fileNames(await disk.list(directory)));
}

export function snapshotOffsets(files: readonly string[]): number[] {
  return files.flatMap((name) => {
    const file = parseSegmentFile(name);
    return file?.kind === 'snapshot' ? [file.baseOffset] : [];
  });
}

/**
 * The latest valid snapshot at or below `offset`. `listed` are the offsets of the files, if the caller knows
 * them.
 */
export async function newestSnapshot(
  disk: Disk,
  directory: string,
  offset: number,
  listed?: readonly number[],
): Promise<(ProducerSnapshot & { readonly offset: number }) | undefined> {
  for (const candidate of (listed ?? (await listSnapshots(disk, directory))).toReversed()) {
    if (candidate > offset) continue;
    const path = `${directory}/${segmentFileName(candidate, 'snapshot')}`;
    const bytes = await readWholeFile(disk, path, MAX_SNAPSHOT_BYTES);
    const snapshot = bytes === undefined ? undefined : readProducerSnapshot(bytes);
    if (snapshot !== undefined) return { ...snapshot, offset: candidate };
  }
  return undefined;
}

export async function removeSnapshots(
  disk: Disk,
  directory: string,
  isRemoved: (offset: number) => boolean,
): Promise<void> {
  for (const offset of await listSnapshots(disk, directory)) {
    if (isRemoved(offset)) await disk.removeFile(`${directory}/${segmentFileName(offset, 'snapshot')}`);
  }
}

/** Removes snapshots that are neither at a segment base offset nor among the latest. */
export async function removeStraySnapshots(
  disk: Disk,
  directory: string,
  isSegmentBase: (offset: number) => boolean,
): Promise<void> {
  const newest = (await listSnapshots(disk, directory)).slice(-KEPT);
  await removeSnapshots(disk, directory, (offset) => !newest.includes(offset) && !isSegmentBase(offset));
}
