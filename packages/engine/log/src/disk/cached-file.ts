// An open file that can lose its descriptor between operations, and opens its path again when it needs one.
// Contract: written data is synced before the descriptor is closed. The kernel may otherwise forget a failed
// writeback, and a sync through the next descriptor would succeed.

import { DiskError, invariant, type DiskFile, type OpenMode } from '@tidemark/core';

/** What a file needs from its `DescriptorCache`. */
export interface DescriptorSource {
  /** Runs the operation once the cache's limit of concurrent operations allows it. */
  run<T>(file: CachedFile, operation: () => Promise<T>, isSync: boolean): Promise<T>;
  /** Calls `sync` once the cache's limit of concurrent syncs allows it. */
  limitSync(file: CachedFile, sync: () => Promise<void>): Promise<void>;
  acquire(file: CachedFile, mode: OpenMode): Promise<DiskFile>;
  used(file: CachedFile): void;
  closed(file: CachedFile): void;
  failed(cause: unknown): void;
}

export class CachedFile implements DiskFile {
  readonly path: string;
  /** Whether the file is in an urgent directory, and so exempt from the cache's queues. */
  readonly isUrgent: boolean;
  /**
   * Whether the descriptor must stay open. Set when the file may have been renamed or removed, so that it
   * cannot be reopened by its path.
   */
  isPinned = false;
  readonly #descriptors: DescriptorSource;
  #mode: OpenMode;
  #descriptor: DiskFile | undefined;
  #attaching: Promise<DiskFile> | undefined;
  #evicting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #onIdle: (() => void) | undefined;
  /**
   * `#pending` counts the operations that were requested and have not ended. `#running` counts the operations
   * that are using the descriptor now.
   */
  #pending = 0;
  #running = 0;
  /**
   * `#changes` counts all writes and truncations. `#syncedChanges` is the count that the last successful sync
   * has covered.
   */
  #changes = 0;
  #syncedChanges = 0;
  /** The error of a failed fsync. Later syncs throw it instead of retrying the fsync. */
  #failure: { readonly cause: unknown } | undefined;

  constructor(path: string, mode: OpenMode, isUrgent: boolean, descriptors: DescriptorSource) {
    this.path = path;
    this.isUrgent = isUrgent;
    this.#mode = mode;
    this.#descriptors = descriptors;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#run('read', () => this.#use((file) => file.read(into, position)));
  }

  write(parts: readonly Uint8Array[], position: number): Promise<number> {
    return this.#run('write', () => this.#use((file) => file.write(parts, position), true));
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#run('truncate', () => this.#use((file) => file.truncate(sizeBytes), true));
  }

  sizeBytes(): Promise<number> {
    return this.#run('size', () => this.#use((file) => file.sizeBytes()));
  }

  sync(): Promise<void> {
    return this.#run('sync', async () => {
      if (this.#evicting !== undefined) await this.#evicting;
      if (this.#failure !== undefined) throw this.#failure.cause;
      const isEvicted = this.#descriptor === undefined;
      if (isEvicted && this.#changes > 0 && this.#syncedChanges === this.#changes) return;
      await this.#use((file) => this.#sync(file));
    });
  }

  /** Waits for the operations that were requested before. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  get isEvictable(): boolean {
    return this.#descriptor !== undefined && this.#running === 0 && !this.isPinned;
  }

  /** Whether an eviction would have to sync the file. */
  get isDirty(): boolean {
    return this.#changes > this.#syncedChanges;
  }

  /** Opens the file, which acquires its first descriptor. */
  attach(): Promise<void> {
    return this.#use(() => Promise.resolve());
  }

  /**
   * Opens the file if necessary, and protects its descriptor from eviction. If opening fails, the next
   * operation reports the error.
   */
  async pin(): Promise<void> {
    this.isPinned = true;
    if (this.#closing !== undefined && this.#pending === 0) return;
    this.#pending += 1;
    await Promise.allSettled([this.attach()]);
    this.#ended();
  }

  /** Closes the descriptor. A failure is reported to the cache, and by every later sync. */
  evict(): Promise<void> {
    const file = this.#descriptor;
    invariant(file !== undefined && this.isEvictable, 'an evicted file is idle', { path: this.path });
    this.#descriptor = undefined;
    this.#evicting = this.#detach(file).finally(() => {
      this.#evicting = undefined;
    });
    return this.#evicting;
  }

  async #detach(file: DiskFile): Promise<void> {
    try {
      try {
        if (this.isDirty) await this.#sync(file);
      } finally {
        await file.close();
      }
    } catch (cause) {
      this.#failure ??= { cause };
      this.#descriptors.failed(cause);
    }
  }

  #sync(file: DiskFile): Promise<void> {
    return this.#descriptors.limitSync(this, () => this.#syncNow(file));
  }

  async #syncNow(file: DiskFile): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.cause;
    const changes = this.#changes;
    try {
      await file.sync();
    } catch (cause) {
      this.#failure = { cause };
      throw cause;
    }
    this.#syncedChanges = Math.max(this.#syncedChanges, changes);
  }

  async #run<T>(name: string, operation: () => Promise<T>): Promise<T> {
    if (this.#closing !== undefined) throw new DiskError('EINVAL', this.path, name);
    this.#pending += 1;
    try {
      return await this.#descriptors.run(this, operation, name === 'sync');
    } finally {
      this.#ended();
    }
  }

  #ended(): void {
    this.#pending -= 1;
    if (this.#pending === 0) this.#onIdle?.();
  }

  async #use<T>(operation: (file: DiskFile) => Promise<T>, isChange = false): Promise<T> {
    this.#running += 1;
    try {
      const file = this.#descriptor ?? (await (this.#attaching ??= this.#attach()));
      this.#descriptors.used(this);
      return await operation(file);
    } finally {
      this.#running -= 1;
      if (isChange) this.#changes += 1;
    }
  }

  async #attach(): Promise<DiskFile> {
    try {
      if (this.#evicting !== undefined) await this.#evicting;
      this.#descriptor = await this.#descriptors.acquire(this, this.#mode);
      // Only the first open may create the file. If the file is removed later, reopening must fail instead of
      // creating an empty file.
      if (this.#mode === 'create') this.#mode = 'write';
      return this.#descriptor;
    } finally {
      this.#attaching = undefined;
    }
  }

  async #close(): Promise<void> {
    while (this.#pending > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    const file = this.#descriptor;
    this.#descriptor = undefined;
    try {
      await (file?.close() ?? this.#evicting);
    } finally {
      this.#descriptors.closed(this);
    }
  }
}
