// Finds out whether this broker can use its object store. It observes the calls of all features, and tries
// the store itself when it is asked, so it notices a fault and its end even while nothing else uses the
// store.

import { withTimeout } from '@tidemark/async';
import {
  ObjectStoreError,
  type BrokerId,
  type Clock,
  type ObjectPage,
  type ObjectStore,
} from '@tidemark/core';
import type { TieringProblem } from './tiering-problems.ts';
import { isPersistent } from './write/retried-task.ts';

/** Failed deletions have their own report, and do not stop uploads, backups or reads. */
type Operation = 'list' | 'get' | 'put';

/** How long `problems` waits for a probe. The controller waits twice as long for the report of a broker. */
const PROBE_WAIT_MS = 500;
/** A store that has just responded is not probed, because providers charge for each request. */
const TRUSTED_MS = 5_000;
/** A probe without a response is reported after this time, long before its call times out. */
const SILENCE_MS = 5_000;

export class WatchedStore implements ObjectStore {
  readonly #store: ObjectStore;
  readonly #clock: Clock;
  /** A restore cannot mistake this folder for that of a cluster, whose name never contains "=". */
  readonly #folder: string;
  /** The operations whose latest calls have failed, with the last error and the number of these calls. */
  readonly #failures = new Map<Operation, { readonly error: ObjectStoreError; readonly count: number }>();
  #respondedMs = -Infinity;
  #probe: { readonly startMs: number; readonly ended: Promise<void> } | undefined;

  constructor(store: ObjectStore, clock: Clock, self: BrokerId) {
    this.#store = store;
    this.#clock = clock;
    this.#folder = `check=broker-${self}/`;
  }

  put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    return this.#observe('put', this.#store.put(key, parts));
  }

  get(key: string, position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#observe('get', this.#store.get(key, position, length, into));
  }

  list(folder: string, next?: string): Promise<ObjectPage> {
    return this.#observe('list', this.#store.list(folder, next));
  }

  delete(key: string): Promise<void> {
    return this.#store.delete(key);
  }

  close(): void {
    this.#store.close();
  }

  /** Resolves within half a second with the reason why the store cannot be used, if there is one. */
  async problems(): Promise<readonly TieringProblem[]> {
    const startMs = this.#clock.monotonicMs();
    if (this.#failures.size === 0 && startMs - this.#respondedMs < TRUSTED_MS) return [];
    const { ended } = (this.#probe ??= {
      startMs,
      ended: this.#runProbe().finally(() => (this.#probe = undefined)),
    });
    await withTimeout(
      this.#clock,
      PROBE_WAIT_MS,
      () => ended,
      () => undefined,
    );
    const cause = this.#cause;
    return cause === undefined ? [] : [{ activity: 'access', topic: '', cause }];
  }

  get #cause(): string | undefined {
    for (const { error, count } of this.#failures.values())
      if (isPersistent(error, count)) return error.message;
    if (this.#probe === undefined) return undefined;
    const silentMs = this.#clock.monotonicMs() - Math.max(this.#probe.startMs, this.#respondedMs);
    return silentMs < SILENCE_MS ? undefined : `no response for ${Math.floor(silentMs / 1_000)} s`;
  }

  /**
   * Lists a folder, and repeats each operation that has failed. So it writes only after a write has failed,
   * and always the same object, which cannot pile up if deletions fail.
   */
  async #runProbe(): Promise<void> {
    const key = `${this.#folder}object`;
    const calls: Record<Operation, () => Promise<unknown>> = {
      list: () => this.list(this.#folder),
      get: () => this.get(key, 0, 1),
      put: () => this.put(key, [Uint8Array.of(0)]).then(() => this.delete(key)),
    };
    const operations = new Set(['list', ...this.#failures.keys()] as const);
    await Promise.all([...operations].map((operation) => this.#repeat(operation, calls[operation])));
  }

  /** Repeats the call until it succeeds, or until its failure is persistent. */
  async #repeat(operation: Operation, call: () => Promise<unknown>): Promise<void> {
    for (let attempts = 1; ; attempts++) {
      try {
        await call();
        return;
      } catch (error) {
        if (!(error instanceof ObjectStoreError)) throw error;
        if (!this.#failures.has(operation) || isPersistent(error, attempts)) return;
      }
    }
  }

  async #observe<T>(operation: Operation, call: Promise<T>): Promise<T> {
    try {
      const result = await call;
      this.#noteResponse(operation);
      return result;
    } catch (error) {
      if (!(error instanceof ObjectStoreError)) throw error;
      if (error.code === 'not_found') this.#noteResponse(operation);
      else this.#failures.set(operation, { error, count: (this.#failures.get(operation)?.count ?? 0) + 1 });
      throw error;
    }
  }

  #noteResponse(operation: Operation): void {
    this.#failures.delete(operation);
    this.#respondedMs = this.#clock.monotonicMs();
  }
}
