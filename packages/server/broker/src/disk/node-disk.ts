// NodeDisk implements core's Disk on a folder of the file system. Paths that leave the folder are rejected
// before any system call. Symbolic links inside the folder are followed, because only the operator can create
// them. Every failure is a DiskError.

import { close, constants, fsync, open } from 'node:fs';
import { lstat, mkdir, readdir, rename, rm, stat, unlink, utimes, statfs } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { LogDirSpace } from '@tidemark/api';
import {
  DiskError,
  type DirectoryEntry,
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type OpenMode,
  type FileStat,
  type FileSystemSpace,
} from '@tidemark/core';
import { diskError, errnoOf, withDiskErrors } from './node-disk-errors.ts';
import { HAS_DURABLE_WRITES, NodeDiskFile, type SyncObserver } from './node-disk-file.ts';
import { acquireLock, LOCK_NAME } from './node-disk-lock.ts';

const openFlags = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR,
  'write-through': constants.O_RDWR | (HAS_DURABLE_WRITES ? constants.O_DSYNC : 0),
  create: constants.O_RDWR | constants.O_CREAT,
} as const;
const FILE_MODE = 0o644;
/**
 * Matches a relative path that needs no normalization: apart from a leading `./`, no component is empty or
 * begins with a dot.
 */
const PLAIN_PATH = /^(?:\.\/)?((?:[^/.\0][^/\0]*\/)*[^/.\0][^/\0]*)$/;

export class NodeDisk implements Disk {
  /** Absolute path. */
  readonly root: string;
  readonly #onSync: SyncObserver | undefined;

