// SimObjectStore: one bucket with a client per node. A request travels on the world's clock, so it takes
// effect even if its client is closed or its node crashes. The response and the timeout use the node's clock.

import { invariant, ObjectStoreError, type ObjectPage, type ObjectStore } from '@tidemark/core';
import { SimBucket } from './sim-bucket.ts';
import { type SimTime } from './sim-clock.ts';
import { SimPrng } from './sim-prng.ts';

export type ObjectStoreOperation = Exclude<keyof ObjectStore, 'close'>;

/** A request keeps the faults that were set when it was sent. A chance of one in 0 means never. */
export interface ObjectStoreFaults {
  /**
   * Requests have no effect unless the store is `up`. They fail at once if it is `down` or `rejecting`, and
   * time out if it is `frozen`.
   */
  readonly state: 'up' | 'down' | 'rejecting' | 'frozen';
  /** Request and response each take from 1 ms to this long. */
  readonly maxDelayMs: number;
  /** The request takes effect, but the call fails, at once or by its timeout. */
  readonly lostResponseOneIn: number;
  /**
   * A PUT or DELETE times out, and takes effect up to `maxLateMs` afterwards. Also applies to a frozen store.
   */
  readonly lateWriteOneIn: number;
  readonly maxLateMs: number;
  /** One bit of a read is wrong. The object stays intact. */
  readonly flippedBitOneIn: number;
  /** Two of every three reads of the same bytes have a wrong bit, each another one, and then one is right. */
  readonly garblesFirstReads: boolean;
  /** Listings have a random order and pages of 0 to 3 entries. */
  readonly shufflesListings: boolean;
  /** Listings contain folders whose last object was deleted. */
  readonly listsEmptyFolders: boolean;
}

export interface SimObjectStoreOptions {
  /** The world's clock. */
  readonly clock: SimTime;
  readonly prng: SimPrng;
  /** The deadline of each call. Default: 5,000. */
  readonly timeoutMs?: number;
  /** Called if a caller breaks the port's contract. By default, the code that runs the clock throws. */
  readonly onViolation?: (message: string) => void;
  /** A bucket that is shared with other stores, which have their own faults. It replaces `onViolation`. */
  readonly bucket?: SimBucket;
  /** Called after a PUT, and after a DELETE of an object that existed. */
  readonly onWrite?: (write: StoreWrite) => void;
}

export interface StoreWrite {
  readonly operation: 'put' | 'delete';
  readonly key: string;
  /** When the client sent the request, on the world's monotonic clock. */
  readonly sentMs: number;
}

const NO_FAULTS: ObjectStoreFaults = {
  state: 'up',
  maxDelayMs: 5,
  lostResponseOneIn: 0,
  lateWriteOneIn: 0,
  maxLateMs: 5_000,
  flippedBitOneIn: 0,
  garblesFirstReads: false,
  shufflesListings: false,
  listsEmptyFolders: false,
};
const PAGE_ENTRIES = 1_000;
const SHUFFLED_PAGE_ENTRIES = 3;

interface Client {
  readonly clock: SimTime;
  /** Each function fails one running call. */
  readonly running: Set<(detail: string) => void>;
  isClosed: boolean;
}

interface Request<T> {
  readonly operation: ObjectStoreOperation;
  readonly key: string;
  readonly apply: (faults: ObjectStoreFaults) => T | ObjectStoreError;
}

export class SimObjectStore {
  readonly bucket: SimBucket;
  readonly timeoutMs: number;
  readonly #clock: SimTime;
  readonly #prng: SimPrng;
  readonly #onWrite: SimObjectStoreOptions['onWrite'];
  readonly #requests = { put: 0, get: 0, list: 0, delete: 0 };
  /** The number of reads of each range while `garblesFirstReads` was set. */
  readonly #readsByRange = new Map<string, number>();
  #faults = NO_FAULTS;
  #pendingWrites = 0;

  constructor({ clock, prng, timeoutMs = 5_000, onViolation, bucket, onWrite }: SimObjectStoreOptions) {
    this.#onWrite = onWrite;
    this.#clock = clock;
    this.#prng = prng;
    this.timeoutMs = timeoutMs;
    this.bucket = bucket ?? new SimBucket(onViolation ?? ((message) => invariant(false, message)));
  }

