// SimDisk: core's Disk in memory, with a page cache that a power failure clears. Every operation is a step
// that takes effect at one moment. The seed determines this moment (an event of the SimClock, or a microtask
// without a clock). Tests can observe a step, make it fail or crash after it. `CrashMode` decides which
// unsynced bytes and names are lost.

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
import { ByteSlab } from './byte-slab.ts';
import type { DiskHang } from './disk-hang.ts';
import {
  FaultPlan,
  type DiskOperation,
  type DiskStep,
  type InjectedFault,
  type StepObserver,
} from './disk-step.ts';
import { applyFileDamage, type FileDamage } from './file-damage.ts';
import { PAGE_BYTES } from './paged-bytes.ts';
import { DEFAULT_WALL_MS, type SimTime } from './sim-clock.ts';
import { SimDiskFile, type DiskSteps } from './sim-disk-file.ts';
import {
  applyNameChange,
  copyTree,
  DirectoryNode,
  FileNode,
  type NameChange,
  type Inode,
} from './sim-inode.ts';
import { SimPrng } from './sim-prng.ts';
import { stateAfterCrash, type CrashMode } from './state-after-crash.ts';
import type { Trace } from './trace.ts';

export interface SimDiskOptions {
  /** Without a clock, operations take effect in a microtask. For tests that do not depend on time. */
  readonly clock?: SimTime;
  readonly prng?: SimPrng;
  /** Default: the clock's trace. */
  readonly trace?: Trace;
  /**
   * Capacity in bytes, in whole pages of 4 KiB. When it is exceeded, writes are shortened, then fail with
   * ENOSPC. Default: unlimited.
   */
  readonly capacityBytes?: number;
  /** One in this many writes is short. Default: 0, none. */
  readonly shortWriteOneIn?: number;
  /** Holds operations while the device hangs. Requires a clock. */
  readonly hang?: DiskHang;
  /** Duration of an operation in milliseconds, by operation and size. */
  readonly latencyMs?: (operation: DiskOperation, bytes: number, prng: SimPrng) => number;
  /**
   * Called when a sync succeeds for a file with an earlier failed sync. A program that relies on this sync
   * would count lost pages as durable.
   */
  readonly onSyncAfterFailure?: (path: string) => void;
}

export const defaultLatencyMs = (operation: DiskOperation, bytes: number, prng: SimPrng): number =>
  operation === 'sync' || operation === 'syncDirectory'
    ? 0.2 + prng.below(2000) / 1000
    : 0.01 + bytes / 1e6 + prng.below(100) / 1000;

const MAX_REMEMBERED_PATHS = 1_000;

export class SimDisk implements Disk {
  capacityBytes: number;
  /** The size that `space` reports. Other programs use the part beyond `capacityBytes`. */
  totalBytes = 2 ** 40;
  shortWriteOneIn: number;
  readonly #options: SimDiskOptions;
  readonly #prng: SimPrng;
  readonly #locks = new Set<string>();
  readonly #observers = new Set<StepObserver>();
  readonly #faults = new FaultPlan();
  /** Files with a failed sync. */
  readonly #unsynced = new WeakSet<FileNode>();
  /** Parsed paths. Only a few paths are used, again and again. */
  readonly #segments = new Map<string, readonly string[]>();
  #root = new DirectoryNode();
  #names: NameChange[] = [];
  #order = 0;
  #stepCount = 0;
  #usedBytes = 0;
  #dead = false;

  constructor(options: SimDiskOptions = {}) {
    this.#options = options;
    this.#prng = options.prng ?? new SimPrng(1);
    this.capacityBytes = options.capacityBytes ?? Infinity;
    this.shortWriteOneIn = options.shortWriteOneIn ?? 0;
  }

  /** Number of steps that took effect or failed because of a fault. */
  get stepCount(): number {
    return this.#stepCount;
  }