  /** `root` does not have to exist yet. `makeDirectory('')` creates it. */
  constructor(root: string, onSync?: SyncObserver) {
    this.root = resolve(root);
    this.#onSync = onSync;
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const descriptor = await withDiskErrors(
      openFile(this.#absolute(path, 'open'), openFlags[mode]),
      path,
      'open',
    );
    const file = new NodeDiskFile(path, descriptor, mode, this.#onSync);
    // Opening a folder for reading succeeds and only the first read would fail, so folders are rejected here.
    if (mode === 'read' && (await file.isDirectory())) {
      await file.close();
      throw new DiskError('EINVAL', path, 'open');
    }
    return file;
  }

  async list(path: string): Promise<readonly DirectoryEntry[]> {
    const absolute = this.#absolute(path, 'list');
    const found = await withDiskErrors(readdir(absolute, { withFileTypes: true }), path, 'list');
    const entries: DirectoryEntry[] = [];
    for (const entry of found) {
      if (entry.name === LOCK_NAME) continue;
      const directory = entry.isSymbolicLink()
        ? await withDiskErrors(leadsToDirectory(join(absolute, entry.name)), path, 'list')
        : entry.isDirectory();
      entries.push({ name: entry.name, kind: directory ? 'directory' : 'file' });
    }
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async makeDirectory(path: string): Promise<void> {
    await withDiskErrors(makeSynced(this.#absolute(path, 'makeDirectory')), path, 'makeDirectory');
  }

  async rename(from: string, to: string): Promise<void> {
    const source = this.#absolute(from, 'rename');
    await withDiskErrors(rename(source, this.#absolute(to, 'rename')), `${from} -> ${to}`, 'rename');
  }

  async removeFile(path: string): Promise<void> {
    await withDiskErrors(unlink(this.#absolute(path, 'removeFile')), path, 'removeFile');
  }

  async removeTree(path: string): Promise<void> {
    const absolute = this.#absolute(path, 'removeTree');
    if (absolute === this.root) throw new DiskError('EINVAL', path, 'removeTree');
    try {
      // The entries are removed one at a time. A single recursive `rm` would remove them all concurrently and
      // fill the thread pool.
      const isDirectory = (await lstat(absolute)).isDirectory();
      const entries = isDirectory ? (await readdir(absolute)).map((name) => join(absolute, name)) : [];
      for (const each of [...entries, absolute]) await rm(each, { recursive: true, force: true });
    } catch (error) {
      // With ENOTDIR, a component of the path is a file. So there is nothing to remove either.
      if (errnoOf(error) !== 'ENOENT' && errnoOf(error) !== 'ENOTDIR')
        throw diskError(error, path, 'removeTree');
    }
  }

  async stat(path: string): Promise<FileStat | undefined> {
    const absolute = this.#absolute(path, 'stat');
    try {
      const found = await stat(absolute);
      const kind = found.isDirectory() ? 'directory' : 'file';
      return { kind, sizeBytes: found.size, modifiedMs: Math.floor(found.mtimeMs) };
    } catch (error) {
      const failed = diskError(error, path, 'stat');
      if (failed.code === 'ENOENT') return undefined;
      throw failed;
    }
  }

  async setModified(path: string, modifiedMs: number): Promise<void> {
    // Node passes the time as fractional seconds. Rounding could otherwise lower it by 1 ms.
    const seconds = (modifiedMs + 0.5) / 1000;
    await withDiskErrors(utimes(this.#absolute(path, 'setModified'), seconds, seconds), path, 'setModified');
  }

  async syncDirectory(path: string): Promise<void> {
    await withDiskErrors(syncNames(this.#absolute(path, 'syncDirectory')), path, 'syncDirectory');
  }

  async space(): Promise<FileSystemSpace | undefined> {
    // Some file systems do not implement statfs, or report zeros. Reads and writes detect a broken disk.
    const space = await logDirSpace(this.root).catch(() => undefined);
    return space?.totalBytes === 0 ? undefined : space;
  }

  async lockDirectory(path: string): Promise<DirectoryLock> {
    const absolute = this.#absolute(path, 'lockDirectory');
    if ((await this.stat(path))?.kind !== 'directory') throw new DiskError('ENOENT', path, 'lockDirectory');
    return acquireLock(absolute, path);
  }

  #absolute(path: string, operation: string): string {
    // Fast path for paths that are already normalized, because normalizing costs half as much as the system
    // call itself.
    const plain = PLAIN_PATH.exec(path)?.[1];
    if (plain !== undefined) return `${this.root}/${plain}`;
    if (path.startsWith('/') || path.includes('\0') || path.split('/').includes('..')) {
      throw new DiskError('EACCES', path, operation);
    }
    // `resolve` also removes a trailing `/` or `.`, so that the root has only one form.
    return resolve(join(this.root, path));
  }
}

function openFile(path: string, flags: number): Promise<number> {
  return new Promise((succeed, fail) =>
    open(path, flags, FILE_MODE, (error, descriptor) => {
      if (error === null) succeed(descriptor);
      else fail(error);
    }),
  );
}

/** Returns false for a broken link. */
async function leadsToDirectory(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return false;
    throw error;
  }
}

function closeDescriptor(descriptor: number): Promise<void> {
  return new Promise((succeed, fail) =>
    close(descriptor, (error) => {
      if (error === null) succeed();
      else fail(error);
    }),
  );
}

async function syncNames(folder: string): Promise<void> {
  const descriptor = await openFile(folder, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await new Promise<void>((succeed, fail) =>
      fsync(descriptor, (error) => {
        if (error === null) succeed();
        else fail(error);
      }),
    );
  } finally {
    await closeDescriptor(descriptor);
  }
}

/** Creates missing folders from the top down and syncs the parent of each one. */
async function makeSynced(folder: string): Promise<void> {
  try {
    await mkdir(folder);
  } catch (error) {
    const errno = errnoOf(error);
    if (errno === 'EEXIST' && (await stat(folder)).isDirectory()) return;
    if (errno !== 'ENOENT') throw error;
    await makeSynced(dirname(folder));
    await makeSynced(folder);
    return;
  }
  await syncNames(dirname(folder));
}

/** Returns the space of the file system that contains `path`. Rejects with the file system's error. */
export async function logDirSpace(path: string): Promise<LogDirSpace> {
  const { blocks, bavail, bsize } = await statfs(path);
  return { path, totalBytes: blocks * bsize, usableBytes: bavail * bsize };
}
