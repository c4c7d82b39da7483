// Disks that each break one part of the contract. They prove that a crash-safety checker detects unreliable
// storage. A program that omits the corresponding call has the same effect.

import { type Disk, type DiskFile } from '@tidemark/core';

export type DiskLie =
  /** `sync` returns immediately and does nothing, like a program that does not sync its files. */
  | 'sync-does-nothing'
  /**
   * `sync` returns immediately and runs in the background, like a program that acknowledges before the sync
   * has finished.
   */
  | 'sync-answers-early'
  /** `syncDirectory` does nothing, like a program that does not sync directories. */
  | 'directory-sync-does-nothing'
  /** Short writes are reported as complete, like a program that ignores the number of bytes written. */
  | 'short-writes-hidden'
  /** `truncate` returns without any effect. */
  | 'truncate-does-nothing';

/** Wraps `disk`. `onError` receives errors of background syncs. */
export function lyingDisk(
  disk: Disk,
  lie: DiskLie,
  onError: (cause: unknown) => void = () => undefined,
): Disk {
  return {
    open: async (path, mode) => lyingFile(await disk.open(path, mode), lie, onError),
    list: (path) => disk.list(path),
    makeDirectory: (path) => disk.makeDirectory(path),
    rename: (from, to) => disk.rename(from, to),
    removeFile: (path) => disk.removeFile(path),
    removeTree: (path) => disk.removeTree(path),
    stat: (path) => disk.stat(path),
    setModified: (path, modifiedMs) => disk.setModified(path, modifiedMs),
    syncDirectory: (path) =>
      lie === 'directory-sync-does-nothing' ? Promise.resolve() : disk.syncDirectory(path),
    space: () => disk.space(),
    lockDirectory: (path) => disk.lockDirectory(path),
  };
}

function lyingFile(file: DiskFile, lie: DiskLie, onError: (cause: unknown) => void): DiskFile {
  return {
    path: file.path,
    read: (into, position) => file.read(into, position),
    write: async (parts, position) => {
      const written = await file.write(parts, position);
      return lie === 'short-writes-hidden' ? parts.reduce((sum, part) => sum + part.length, 0) : written;
    },
    sync: () => {
      if (lie === 'sync-does-nothing') return Promise.resolve();
      if (lie !== 'sync-answers-early') return file.sync();
      file.sync().catch(onError);
      return Promise.resolve();
    },
    truncate: (sizeBytes) => (lie === 'truncate-does-nothing' ? Promise.resolve() : file.truncate(sizeBytes)),
    sizeBytes: () => file.sizeBytes(),
    close: () => file.close(),
  };
}
