// An open file of a NodeDisk. It uses a file descriptor and the callback API, because a small read or write
// takes 21 µs this way and 29 µs with a FileHandle (Node 20). From 64 KiB on there is no difference. The
// descriptor is closed only when all operations on it have finished: the system reuses its number
// immediately, so a late write could go to another file.

import { close, fdatasync, fstat, ftruncate, read, write, writev } from 'node:fs';
import { DiskError, type DiskFile, type OpenMode } from '@tidemark/core';
import { diskError } from './node-disk-errors.ts';

/** On macOS, O_DSYNC does not flush the cache of the drive, while Node's fdatasync does. */
export const HAS_DURABLE_WRITES = process.platform === 'linux';

/** Called with the duration of each successful fdatasync or durable write, in ms. */
export type SyncObserver = (durationMs: number) => void;

export class NodeDiskFile implements DiskFile {
  readonly path: string;
  readonly #descriptor: number;
  readonly #mode: OpenMode;
  readonly #onSync: SyncObserver | undefined;
  #running = 0;
  #closing: Promise<void> | undefined;
  #onIdle: (() => void) | undefined;

  constructor(path: string, descriptor: number, mode: OpenMode, onSync?: SyncObserver) {
    this.path = path;
    this.#descriptor = descriptor;
    this.#mode = mode;
    this.#onSync = onSync;
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    this.#check('read', position);
    let done = 0;
    // The kernel may return fewer bytes than requested before the end of the file, for example above 2 GiB or
    // after a signal.
    while (done < into.length) {
      const length = await this.#call<number>('read', (settled) =>
        read(this.#descriptor, into, done, into.length - done, position + done, settled),
      );
      if (length === 0) break;
      done += length;
    }
    return done;
  }

  write(parts: readonly Uint8Array[], position: number): Promise<number> {
    return this.#mode === 'write-through'
      ? this.#writeThrough(parts, position)
      : this.#write(parts, position);
  }

  async #writeThrough(parts: readonly Uint8Array[], position: number): Promise<number> {
    const startedMs = performance.now();
    const written = await this.#write(parts, position);
    if (HAS_DURABLE_WRITES) this.#onSync?.(performance.now() - startedMs);
    else await this.sync();
    return written;
  }

  #write(parts: readonly Uint8Array[], position: number): Promise<number> {
    if (!this.#allows(position, true)) return Promise.reject(new DiskError('EINVAL', this.path, 'write'));
    const filled = parts.filter((part) => part.length > 0);
    const [first] = filled;
    if (first === undefined) return Promise.resolve(0);
    // Even small writes use the thread pool. On the event loop, a write that hangs would keep the node from
    // reporting its disk.
    return this.#call<number>('write', (settled) => {
      if (filled.length === 1) write(this.#descriptor, first, 0, first.length, position, settled);
      else writev(this.#descriptor, filled, position, settled);
    });
  }

  async sync(): Promise<void> {
    this.#check('sync', 0);
    const startedMs = performance.now();
    await this.#call<undefined>('sync', (settled) => fdatasync(this.#descriptor, settled));
    this.#onSync?.(performance.now() - startedMs);
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#check('truncate', sizeBytes, true);
    await this.#call<undefined>('truncate', (settled) => ftruncate(this.#descriptor, sizeBytes, settled));
  }

  async sizeBytes(): Promise<number> {
    this.#check('size', 0);
    return this.#call<number>('size', (settled) =>
      fstat(this.#descriptor, (error, stats) => settled(error, error === null ? stats.size : undefined)),
    );
  }

  async isDirectory(): Promise<boolean> {
    return this.#call<boolean>('open', (settled) =>
      fstat(this.#descriptor, (error, stats) =>
        settled(error, error === null ? stats.isDirectory() : undefined),
      ),
    );
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    if (this.#running > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    await new Promise<void>((resolve, reject) =>
      close(this.#descriptor, (error) => {
        if (error === null) resolve();
        else reject(diskError(error, this.path, 'close'));
      }),
    );
  }

  #check(operation: string, position: number, writing = false): void {
    if (!this.#allows(position, writing)) throw new DiskError('EINVAL', this.path, operation);
  }

  #allows(position: number, writing: boolean): boolean {
    return (
      this.#closing === undefined &&
      (this.#mode !== 'read' || !writing) &&
      Number.isSafeInteger(position) &&
      position >= 0
    );
  }

  #call<T>(
    operation: string,
    start: (settled: (error: NodeJS.ErrnoException | null, value?: T) => void) => void,
  ): Promise<T> {
    this.#running++;
    return new Promise<T>((resolve, reject) => {
      start((error, value) => {
        if (--this.#running === 0) this.#onIdle?.();
        if (error === null) resolve(value as T);
        else reject(diskError(error, this.path, operation));
      });
    });
  }
}
