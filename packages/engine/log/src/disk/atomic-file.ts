// Atomic replacement of files: write a temporary file, sync it, rename it, and sync the directory. Contract:
// once `replaceFile` resolves, the new content survives a power failure. If it fails, the old content
// remains.

import { DiskError, type Disk } from '@tidemark/core';
import { TEMPORARY_SUFFIX } from './segment-files.ts';
import { readFully, writeFully } from './write-fully.ts';

export async function replaceFile(
  disk: Disk,
  directory: string,
  name: string,
  bytes: Uint8Array,
): Promise<void> {
  await replaceUnsynced(disk, `${directory}/${name}`, bytes);
  await disk.syncDirectory(directory);
}

/**
 * Like `replaceFile`, but leaves syncing the directory to the caller. Until then, a power failure may restore
 * the old file, but never leaves a partial one.
 */
export async function replaceUnsynced(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const temporary = path + TEMPORARY_SUFFIX;
  const file = await disk.open(temporary, 'create');
  try {
    // Empty the file first, because a crash may have left a longer temporary file.
    await file.truncate(0);
    if (bytes.length > 0) await writeFully(file, [bytes], 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
}

/** Returns undefined if the file does not exist. Rejects with EINVAL if it is longer than `maxBytes`. */
export async function readWholeFile(
  disk: Disk,
  path: string,
  maxBytes: number,
): Promise<Uint8Array | undefined> {
  let file;
  try {
    file = await disk.open(path, 'read');
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    const size = await file.sizeBytes();
    if (size > maxBytes) throw new DiskError('EINVAL', path, `read more than ${maxBytes} bytes of`);
    const bytes = new Uint8Array(size);
    return bytes.subarray(0, await readFully(file, bytes, 0));
  } finally {
    await file.close();
  }
}

export async function removeIfExists(disk: Disk, path: string): Promise<void> {
  try {
    await disk.removeFile(path);
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'ENOENT')) throw error;
  }
}