  /** Space used by written content, in whole pages. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  #wallMs(): number {
    return this.#options.clock?.wallMs() ?? DEFAULT_WALL_MS;
  }

  /** Returns a function that removes the observer. */
  observe(observer: StepObserver): () => void {
    this.#observers.add(observer);
    return () => this.#observers.delete(observer);
  }

  /** Makes later steps fail. A failed `sync` also loses the pages that it was supposed to make durable. */
  inject(fault: InjectedFault): void {
    this.#faults.add(fault);
  }

  clearFaults(): void {
    this.#faults.clear();
  }

  /** Returns a disk with what a power failure at this moment would leave. This disk continues to work. */
  fork(mode: CrashMode, prng: SimPrng, options: SimDiskOptions = {}): SimDisk {
    const disk = new SimDisk(options);
    disk.#root = stateAfterCrash(this.#root, this.#names, mode, prng);
    for (const node of nodesUnder(disk.#root)) {
      if (node.kind === 'file') disk.#usedBytes += node.written.allocatedBytes;
    }
    return disk;
  }

  /**
   * Simulates a power failure. This disk and its handles fail with EIO from now on. Returns a new disk with
   * what survived.
   */
  crash(mode: CrashMode, prng: SimPrng, options: SimDiskOptions = {}): SimDisk {
    const disk = this.fork(mode, prng, options);
    this.kill();
    return disk;
  }

  /**
   * Returns the disk as the next process finds it after the previous one was killed. Written data is not
   * lost, and unsynced data remains unsynced. Operations in progress never take effect if their clock is
   * dead, too. This disk must not be used any more.
   */
  passOn(options: SimDiskOptions = {}): SimDisk {
    const disk = new SimDisk(options);
    disk.#root = this.#root;
    disk.#names = this.#names;
    disk.#order = this.#order;
    disk.#usedBytes = this.#usedBytes;
    return disk;
  }

  /** Like `passOn`, but this disk continues to work, and the two do not affect each other. */
  copy(options: SimDiskOptions = {}): SimDisk {
    const disk = this.passOn(options);
    const { root, names } = copyTree(this.#root, this.#names);
    disk.#root = root;
    disk.#names = names;
    return disk;
  }

  /** Makes every handle and every operation in progress fail with EIO. */
  kill(): void {
    this.#dead = true;
  }

  /** The written content of every file, sorted by path. Directories appear as `path/` without bytes. */
  contents(): Map<string, Uint8Array> {
    const found: [string, Uint8Array][] = [];
    const walk = (directory: DirectoryNode, path: string): void => {
      for (const [name, node] of directory.written) {
        if (node.kind === 'file') found.push([path + name, node.written.toBytes()]);
        else {
          found.push([`${path}${name}/`, new Uint8Array(0)]);
          walk(node, `${path}${name}/`);
        }
      }
    };
    walk(this.#root, '');
    return new Map(found.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /**
   * The total size of a directory's files with this suffix, and the part of it that is synced. 0 if the
   * directory does not exist.
   */
  fileSizes(path: string, suffix: string): { writtenBytes: number; syncedBytes: number } {
    const directory = this.#lookup(this.#segmentsOf(path, 'list'));
    const sizes = { writtenBytes: 0, syncedBytes: 0 };
    if (directory?.kind !== 'directory') return sizes;
    for (const [name, node] of directory.written) {
      if (node.kind !== 'file' || !name.endsWith(suffix)) continue;
      sizes.writtenBytes += node.written.sizeBytes;
      sizes.syncedBytes += Math.min(node.written.sizeBytes, node.durable.sizeBytes);
    }
    return sizes;
  }

  /**
   * Durably replaces the content of a file, or removes it, as a defect or an operator could while no process
   * uses the disk.
   */
  damage(path: string, damage: FileDamage): void {
    const { parent, name } = this.#locate(path, 'damage');
    const old = parent.written.get(name);
    if (old?.kind !== 'file') throw absent(path);
    const bytes = applyFileDamage(old.written.toBytes(), damage);
    const node = bytes === undefined ? undefined : FileNode.with(bytes, old.modifiedMs);
    this.#change([{ directory: parent, name, node }]);
    this.#commitNames(parent, this.#order);
    this.#unlinked(old);
    this.#usedBytes += node?.written.allocatedBytes ?? 0;
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#step('open', path, 0, () => {
      const { parent, name } = this.#locate(path, 'open');
      let node = parent.written.get(name);
      if (node === undefined) {
        if (mode !== 'create') throw absent(path);
        node = new FileNode();
        this.#change([{ directory: parent, name, node }]);
      }
      if (node.kind === 'directory') throw new DiskError('EINVAL', path, 'open');
      return new SimDiskFile(this.#steps, node, path, mode);
    });
  }

  async list(path: string): Promise<readonly DirectoryEntry[]> {
    return this.#step('list', path, 0, () =>
      [...this.#directory(path, 'list').written]
        .map(([name, node]): DirectoryEntry => ({ name, kind: node.kind }))
        .sort((a, b) => (a.name < b.name ? -1 : 1)),
    );
  }

  async makeDirectory(path: string): Promise<void> {
    return this.#step('makeDirectory', path, 0, () => {
      let directory = this.#root;
      for (const name of this.#segmentsOf(path, 'makeDirectory')) {
        let next = directory.written.get(name);
        if (next?.kind === 'file') throw new DiskError('EEXIST', path, 'makeDirectory');
        if (next === undefined) {
          next = new DirectoryNode();
          this.#change([{ directory, name, node: next }]);
          this.#commitNames(directory, this.#order);
        }
        directory = next;
      }
    });
  }

  async rename(from: string, to: string): Promise<void> {
    return this.#step('rename', `${from} -> ${to}`, 0, () => {
      const source = this.#locate(from, 'rename');
      const target = this.#locate(to, 'rename');
      const node = source.parent.written.get(source.name);
      const replaced = target.parent.written.get(target.name);
      if (node === undefined) throw new DiskError('ENOENT', from, 'rename');
      if (replaced === node) return;
      if (node.kind === 'directory' && `${to}/`.startsWith(`${from}/`)) {
        throw new DiskError('EINVAL', to, 'rename');
      }
      if (replaced !== undefined) this.#checkReplaceable(node, replaced, to);
      this.#change([
        { directory: source.parent, name: source.name, node: undefined },
        { directory: target.parent, name: target.name, node },
      ]);
      if (replaced?.kind === 'file') this.#unlinked(replaced);
    });
  }

  async removeFile(path: string): Promise<void> {
    return this.#step('remove', path, 0, () => {
      const { parent, name } = this.#locate(path, 'removeFile');
      const node = parent.written.get(name);
      if (node === undefined) throw new DiskError('ENOENT', path, 'removeFile');
      if (node.kind === 'directory') throw new DiskError('EINVAL', path, 'removeFile');
      this.#change([{ directory: parent, name, node: undefined }]);
      this.#unlinked(node);
    });
  }

  /**
   * Removes each name in its own step, leaves first, like the system calls. A crash can occur between them.
   */
  async removeTree(path: string): Promise<void> {
    const segments = this.#segmentsOf(path, 'removeTree');
    if (segments.length === 0) throw new DiskError('EINVAL', path, 'removeTree');
    const node = this.#lookup(segments);
    if (node === undefined) return;
    if (node.kind === 'directory') {
      for (const name of [...node.written.keys()].sort()) await this.removeTree(`${path}/${name}`);
    }
    await this.#step('remove', path, 0, () => {
      const { parent, name } = this.#locate(path, 'removeTree');
      const found = parent.written.get(name);
      if (found === undefined) return;
      this.#change([{ directory: parent, name, node: undefined }]);
      if (found.kind === 'file') this.#unlinked(found);
    });
  }

  async stat(path: string): Promise<FileStat | undefined> {
    return this.#step('stat', path, 0, () => {
      const node = this.#lookup(this.#segmentsOf(path, 'stat'));
      if (node === undefined) return undefined;
      const { kind } = node;
      return kind === 'file'
        ? { kind, sizeBytes: node.written.sizeBytes, modifiedMs: node.modifiedMs }
        : { kind, sizeBytes: PAGE_BYTES, modifiedMs: this.#wallMs() };
    });
  }

  async setModified(path: string, modifiedMs: number): Promise<void> {
    return this.#step('stat', path, 0, () => {
      const node = this.#lookup(this.#segmentsOf(path, 'setModified'));
      if (node?.kind !== 'file') throw new DiskError('ENOENT', path, 'setModified');
      node.modifiedMs = modifiedMs;
    });
  }

  async syncDirectory(path: string): Promise<void> {
    // Only changes made before the call become durable.
    const order = this.#order;
    return this.#step('syncDirectory', path, 0, () =>
      this.#commitNames(this.#directory(path, 'syncDirectory'), order),
    );
  }

  /** This is not a step: it takes no time, and never hangs or fails. */
  space(): Promise<FileSystemSpace | undefined> {
    const { totalBytes, capacityBytes } = this;
    const usableBytes = Math.max(0, Math.min(totalBytes, capacityBytes) - this.#usedBytes);
    return Promise.resolve({ totalBytes, usableBytes });
  }

  async lockDirectory(path: string): Promise<DirectoryLock> {
    return this.#step('lock', path, 0, () => {
      this.#directory(path, 'lockDirectory');
      const key = this.#segmentsOf(path, 'lockDirectory').join('/');
      if (this.#locks.has(key)) throw new DiskError('ELOCKED', path, 'lockDirectory');
      this.#locks.add(key);
      let held = true;
      return {
        release: (): Promise<void> => {
          if (held) this.#locks.delete(key);
          held = false;
          return Promise.resolve();
        },
      };
    });
  }

  /** The interface for open files. */
  readonly #steps: DiskSteps = {
    slab: new ByteSlab(),
    step: (operation, path, bytes, effect, onFault, onDone) =>
      this.#step(operation, path, bytes, effect, onFault, onDone),
    nextOrder: () => this.#order++,
    currentOrder: () => this.#order,
    syncFailed: (file) => void this.#unsynced.add(file),
    synced: (file, path) => {
      if (this.#unsynced.has(file)) this.#options.onSyncAfterFailure?.(path);
    },
    wallMs: () => this.#wallMs(),
    spareBytes: () => this.capacityBytes - this.#usedBytes,
    used: (bytes) => {
      this.#usedBytes += bytes;
    },
    shortened: (bytes) =>
      bytes > 1 && this.#prng.chance(this.shortWriteOneIn) ? 1 + this.#prng.below(bytes - 1) : bytes,
  };

  /** `onDone` runs when the step has succeeded or failed, before its promise settles. */
  #step<T>(
    operation: DiskOperation,
    path: string,
    bytes: number,
    effect: () => T,
    onFault?: () => void,
    onDone?: () => void,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#dead) {
        onDone?.();
        throw this.#deadError(path, operation);
      }
      const { clock, hang, latencyMs = defaultLatencyMs } = this.#options;
      const happen = (): void => {
        if (hang?.isActive === true && hang.holds(operation, () => clock?.after(0, happen))) return;
        let result: T;
        try {
          result = this.#happen(operation, path, bytes, effect, onFault);
        } catch (error) {
          onDone?.();
          reject(error instanceof Error ? error : new Error(String(error)));
          return;
        }
        onDone?.();
        resolve(result);
      };
      // Node's `queueMicrotask` has the same order, but creates an async resource for each call.
      if (clock === undefined) void Promise.resolve().then(happen);
      else clock.after(latencyMs(operation, bytes, this.#prng), happen);
    });
  }

  #happen<T>(
    operation: DiskOperation,
    path: string,
    bytes: number,
    effect: () => T,
    onFault: (() => void) | undefined,
  ): T {
    this.#checkAlive(path, operation);
    const number = ++this.#stepCount;
    (this.#options.trace ?? this.#options.clock?.trace)?.note('disk', number, operation, path, bytes);
    if (this.#observers.size === 0 && this.#faults.isEmpty) return effect();
    const step: DiskStep = { number, operation, path, bytes };
    for (const observer of this.#observers) observer(step, 'before');
    this.#checkAlive(path, operation);
    const fault = this.#faults.strike(step);
    if (fault !== undefined) {
      onFault?.();
      throw new DiskError(fault.error, path, operation);
    }
    const result = effect();
    for (const observer of this.#observers) observer(step, 'after');
    this.#checkAlive(path, operation);
    return result;
  }

  #checkAlive(path: string, operation: string): void {
    if (this.#dead) throw this.#deadError(path, operation);
  }

  #deadError(path: string, operation: string): DiskError {
    return new DiskError('EIO', path, `${operation} (after the crash)`);
  }

  #change(entries: NameChange['entries']): void {
    const change = { order: this.#order++, entries };
    applyNameChange(change, 'written');
    this.#names.push(change);
  }

  /**
   * A rename between two directories is one file system transaction, so syncing either directory commits it.
   */
  #commitNames(directory: DirectoryNode, order: number): void {
    if (this.#names.length === 0) return;
    this.#names = this.#names.filter((change) => {
      const durable = change.order < order && change.entries.some((entry) => entry.directory === directory);
      if (durable) applyNameChange(change, 'durable');
      return !durable;
    });
  }

  #unlinked(node: FileNode): void {
    node.linked = false;
    if (node.handles === 0) this.#usedBytes -= node.written.allocatedBytes;
  }

  #checkReplaceable(node: Inode, replaced: Inode, path: string): void {
    if (node.kind !== replaced.kind) throw new DiskError('EINVAL', path, 'rename');
    if (replaced.kind === 'directory' && replaced.written.size > 0) {
      throw new DiskError('EEXIST', path, 'rename');
    }
  }

  /** The node at the first `depth` segments of the path. */
  #lookup(segments: readonly string[], depth = segments.length): Inode | undefined {
    let node: Inode | undefined = this.#root;
    for (let at = 0; at < depth; at++) {
      node = node?.kind === 'directory' ? node.written.get(segments[at]!) : undefined;
    }
    return node;
  }

  #segmentsOf(path: string, operation: string): readonly string[] {
    let segments = this.#segments.get(path);
    if (segments !== undefined) return segments;
    segments = segmentsOf(path, operation);
    if (this.#segments.size >= MAX_REMEMBERED_PATHS) this.#segments.clear();
    this.#segments.set(path, segments);
    return segments;
  }

  #directory(path: string, operation: string): DirectoryNode {
    const node = this.#lookup(this.#segmentsOf(path, operation));
    if (node?.kind !== 'directory') throw new DiskError('ENOENT', path, operation);
    return node;
  }

  #locate(path: string, operation: string): { parent: DirectoryNode; name: string } {
    const segments = this.#segmentsOf(path, operation);
    const name = segments.at(-1);
    if (name === undefined) throw new DiskError('EINVAL', path, operation);
    const parent = this.#lookup(segments, segments.length - 1);
    if (parent?.kind !== 'directory') throw new DiskError('ENOENT', path, operation);
    return { parent, name };
  }
}

/**
 * Nodes often look for files that may not exist. The error has no stack, because collecting it is expensive,
 * and it would only show the clock.
 */
function absent(path: string): DiskError {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return new DiskError('ENOENT', path, 'open');
  } finally {
    Error.stackTraceLimit = limit;
  }
}

/** Splits a path into names. The root is `''` or `.`. */
function segmentsOf(path: string, operation: string): string[] {
  const segments = path.split('/').filter((segment) => segment !== '' && segment !== '.');
  if (path.startsWith('/') || path.includes('\0') || segments.includes('..')) {
    throw new DiskError('EACCES', path, operation);
  }
  return segments;
}

function* nodesUnder(directory: DirectoryNode): Generator<Inode> {
  for (const node of directory.written.values()) {
    yield node;
    if (node.kind === 'directory') yield* nodesUnder(node);
  }
}