  /** The number of requests sent so far, including failed ones. */
  get requests(): Readonly<Record<ObjectStoreOperation, number>> {
    return { ...this.#requests };
  }

  /** The number of PUTs and DELETEs that are still on their way. */
  get pendingWrites(): number {
    return this.#pendingWrites;
  }

  /** Changes these faults and keeps the others. */
  inject(faults: Partial<ObjectStoreFaults>): void {
    this.#faults = { ...this.#faults, ...faults };
  }

  clearFaults(): void {
    this.#faults = NO_FAULTS;
  }

  /** Returns a client for the node with this clock. */
  client(clock: SimTime = this.#clock): ObjectStore {
    const client: Client = { clock, running: new Set(), isClosed: false };
    const call = <T>(operation: ObjectStoreOperation, key: string, apply: Request<T>['apply']): Promise<T> =>
      this.#call(client, { operation, key, apply });
    return {
      put: (key, parts) => {
        // A late PUT outlives the call, after which the caller may reuse the parts.
        const bytes = new Uint8Array(Buffer.concat(parts));
        return call('put', key, () => this.bucket.put(key, bytes));
      },
      get: (key, position, length, into) => {
        invariant(position >= 0 && length >= 1, 'invalid range', { key, position, length });
        return call('get', key, (faults) =>
          this.#read(key, position, into ?? new Uint8Array(length), faults),
        );
      },
      list: (folder, next) => {
        invariant(folder === '' || folder.endsWith('/'), 'invalid folder', { folder });
        return call('list', folder, (faults) => this.#list(folder, next, faults));
      },
      delete: (key) => call('delete', key, () => this.bucket.delete(key)),
      close: () => {
        client.isClosed = true;
        for (const fail of client.running) fail('the client is closed');
      },
    };
  }

  #call<T>({ clock, running, isClosed }: Client, request: Request<T>): Promise<T> {
    if (isClosed) return Promise.reject(unavailable(request, 'the client is closed'));
    return new Promise((resolve, reject) => {
      const end = (outcome: T | ObjectStoreError): void => {
        running.delete(fail);
        timeout.cancel();
        if (outcome instanceof ObjectStoreError) reject(outcome);
        else resolve(outcome);
      };
      const fail = (detail: string): void => end(unavailable(request, detail));
      const timeout = clock.after(this.timeoutMs, () => fail(`no response within ${this.timeoutMs} ms`));
      running.add(fail);
      this.#send(request, (delayMs, outcome) => clock.after(delayMs, () => end(outcome)));
    });
  }

  #send<T>(request: Request<T>, respond: (delayMs: number, outcome: T | ObjectStoreError) => void): void {
    const { operation, key, apply } = request;
    const faults = this.#faults;
    const prng = this.#prng;
    this.#requests[operation]++;
    if (faults.state === 'down' || faults.state === 'rejecting') {
      const code = faults.state === 'down' ? 'unavailable' : 'rejected';
      respond(1, new ObjectStoreError(code, operation, key, `the store is ${faults.state}`));
      return;
    }
    const isWrite = operation === 'put' || operation === 'delete';
    const isLate = isWrite && prng.chance(faults.lateWriteOneIn);
    if (faults.state === 'frozen' && !isLate) return;
    const upTo = (maxMs: number): number => 1 + prng.below(Math.max(1, maxMs));
    const sentMs = this.#clock.monotonicMs();
    if (isWrite) this.#pendingWrites++;
    this.#clock.after(isLate ? this.timeoutMs + upTo(faults.maxLateMs) : upTo(faults.maxDelayMs), () => {
      if (isWrite) this.#pendingWrites--;
      this.#clock.trace.note('object store', operation, key);
      const isChange = isWrite && (operation === 'put' || this.bucket.get(key) !== undefined);
      const outcome = apply(faults);
      if (isChange) this.#onWrite?.({ operation, key, sentMs });
      if (isLate) return;
      if (!prng.chance(faults.lostResponseOneIn)) respond(upTo(faults.maxDelayMs), outcome);
      else if (prng.chance(2)) respond(upTo(faults.maxDelayMs), unavailable(request, 'connection reset'));
    });
  }

  #read(
    key: string,
    position: number,
    bytes: Uint8Array,
    faults: ObjectStoreFaults,
  ): Uint8Array | ObjectStoreError {
    const [object, { length }] = [this.bucket.get(key), bytes];
    if (object === undefined)
      return new ObjectStoreError('not_found', 'get', key, 'the object does not exist');
    if (position + length > object.length)
      return new ObjectStoreError('unavailable', 'get', key, `the object has only ${object.length} bytes`);
    bytes.set(object.subarray(position, position + length));
    if (this.#prng.chance(faults.flippedBitOneIn))
      bytes[this.#prng.below(length)]! ^= 1 << this.#prng.below(8);
    if (faults.garblesFirstReads) {
      const range = `${key} ${position} ${length}`;
      const reads = (this.#readsByRange.get(range) ?? 0) + 1;
      this.#readsByRange.set(range, reads);
      bytes[length >> 1]! ^= reads % 3;
    }
    return bytes;
  }

  /**
   * The token has the seed of the order and the last rank, so a listing keeps its order while objects and
   * faults change.
   */
  #list(folder: string, next: string | undefined, faults: ObjectStoreFaults): ObjectPage {
    const [seed, after] =
      next === undefined
        ? [faults.shufflesListings ? this.#prng.uint32() : 0, '']
        : (JSON.parse(next) as [number, string]);
    const remaining = this.bucket
      .children(folder, faults.listsEmptyFolders)
      .map((name) => ({ name, rank: seed === 0 ? name : `${new SimPrng(seed).fork(name).uint32()} ${name}` }))
      .filter(({ rank }) => rank > after)
      .toSorted((a, b) => (a.rank < b.rank ? -1 : 1));
    const limit = faults.shufflesListings ? this.#prng.below(SHUFFLED_PAGE_ENTRIES + 1) : PAGE_ENTRIES;
    const entries = remaining.slice(0, limit);
    return this.bucket.page(
      entries.map(({ name }) => name),
      entries.length < limit ? undefined : JSON.stringify([seed, entries.at(-1)?.rank ?? after]),
    );
  }
}

function unavailable({ operation, key }: Request<unknown>, detail: string): ObjectStoreError {
  return new ObjectStoreError('unavailable', operation, key, detail);
}
