// A Disk on which any number of files can be open with a limited number of file descriptors, like
// PostgreSQL's virtual file descriptors. Contract: a file needs a descriptor only during an operation, and
// the least recently used one is closed to stay within the limit. Operations wait while the process has no
// descriptors left: they never fail with EMFILE. Syncs never take all places for operations, nor all threads
// of the disk, and operations in an urgent directory wait for no others.

import { Semaphore, sleep } from '@tidemark/async';
import {
  DiskError,
  invariant,
  type Clock,
  type DirectoryEntry,
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type OpenMode,
  type FileStat,
  type FileSystemSpace,
} from '@tidemark/core';
import { CachedFile, type DescriptorSource } from './cached-file.ts';

export interface DescriptorCacheOptions {
  /**
   * Maximum number of descriptors, at least 4. Files that are renamed or removed while they are open can
   * exceed it, and so can operations in urgent directories.
   */
  readonly maxOpenFiles: number;
  /** Maximum number of concurrent syncs outside of the urgent directories. Default: `MAX_SYNCS`. */
  readonly maxSyncs?: number | undefined;
  /**
   * Operations in these directories do not queue behind others. Their users must run only a few at a time.
   */
  readonly urgentDirectories: readonly string[];
  /**
   * Called when a file could not be synced or closed during the eviction of its descriptor. Data that was
   * written to the file may be lost.
   */
  readonly onFailure: (cause: unknown) => void;
  /** Operations wait because the process has no descriptors left. Called at most once a minute. */
  readonly onExhausted: (cause: DiskError) => void;
}

/**
 * Maximum number of concurrent disk operations. Further operations would only wait in the thread pool, where
 * an urgent operation cannot overtake them.
 */
const MAX_OPERATIONS = 64;
const MAX_SYNCS = MAX_OPERATIONS / 2;
/**
 * Maximum number of concurrent directory removals. Removing a large file occupies one of Node's I/O
 * threads for a long time, and appends need the remaining threads.
 */
const MAX_TREE_REMOVALS = 2;
const EXHAUSTED_BACKOFF_MS = 100;
const EXHAUSTED_REPORT_MS = 60_000;

const parentOf = (path: string): string => path.slice(0, Math.max(path.lastIndexOf('/'), 0));

export class DescriptorCache implements Disk {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #options: DescriptorCacheOptions;
  /**
   * Limits concurrent operations to fewer than the number of descriptors, so that an operation never has to
   * wait for another operation's descriptor.
   */
  readonly #operations: Semaphore;
  /** Operations that sync wait here first, so that they leave half of `#operations` to the others. */
  readonly #syncOperations: Semaphore;
  /**
   * Limits the syncs themselves, which includes those of evictions. Its holders wait for nothing but the
   * disk, so any operation may wait for it.
   */
  readonly #syncs: Semaphore;
  readonly #treeRemovals = new Semaphore(MAX_TREE_REMOVALS);
  /**
   * The share of `maxOpenFiles` that is available for files. The rest is reserved for directory operations,
   * which use a descriptor while they run.
   */
  readonly #maxFileDescriptors: number;
  /** The files that have a descriptor or are getting one, least recently used first. */
  readonly #attached = new Set<CachedFile>();
  /**
   * Map from a path to the open files at or below it. Each file is listed under its own path and under every
   * ancestor directory.
   */
  readonly #files = new Map<string, Set<CachedFile>>();
  /** The paths of each rename and removal in progress. */
  readonly #changes = new Set<readonly string[]>();
  #reportedMs = -Infinity;

  constructor(disk: Disk, clock: Clock, options: DescriptorCacheOptions) {
    const { maxOpenFiles, maxSyncs = MAX_SYNCS } = options;
    invariant(maxOpenFiles >= 4, 'a log folder has at least 4 file descriptors', { maxOpenFiles });
    const operations = Math.min(MAX_OPERATIONS, Math.floor(maxOpenFiles / 4));
    this.#disk = disk;
    this.#clock = clock;
    this.#options = options;
    this.#operations = new Semaphore(operations);
    this.#syncOperations = new Semaphore(Math.ceil(operations / 2));
    this.#syncs = new Semaphore(maxSyncs);
    this.#maxFileDescriptors = maxOpenFiles - operations;
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#run(path, async () => {
      const file = new CachedFile(path, mode, this.#isUrgent(path), this.#descriptors);
      const keys = this.#register(file);
      // If the file or one of its directories is being renamed or removed, the file may not be found under
      // this path again. So pin its descriptor.
      for (const paths of this.#changes) if (paths.some((each) => keys.includes(each))) file.isPinned = true;
      try {
        await file.attach();
      } catch (error) {
        this.#unregister(file);
        throw error;
      }
      return file;
    });
  }

  list(path: string): Promise<readonly DirectoryEntry[]> {
    return this.#run(path, () => this.#withDescriptor(() => this.#disk.list(path)));
  }

