// An ObjectStore with one file per object. An object is written to a temporary file, synced and renamed, so
// several processes can share the folder.

import { open, readdir, rm, stat, type FileHandle } from 'node:fs/promises';
import { Semaphore } from '@tidemark/async';
import { totalByteLength, type ObjectPage, type ObjectStore } from '@tidemark/core';
import { PROGRESS_BYTES, type Call } from '../deadlines.ts';
import { slicesOf } from '../slices.ts';
import { isValidKey, MAX_PAGE_ENTRIES, StoreCalls } from '../store-calls.ts';
import { StoreFailure } from '../store-failure.ts';
import { FolderTree, hasCode, isDenied, unless } from './folder-tree.ts';

export interface FolderStoreOptions {
  /**
   * Path of the store's folder. The store never creates this folder, because an unmounted file system would
   * then look like an empty store.
   */
  readonly root: string;
  readonly timeoutMs: number;
  /** Maximum number of entries in one page of a listing. Default: 1,000. */
  readonly pageEntries?: number;
}

/**
 * Maximum number of concurrent operations. Node has four threads for file I/O, and some must stay free for
 * the local logs if a network file system hangs.
 */
const MAX_THREADS = 2;

export class FolderStore implements ObjectStore {
  readonly #tree: FolderTree;
  readonly #calls: StoreCalls;
  readonly #pageEntries: number;
  readonly #threads = new Semaphore(MAX_THREADS);

  constructor({ root, timeoutMs, pageEntries = MAX_PAGE_ENTRIES }: FolderStoreOptions) {
    this.#tree = new FolderTree(root);
    this.#calls = new StoreCalls(root, timeoutMs);
    this.#pageEntries = pageEntries;
  }

  put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    return this.#run('put', key, async (path, call) => {
      const temporary = this.#tree.temporaryPath();
      try {
        const file = await open(temporary, 'wx');
        await writeAndSync(file, parts, call).finally(() => file.close());
        // Do not publish the file after a timeout: the caller may have reused the buffers in `parts` while
        // they were being written.
        call.signal.throwIfAborted();
        await this.#tree.publish(temporary, path);
      } catch (error) {
        await rm(temporary, { force: true });
        throw error;
      }
    });
  }

  get(key: string, position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#run('get', key, async (path, call) => {
      const file = await unless(['ENOENT'], open(path));
      if (file !== undefined)
        return readRange(file, position, length, into, call).finally(() => file.close());
      await this.#tree.requireRoot();
      throw new StoreFailure('not_found', `${path} does not exist; all brokers must share the folder`);
    });
  }

  list(folder: string, after = ''): Promise<ObjectPage> {
    return this.#run('list', folder, async (path) => {
      const entries = await unless(['ENOENT'], readdir(path, { withFileTypes: true }));
      if (entries === undefined) await this.#tree.requireRoot();
      // A crash between two steps of a PUT or DELETE can leave an empty folder.
      else if (entries.length === 0) await this.#tree.prune(path);
      const remaining = (entries ?? [])
        .filter(({ name }) => isValidKey(name))
        .map((entry) => folder + entry.name + (entry.isDirectory() ? '/' : ''))
        .filter((name) => name > after)
        .toSorted();
      const names = remaining.slice(0, this.#pageEntries);
      const objects = [];
      for (const key of names.filter((name) => !name.endsWith('/'))) {
        const file = await unless(['ENOENT'], stat(this.#tree.pathOf(key)));
        if (file !== undefined) objects.push({ key, sizeBytes: file.size });
      }
      const folders = names.filter((name) => name.endsWith('/'));
      return { objects, folders, next: names.length < remaining.length ? names.at(-1) : undefined };
    });
  }

  delete(key: string): Promise<void> {
    return this.#run('delete', key, (path) => this.#tree.remove(path));
  }

  close(): void {
    this.#calls.close();
  }

  #run<T>(
    operation: keyof ObjectStore,
    key: string,
    work: (path: string, call: Call) => Promise<T>,
  ): Promise<T> {
    const attempt = async (call: Call): Promise<T> => {
      try {
        await this.#tree.sweep();
        call.signal.throwIfAborted();
        return await work(this.#tree.pathOf(key), call);
      } catch (error) {
        if (hasCode(error, ['ENOENT'])) await this.#tree.requireRoot();
        if (!isDenied(error) && !hasCode(error, ['ENOTDIR', 'EEXIST'])) throw error;
        const remedy = `make ${this.#tree.root} a folder that the broker can read and write`;
        throw new StoreFailure('rejected', `${(error as Error).message}; ${remedy}`);
      }
    };
    return this.#calls.run(operation, key, (call) =>
      this.#threads.run(() => attempt(call), { signal: call.signal }),
    );
  }
}

async function writeAndSync(file: FileHandle, parts: readonly Uint8Array[], call: Call): Promise<void> {
  for (const slice of slicesOf(parts, PROGRESS_BYTES)) {
    call.signal.throwIfAborted();
    // libuv retries short writes itself, so a short result means that writing the remainder has failed.
    const { bytesWritten } = await file.writev(slice);
    if (bytesWritten < totalByteLength(slice))
      throw new Error('a write was incomplete; check the free space');
    call.onTransferred(bytesWritten);
  }
  await file.sync();
}

async function readRange(
  file: FileHandle,
  position: number,
  length: number,
  into: Uint8Array | undefined,
  call: Call,
): Promise<Uint8Array> {
  const { size } = await file.stat();
  if (position + length > size)
    throw new Error(`the object has ${size} bytes, fewer than ${position + length}`);
  const bytes = into ?? new Uint8Array(length);
  for (let at = 0; at < length;) {
    call.signal.throwIfAborted();
    const { bytesRead } = await file.read(bytes, at, Math.min(length - at, PROGRESS_BYTES), position + at);
    if (bytesRead === 0) throw new Error('the file was truncated during the read');
    call.onTransferred(bytesRead);
    at += bytesRead;
  }
  return bytes;
}
