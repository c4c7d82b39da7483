// Locks a folder by keeping an empty LevelDB open in `<folder>/.lock`. Node has no API for fcntl locks, but
// LevelDB acquires one on its LOCK file. The kernel releases it when the process exits for any reason, so
// that locks never become stale. LevelDB itself rejects a second opener in the same process. Loading the
// library takes about 25 ms once, and opening the database about 4 ms.

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Level } from 'level';
import type { DirectoryLock } from '@tidemark/core';
import { fromLevelDbError } from './leveldb-errors.ts';
// `import type` is required: with an inline `type`, the compiled module would load the library at startup.

/** The folder that contains the lock. `list` does not return it. */
export const LOCK_NAME = '.lock';

/** Locks `folder`, which must be an existing absolute path. Throws ELOCKED if it is already locked. */
export async function acquireLock(folder: string, path: string): Promise<DirectoryLock> {
  // Loaded on first use, so that processes that never lock a folder, such as the CLI, do not pay for it.
  const { Level: Library } = await import('level');
  const level = new Library(join(folder, LOCK_NAME), {
    createIfMissing: true,
    compression: false,
    writeBufferSize: 64 * 1024,
    cacheSize: 8 * 1024,
  });
  try {
    await level.open().catch(async (error: unknown) => {
      if (fromLevelDbError(error, path, 'lockDirectory').code === 'ELOCKED') throw error;
      await clear(level.location).catch(() => {
        throw error;
      });
      await level.open();
    });
  } catch (error) {
    throw fromLevelDbError(error, path, 'lockDirectory');
  }
  return new LevelLock(level, path);
}

/**
 * Deletes the files of a damaged lock database, which is safe because the database stores no data. The LOCK
 * file is kept, because another process may have locked it in the meantime.
 */
async function clear(location: string): Promise<void> {
  for (const name of await readdir(location)) {
    if (name !== 'LOCK') await rm(join(location, name), { force: true });
  }
}

class LevelLock implements DirectoryLock {
  readonly #level: Level;
  readonly #path: string;
  #released: Promise<void> | undefined;

  constructor(level: Level, path: string) {
    this.#level = level;
    this.#path = path;
  }

  release(): Promise<void> {
    this.#released ??= this.#level.close().catch((error: unknown) => {
      throw fromLevelDbError(error, this.#path, 'lockDirectory');
    });
    return this.#released;
  }
}