  makeDirectory(path: string): Promise<void> {
    let attempts = 0;
    const make = async (): Promise<void> => {
      attempts += 1;
      await this.#disk.makeDirectory(path);
      // An earlier attempt may have created the directory without syncing its name.
      if (attempts > 1) await this.#disk.syncDirectory(parentOf(path));
    };
    return this.#runDirectorySync(path, make);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change([from, to], () => this.#disk.rename(from, to));
  }

  removeFile(path: string): Promise<void> {
    return this.#change([path], () => this.#disk.removeFile(path));
  }

  removeTree(path: string): Promise<void> {
    return this.#treeRemovals.run(() =>
      this.#change([path], () => this.#withDescriptor(() => this.#disk.removeTree(path))),
    );
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#run(path, () => this.#disk.stat(path));
  }

  setModified(path: string, modifiedMs: number): Promise<void> {
    return this.#run(path, () => this.#disk.setModified(path, modifiedMs));
  }

  syncDirectory(path: string): Promise<void> {
    // Retrying on EMFILE is safe: that error comes from opening the directory, so a failed fsync is never
    // repeated.
    return this.#runDirectorySync(path, () => this.#disk.syncDirectory(path));
  }

  space(): Promise<FileSystemSpace | undefined> {
    return this.#disk.space();
  }

  lockDirectory(path: string): Promise<DirectoryLock> {
    return this.#disk.lockDirectory(path);
  }

  readonly #descriptors: DescriptorSource = {
    run: (file, operation, isSync) => (file.isUrgent ? operation() : this.#enqueue(operation, isSync)),
    limitSync: (file, sync) => (file.isUrgent ? sync() : this.#syncs.run(sync)),
    acquire: async (file, mode) => {
      this.#attached.add(file);
      try {
        // An urgent file does not wait for the sync of another one. The next open makes up for that.
        while (this.#attached.size > this.#maxFileDescriptors)
          if (!(await this.#evict({ isCleanOnly: file.isUrgent }))) break;
        return await this.#withDescriptor(() => this.#disk.open(file.path, mode));
      } catch (error) {
        this.#attached.delete(file);
        throw error;
      }
    },
    used: (file) => {
      if (this.#attached.delete(file)) this.#attached.add(file);
    },
    closed: (file) => this.#unregister(file),
    failed: (cause) => this.#options.onFailure(cause),
  };

  /** Compares whole names, because a topic may be called `journal`. */
  #isUrgent(path: string): boolean {
    return this.#options.urgentDirectories.some((each) => path === each || path.startsWith(`${each}/`));
  }

  #run<T>(path: string, operation: () => Promise<T>): Promise<T> {
    return this.#isUrgent(path) ? operation() : this.#enqueue(operation, false);
  }

  #runDirectorySync(path: string, sync: () => Promise<void>): Promise<void> {
    if (this.#isUrgent(path)) return this.#withDescriptor(sync);
    return this.#enqueue(() => this.#withDescriptor(() => this.#syncs.run(sync)), true);
  }

  #enqueue<T>(operation: () => Promise<T>, isSync: boolean): Promise<T> {
    const operations = this.#operations;
    return isSync ? this.#syncOperations.run(() => operations.run(operation)) : operations.run(operation);
  }

  /**
   * Runs a rename or removal. Open files at or below `paths` cannot be reopened afterwards, so they are
   * pinned first and keep their descriptors until they are closed.
   */
  #change(paths: readonly string[], change: () => Promise<void>): Promise<void> {
    return this.#run(paths[0]!, async () => {
      this.#changes.add(paths);
      try {
        const affected = paths.flatMap((path) => [...(this.#files.get(path) ?? [])]);
        for (const file of affected) await file.pin();
        await change();
      } finally {
        this.#changes.delete(paths);
      }
    });
  }

  /** Repeats `work` until the system has a descriptor for it. */
  async #withDescriptor<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof DiskError && error.code === 'EMFILE')) throw error;
        if (!(await this.#evict())) await this.#backOff(error);
      }
    }
  }

  /** Closes the least recently used descriptor. Returns false if none can be closed. */
  async #evict({ isCleanOnly = false } = {}): Promise<boolean> {
    for (const file of this.#attached) {
      if (!file.isEvictable || (isCleanOnly && file.isDirty)) continue;
      this.#attached.delete(file);
      await file.evict();
      return true;
    }
    return false;
  }

  #backOff(cause: DiskError): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#reportedMs >= EXHAUSTED_REPORT_MS) {
      this.#reportedMs = nowMs;
      this.#options.onExhausted(cause);
    }
    return sleep(this.#clock, EXHAUSTED_BACKOFF_MS);
  }

  /** Adds the file to `#files` under its path and each ancestor directory. Returns these keys. */
  #register(file: CachedFile): readonly string[] {
    const keys: string[] = [];
    for (let key = file.path; key !== ''; key = parentOf(key)) {
      keys.push(key);
      this.#files.set(key, (this.#files.get(key) ?? new Set<CachedFile>()).add(file));
    }
    return keys;
  }

  #unregister(file: CachedFile): void {
    this.#attached.delete(file);
    for (let key = file.path; key !== ''; key = parentOf(key)) {
      const files = this.#files.get(key);
      if (files?.delete(file) === true && files.size === 0) this.#files.delete(key);
    }
  }
}
