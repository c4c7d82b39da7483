// An open file of a SimDisk. Reads and writes use the written layer. `sync` makes durable what was written
// before the call, but nothing that is written while it runs.

import { DiskError, type DiskFile, type OpenMode } from '@tidemark/core';
import { type ByteSlab } from './byte-slab.ts';
import { type DiskOperation } from './disk-step.ts';
import { PAGE_BYTES } from './paged-bytes.ts';
import { applyDataChange, type DataChange, type FileNode } from './sim-inode.ts';

/** The disk's interface for open files. */
export interface DiskSteps {
  /** Memory for written bytes. */
  readonly slab: ByteSlab;
  step<T>(
    operation: DiskOperation,
    path: string,
    bytes: number,
    effect: () => T,
    onFault: (() => void) | undefined,
    onDone: () => void,
  ): Promise<T>;
  /** The sequence number of the next change on this disk. */
  nextOrder(): number;
  currentOrder(): number;
  /** A sync of the file has failed, and the unsynced changes are lost. */
  syncFailed(file: FileNode): void;
  /** A sync of the file succeeds. */
  synced(file: FileNode, path: string): void;
  /** Modification time for changes. */
  wallMs(): number;
  spareBytes(): number;
  used(bytes: number): void;
  /** How many of `bytes` the next write accepts. */
  shortened(bytes: number): number;
}

export class SimDiskFile implements DiskFile {
  readonly path: string;
  readonly #disk: DiskSteps;
  readonly #node: FileNode;
  readonly #mode: OpenMode;
  #running = 0;
  #onIdle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(disk: DiskSteps, node: FileNode, path: string, mode: OpenMode) {
    this.#disk = disk;
    this.#node = node;
    this.path = path;
    this.#mode = mode;
    node.handles++;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#step('read', position, into.length, () => this.#node.written.read(into, position));
  }

  write(parts: readonly Uint8Array[], position: number): Promise<number> {
    let requested = 0;
    for (const part of parts) requested += part.length;
    const writing = this.#step('write', position, requested, () => {
      const bytes = this.#fitting(joined(parts, this.#disk.shortened(requested), this.#disk.slab), position);
      this.#apply({ order: this.#disk.nextOrder(), kind: 'write', position, bytes });
      return bytes.length;
    });
    // These are two steps, because a power failure can tear such a write like any other.
    return this.#mode === 'write-through'
      ? writing.then((written) => this.sync().then(() => written))
      : writing;
  }

  sync(): Promise<void> {
    const order = this.#disk.currentOrder();
    return this.#step(
      'sync',
      0,
      0,
      () => {
        this.#disk.synced(this.#node, this.path);
        this.#node.commit(order);
      },
      () => {
        this.#disk.syncFailed(this.#node);
        this.#account(() => this.#node.dropUnsynced(order));
      },
    );
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#step('truncate', sizeBytes, sizeBytes, () =>
      this.#apply({ order: this.#disk.nextOrder(), kind: 'resize', sizeBytes }),
    );
  }

  sizeBytes(): Promise<number> {
    return this.#step('size', 0, 0, () => this.#node.written.sizeBytes);
  }

  /** Waits for operations in progress. */
  close(): Promise<void> {
    const idle =
      this.#running === 0 ? Promise.resolve() : new Promise<void>((resolve) => (this.#onIdle ??= resolve));
    this.#closing ??= idle.then(() => {
      this.#node.handles--;
      if (!this.#node.linked && this.#node.handles === 0) {
        this.#disk.used(-this.#node.written.allocatedBytes);
      }
    });
    return this.#closing;
  }

  #step<T>(
    operation: DiskOperation,
    position: number,
    bytes: number,
    effect: () => T,
    onFault?: () => void,
  ): Promise<T> {
    const isWriting = operation === 'write' || operation === 'truncate';
    const isValid =
      this.#closing === undefined &&
      (this.#mode !== 'read' || !isWriting) &&
      Number.isSafeInteger(position) &&
      position >= 0;
    if (!isValid) return Promise.reject(new DiskError('EINVAL', this.path, operation));
    this.#running++;
    return this.#disk.step(operation, this.path, bytes, effect, onFault, this.#done);
  }

  readonly #done = (): void => {
    if (--this.#running === 0) this.#onIdle?.();
  };

  /** Limits the bytes to the available space. */
  #fitting(bytes: Uint8Array, position: number): Uint8Array {
    const spare = this.#disk.spareBytes();
    if (spare === Infinity) return bytes;
    let length = bytes.length;
    while (length > 0 && this.#node.written.missingBytes(position, length) > spare) {
      // Cut at a page boundary: the last page is written completely or not at all.
      const cut = (position + length - 1) % PAGE_BYTES;
      length = Math.max(0, length - 1 - cut);
    }
    if (length === 0 && bytes.length > 0) throw new DiskError('ENOSPC', this.path, 'write');
    return bytes.subarray(0, length);
  }

  #apply(change: DataChange): void {
    const { written, unsynced } = this.#node;
    unsynced.push(change);
    const before = written.allocatedBytes;
    applyDataChange(written, change);
    this.#node.modifiedMs = this.#disk.wallMs();
    this.#disk.used(written.allocatedBytes - before);
  }

  #account(change: () => void): void {
    const before = this.#node.written.allocatedBytes;
    change();
    this.#disk.used(this.#node.written.allocatedBytes - before);
  }
}

/** Copies the first `length` bytes of the parts. */
function joined(parts: readonly Uint8Array[], length: number, slab: ByteSlab): Uint8Array {
  const bytes = slab.take(length);
  let at = 0;
  for (const part of parts) {
    const taken = part.length <= length - at ? part : part.subarray(0, length - at);
    bytes.set(taken, at);
    at += taken.length;
  }
  return bytes;
}
