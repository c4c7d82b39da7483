// SimKeyValueStore: core's KeyValueStore in memory. Calls take effect in call order, each at a moment
// determined by the seed (an event in simulated time, or a microtask without a clock). A power failure keeps
// every batch up to the last one written with `sync`. Of the later batches, including those in progress, a
// random number survives, oldest first.

import {
  DiskError,
  invariant,
  type KeyValueEntry,
  type KeyValueIterator,
  type KeyValueRange,
  type KeyValueStore,
  type KeyValueWrite,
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
import type { SimTime } from './sim-clock.ts';
import { SimPrng } from './sim-prng.ts';
import type { CrashMode } from './state-after-crash.ts';
import type { Trace } from './trace.ts';

export interface SimKeyValueStoreOptions {
  /** Without a clock, calls take effect in a microtask. For tests that do not depend on time. */
  readonly clock?: SimTime;
  readonly prng?: SimPrng;
  /** Default: the clock's trace. */
  readonly trace?: Trace;
  /** The path in steps, errors and the trace. Default: 'store'. */
  readonly name?: string;
  /**
   * Capacity for keys and values in bytes. Writes beyond it fail with ENOSPC until there is space. Default:
   * unlimited.
   */
  readonly capacityBytes?: number;
  /**
   * Duration of a call in milliseconds, by operation (`read`, `write`, or `sync` for a write with `sync`) and
   * size.
   */
  readonly latencyMs?: (operation: DiskOperation, bytes: number, prng: SimPrng) => number;
  /** Holds a call, and all later ones, while the device hangs. Requires a clock. */
  readonly hang?: DiskHang;
}

const defaultLatencyMs = (operation: DiskOperation, bytes: number, prng: SimPrng): number =>
  operation === 'sync' ? 0.2 + prng.below(2000) / 1000 : 0.01 + bytes / 1e6 + prng.below(100) / 1000;

/** A key as a string with one UTF-16 unit per byte, so that strings sort like the bytes. */
type Name = string;
type Change = readonly [Name, KeyValueEntry | undefined];
type Entries = Map<Name, KeyValueEntry>;

interface Job {
  readonly operation: DiskOperation;
  readonly bytes: number;
  /** Undefined for a read. */
  readonly changes: readonly Change[] | undefined;
  readonly takeEffect: () => void;
  readonly succeed: () => void;
  readonly reject: (error: unknown) => void;
}

export class SimKeyValueStore implements KeyValueStore {
  capacityBytes: number;
  readonly name: string;
  readonly #options: SimKeyValueStoreOptions;
  readonly #prng: SimPrng;
  readonly #slab = new ByteSlab();
  readonly #observers = new Set<StepObserver>();
  readonly #faults = new FaultPlan();
  #entries: Entries = new Map();
  /** The changes that undo each batch since the last durable one, oldest first. */
  #unsynced: (readonly Change[])[] = [];
  /** Calls in progress, in call order. */
  readonly #jobs: Job[] = [];
  /**
   * The last failed batch, if no batch has succeeded since. Readers do not see it, but it may exist after a
   * crash.
   */
  #struck: readonly Change[] | undefined;
  #failure: DiskError | undefined;
  /** Number of writes that failed with ENOSPC. Each one invalidates the existing iterators. */
  #rejections = 0;
  #lastDueMs = 0;
  #last: Promise<unknown> = Promise.resolve();
  #stepCount = 0;
  #usedBytes = 0;
  #closed = false;
  #dead = false;

  constructor(options: SimKeyValueStoreOptions = {}) {
    this.#options = options;
    this.#prng = options.prng ?? new SimPrng(1);
    this.name = options.name ?? 'store';
    this.capacityBytes = options.capacityBytes ?? Infinity;
  }

  /** Number of steps that took effect or failed because of a fault. */
  get stepCount(): number {
    return this.#stepCount;
  }

  /** Size of keys and values. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Returns a function that removes the observer. An observer may fork or crash this store and the node's
   * disk.
   */
  observe(observer: StepObserver): () => void {
    this.#observers.add(observer);
    return () => this.#observers.delete(observer);
  }

  /** Makes later calls fail. Without an operation, the fault applies to writes with and without `sync`. */
  inject(fault: InjectedFault): void {
    this.#faults.add(fault);
  }

  clearFaults(): void {
    this.#faults.clear();
  }

  /**
   * Returns a store with what a power failure at this moment would leave. This store continues to work.
   * `nothing` keeps the batches up to the last durable one. `all` keeps all later ones, too, including those
   * that failed or are in progress. All other modes keep a random number of these, oldest first.
   */
  fork(mode: CrashMode, prng: SimPrng, options: SimKeyValueStoreOptions = {}): SimKeyValueStore {
    const underWay = this.#struck === undefined ? [] : [this.#struck];
    if (this.#failure === undefined) {
      for (const { changes } of this.#jobs) if (changes !== undefined) underWay.push(changes);
    }
    const written = this.#unsynced.length;
    const most = written + underWay.length;
    const kept = mode === 'nothing' ? 0 : mode === 'all' ? most : prng.below(most + 1);
    const store = new SimKeyValueStore({ name: this.name, ...options });
    store.#entries = new Map(this.#entries);
    store.#usedBytes = this.#usedBytes;
    for (let at = written - 1; at >= kept; at--) store.#apply(this.#unsynced[at]!);
    for (let at = written; at < kept; at++) store.#apply(underWay[at - written]!);
    return store;
  }

  /**
   * Simulates a power failure. This store fails with EIO from now on. Returns a new store with what survived.
   */
  crash(mode: CrashMode, prng: SimPrng, options: SimKeyValueStoreOptions = {}): SimKeyValueStore {
    const store = this.fork(mode, prng, options);
    this.kill();
    return store;
  }

  /** Makes every call in progress fail with EIO. */
  kill(): void {
    this.#dead = true;
  }

  /** All entries, in key order. */
  contents(): readonly KeyValueEntry[] {
    return sorted(this.#entries);
  }

  write(writes: readonly KeyValueWrite[], { sync }: { readonly sync: boolean }): Promise<void> {
    let bytes = 0;
    const changes = writes.map(({ key, value }): Change => {
      bytes += key.length + (value?.length ?? 0);
      return [
        nameOf(key),
        value === undefined ? undefined : { key: this.#slab.copy(key), value: this.#slab.copy(value) },
      ];
    });
    return this.#call(sync ? 'sync' : 'write', bytes, changes, () => {
      const undo = this.#apply(changes);
      if (sync) this.#unsynced = [];
      else this.#unsynced.push(undo);
    });
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const name = nameOf(key);
    return this.#call('read', key.length, undefined, () => {
      const entry = this.#entries.get(name);
      return entry && this.#slab.copy(entry.value);
    });
  }

  iterate(range: KeyValueRange): KeyValueIterator {
    const from = nameOf(range.from);
    const to = nameOf(range.to);
    const entries = this.#call('read', 0, undefined, () => sorted(this.#entries, from, to));
    // `next` reports the failure.
    entries.catch(() => undefined);
    const rejections = this.#rejections;
    return new SimIterator(entries, this.name, () => {
      this.#check('iterate');
      if (this.#rejections > rejections) throw new DiskError('ENOSPC', this.name, 'next');
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#last;
  }

  #call<T>(
    operation: DiskOperation,
    bytes: number,
    changes: readonly Change[] | undefined,
    effect: () => T,
  ): Promise<T> {
    const work = new Promise<T>((resolve, reject) => {
      this.#check(operation);
      if (changes?.some(([name]) => name === '') === true) {
        throw new DiskError('EINVAL', this.name, `${operation} (of an empty key)`);
      }
      let result: T;
      const takeEffect = (): void => {
        result = effect();
      };
      this.#jobs.push({
        operation,
        bytes,
        changes,
        takeEffect,
        succeed: () => resolve(result),
        reject,
      });
      this.#schedule(operation, bytes);
    });
    const settled = (): void => undefined;
    this.#last = work.then(settled, settled);
    return work;
  }

  /** Each event runs the oldest call, so that rounding of times cannot reorder calls. */
  #schedule(operation: DiskOperation, bytes: number): void {
    const { clock, latencyMs = defaultLatencyMs } = this.#options;
    if (clock === undefined) {
      queueMicrotask(() => this.#runOldest());
      return;
    }
    const nowMs = clock.monotonicMs();
    this.#lastDueMs = Math.max(this.#lastDueMs, nowMs + latencyMs(operation, bytes, this.#prng));
    clock.after(this.#lastDueMs - nowMs, () => this.#runOldest());
  }

  #runOldest(): void {
    // The job stays in the queue until it takes effect, so that a fork before that treats it as in progress.
    const job = this.#jobs[0];
    invariant(job !== undefined, 'an event of a simulated store without a call');
    const { clock, hang } = this.#options;
    if (hang?.holds(job.operation, () => clock?.after(0, () => this.#runOldest())) === true) return;
    try {
      this.#run(job);
    } catch (error) {
      if (this.#jobs[0] === job) this.#jobs.shift();
      if (!(error instanceof DiskError)) throw error;
      job.reject(error);
    }
  }

  #run(job: Job): void {
    const { operation, bytes, changes } = job;
    this.#checkAlive(operation);
    if (changes !== undefined && this.#failure !== undefined) {
      throw new DiskError(this.#failure.code, this.name, `${operation} (after a failed write)`);
    }
    const step: DiskStep = { number: ++this.#stepCount, operation, path: this.name, bytes };
    const { trace = this.#options.clock?.trace } = this.#options;
    trace?.note('store', this.name, step.number, operation, bytes);
    for (const observer of this.#observers) observer(step, 'before');
    this.#checkAlive(operation);
    const fault = this.#faults.strike(step)?.error ?? this.#outOfSpace(changes);
    if (fault !== undefined) {
      // Like LevelDB, do not report whether the write or the sync failed.
      const error = new DiskError(fault, this.name, changes === undefined ? operation : 'write');
      if (changes !== undefined) {
        this.#struck = changes;
        if (fault === 'ENOSPC') this.#rejections += 1;
        else this.#failure = error;
      }
      throw error;
    }
    this.#jobs.shift();
    if (changes !== undefined) this.#struck = undefined;
    job.takeEffect();
    for (const observer of this.#observers) observer(step, 'after');
    this.#checkAlive(operation);
    job.succeed();
  }

  #outOfSpace(changes: readonly Change[] | undefined): 'ENOSPC' | undefined {
    if (changes === undefined || this.capacityBytes === Infinity) return undefined;
    const more = changes.reduce((sum, [, entry]) => sum + sizeOf(entry), 0);
    return this.#usedBytes + more > this.capacityBytes ? 'ENOSPC' : undefined;
  }

  /** Returns the changes that undo these. */
  #apply(changes: readonly Change[]): readonly Change[] {
    const undo: Change[] = [];
    for (const [name, entry] of changes) {
      const before = this.#entries.get(name);
      undo.push([name, before]);
      this.#usedBytes += sizeOf(entry) - sizeOf(before);
      if (entry === undefined) this.#entries.delete(name);
      else this.#entries.set(name, entry);
    }
    return undo.reverse();
  }

  #check(operation: string): void {
    this.#checkAlive(operation);
    if (this.#closed) throw new DiskError('EINVAL', this.name, `${operation} (after close)`);
  }

  #checkAlive(operation: string): void {
    if (this.#dead) throw new DiskError('EIO', this.name, `${operation} (after the crash)`);
  }
}

class SimIterator implements KeyValueIterator {
  readonly #entries: Promise<readonly KeyValueEntry[]>;
  readonly #name: string;
  readonly #check: () => void;
  #at = 0;
  #closed = false;

  constructor(entries: Promise<readonly KeyValueEntry[]>, name: string, check: () => void) {
    this.#entries = entries;
    this.#name = name;
    this.#check = check;
  }

  async next(maxBytes: number): Promise<readonly KeyValueEntry[]> {
    this.#checkOpen();
    const entries = await this.#entries;
    this.#checkOpen();
    const from = this.#at;
    let bytes = 0;
    while (this.#at < entries.length) {
      bytes += sizeOf(entries[this.#at]);
      if (bytes > maxBytes && this.#at > from) break;
      this.#at++;
    }
    return entries
      .slice(from, this.#at)
      .map(({ key, value }) => ({ key: copyOf(key), value: copyOf(value) }));
  }

  close(): Promise<void> {
    this.#closed = true;
    return Promise.resolve();
  }

  #checkOpen(): void {
    this.#check();
    if (this.#closed) throw new DiskError('EINVAL', this.#name, 'next (after close)');
  }
}

function nameOf(key: Uint8Array): Name {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}

/** Always returns a plain Uint8Array. `slice` of a Buffer would not copy. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

function sizeOf(entry: KeyValueEntry | undefined): number {
  return entry === undefined ? 0 : entry.key.length + entry.value.length;
}

function sorted(entries: Entries, from?: Name, to?: Name): KeyValueEntry[] {
  const names = [...entries.keys()].filter(
    (name) => (from === undefined || name >= from) && (to === undefined || name < to),
  );
  return names.sort().map((name) => entries.get(name)!);
}
