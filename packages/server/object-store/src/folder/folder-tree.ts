// Manages the files and folders below the root of a FolderStore. Other processes create and remove the same
// folders concurrently, without locks.

import { randomUUID } from 'node:crypto';
import { mkdir, open, readdir, rename, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { StoreFailure } from '../store-failure.ts';

/** Prefix of temporary files. It cannot collide with an object, because valid keys contain no `~`. */
const TEMPORARY_PREFIX = '~upload-';
/**
 * A temporary file that has not changed for this long is assumed to belong to a dead process. If the process
 * is in fact alive, removing the file only fails its upload.
 */
const STALE_MS = 600_000;
const MAX_RENAME_ATTEMPTS = 100;
const READ_ONLY_CODES = ['EACCES', 'EPERM', 'EROFS'];

export const hasCode = (error: unknown, codes: readonly string[]): boolean =>
  codes.includes((error as NodeJS.ErrnoException).code ?? '');

export const isDenied = (error: unknown): boolean => hasCode(error, READ_ONLY_CODES);

/** Returns undefined if `work` fails with one of these codes. */
export async function unless<T>(codes: readonly string[], work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (hasCode(error, codes)) return undefined;
    throw error;
  }
}

export class FolderTree {
  readonly root: string;
  #nextSweepMs = 0;

  constructor(root: string) {
    this.root = resolve(root);
  }

  /** Removes stale temporary files from time to time. */
  async sweep(): Promise<void> {
    if (performance.now() < this.#nextSweepMs) return;
    this.#nextSweepMs = performance.now() + STALE_MS;
    for (const name of await readdir(this.root)) {
      if (!name.startsWith(TEMPORARY_PREFIX)) continue;
      const path = join(this.root, name);
      const file = await unless(['ENOENT'], stat(path));
      if (file !== undefined && Date.now() - file.mtimeMs > STALE_MS)
        await unless(['ENOENT', ...READ_ONLY_CODES], unlink(path));
    }
  }

  /**
   * Throws if the root folder is missing, for example because it is not mounted. In that case a missing file
   * does not prove that the object is gone.
   */
  async requireRoot(): Promise<void> {
    if ((await unless(['ENOENT'], stat(this.root))) === undefined)
      throw new StoreFailure(
        'rejected',
        `the folder ${this.root} does not exist; mount its file system, or create it for a new cluster`,
      );
  }

  pathOf(name: string): string {
    return resolve(this.root, name);
  }

  temporaryPath(): string {
    return join(this.root, TEMPORARY_PREFIX + randomUUID());
  }

  /** Durably gives a synced file its final name. */
  async publish(temporary: string, path: string): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await rename(temporary, path);
        break;
      } catch (error) {
        if (!hasCode(error, ['ENOENT']) || attempt === MAX_RENAME_ATTEMPTS) throw error;
      }
      // ENOENT can refer to either path, and this call throws if the temporary file is missing. Otherwise the
      // target folder is missing, because it is new or a concurrent deletion has just pruned it.
      await stat(temporary);
      // ENOTDIR is ignored because Node also reports it when a parent folder is removed concurrently. If a
      // file really blocks the path, the next rename fails.
      await unless(['ENOENT', 'ENOTDIR'], mkdir(dirname(path), { recursive: true }));
    }
    // All folders up to the root are synced, because another process may have created one of them without
    // syncing it yet.
    await syncParents(path, this.root);
  }

  async remove(path: string): Promise<void> {
    await unless(['ENOENT'], unlink(path));
    await this.prune(dirname(path));
    await syncParents(path, this.root);
    await this.requireRoot();
  }

  /** Removes the folder and its parents below the root, as far as they are empty. */
  async prune(folder: string): Promise<void> {
    try {
      for (let path = folder; path !== this.root; path = dirname(path)) await unless(['ENOENT'], rmdir(path));
    } catch (error) {
      if (!hasCode(error, ['ENOTEMPTY', 'EEXIST', 'EBUSY', ...READ_ONLY_CODES])) throw error;
    }
  }
}

async function syncParents(path: string, top: string): Promise<void> {
  // Windows cannot sync a folder.
  if (process.platform === 'win32') return;
  for (let child = path; child !== top; child = dirname(child)) {
    const folder = await unless(['ENOENT'], open(dirname(child)));
    if (folder !== undefined) await folder.sync().finally(() => folder.close());
  }
}
