// LevelDbStore implements core's KeyValueStore with LevelDB. LevelDB runs calls on a thread pool in any
// order. This class starts a call only when the previous one has taken effect, which preserves the callers'
// order. Queued writes are combined into one batch with one sync.
//
// After a write has failed for lack of disk space, LevelDB must not append to the same log file: a record
// after a partial record is lost at the next start. The next write therefore reopens the database, which
// copies the readable part of that log into a new file and syncs it. A write that finds no free file
// descriptor is repeated in the same way until it succeeds.
//
// Loading the library takes about 25 ms once. Opening a store with 10,000 small entries takes a few ms.

import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { Iterator, Level as Database } from 'level';
import {
  DiskError,
  type KeyValueEntry,
  type KeyValueIterator,
  type KeyValueRange,
  type KeyValueStore,
  type KeyValueWrite,
} from '@tidemark/core';
import { verifyChecksums } from './leveldb-checksums.ts';
import { restoreCurrentFile } from './leveldb-current-file.ts';
import { fromLevelDbError } from './leveldb-errors.ts';
import { errnoOf } from './node-disk-errors.ts';
import { NodeDisk } from './node-disk.ts';

type Level = Database<Uint8Array, Uint8Array>;
type LevelIterator = Iterator<Level, Uint8Array, Uint8Array>;

/** Size of LevelDB's write buffer, in bytes. Opening the store replays at most this much of its log. */
const WRITE_BUFFER_BYTES = 4 * 1024 * 1024;
/** Queued writes are combined up to this size, in bytes. */
const GATHERED_BYTES = 1024 * 1024;
/** Maximum read-ahead of an iterator. */
const READ_AHEAD_BYTES = 64 * 1024;
const READ_AHEAD_ENTRIES = 1000;
/** The lowest limit that LevelDB accepts. Its default is 1,000. */
const MAX_OPEN_FILES = 74;
const NO_DESCRIPTOR_BACKOFF_MS = 100;

/** The library takes about 8 µs of the event loop's time for each put or deletion. */
export const OPERATIONS_PER_TURN = 1_000;

type Operation =
  | (KeyValueEntry & { readonly type: 'put' })
  | { readonly type: 'del'; readonly key: Uint8Array };

interface WaitingWrite {
  readonly kind: 'write';
  readonly writes: readonly KeyValueWrite[];
  readonly sync: boolean;
  readonly sizeBytes: number;
  readonly succeed: () => void;
  readonly fail: (error: DiskError) => void;
}

/** Reads are queued with the writes. When a read starts, it takes a snapshot. */
interface WaitingRead {
  readonly kind: 'read';
  readonly begin: () => void;
}

export class LevelDbStore implements KeyValueStore {
  readonly #level: Level;
  readonly #folder: string;
  #queue: (WaitingWrite | WaitingRead)[] = [];
  /** Unsettled writes and gets. */
  readonly #running = new Set<Promise<unknown>>();
  #writing = false;
  #failure: DiskError | undefined;
  /** A write has failed for lack of disk space since the database was opened. */
  #isOutdated = false;
  #closing: Promise<void> | undefined;

  private constructor(level: Level, folder: string) {
    this.#level = level;
    this.#folder = folder;
  }

  /**
   * Opens the store in its own folder and creates the folder if needed. Throws ELOCKED if this or another
   * process has the store open, and EBADMSG if its files are damaged. When this method resolves, the store is
   * durable.
   */
  static async open(folder: string): Promise<LevelDbStore> {
    const disk = new NodeDisk(folder);
    await disk.makeDirectory('');
    await restoreCurrentFile(disk, disk.root);
    await verifyChecksums(disk, disk.root);
    // Loaded on first use, so that processes without a store do not pay for it.
    const { Level: Library } = await import('level');
    const level: Level = new Library(disk.root, {
      keyEncoding: 'view',
      valueEncoding: 'view',
      compression: false,
      writeBufferSize: WRITE_BUFFER_BYTES,
      cacheSize: 1024 * 1024,
      maxOpenFiles: MAX_OPEN_FILES,
    });
    await opened(level, disk.root);
    return new LevelDbStore(level, disk.root);
  }

  write(writes: readonly KeyValueWrite[], { sync }: { readonly sync: boolean }): Promise<void> {
    const sizeBytes = writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    return this.#track(
      new Promise<void>((succeed, fail) => {
        this.#checkOpen('write');
        if (writes.some(({ key }) => key.length === 0)) {
          throw new DiskError('EINVAL', this.#folder, 'write (of an empty key)');
        }
        this.#queue.push({ kind: 'write', writes, sync, sizeBytes, succeed, fail });
        this.#advance();
      }),
    );
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#track(
      new Promise((succeed, fail) => {
        this.#checkOpen('get');
        this.#queue.push({
          kind: 'read',
          begin: () => {
            this.#getNow(key).then(succeed, (error: unknown) =>
              fail(fromLevelDbError(error, this.#folder, 'get')),
            );
          },
        });
        this.#advance();
      }),
    );
  }

  iterate({ from, to }: KeyValueRange): KeyValueIterator {
    const began = new Promise<LevelIterator>((succeed, fail) => {
      this.#checkOpen('iterate');
      const begin = (): void => {
        // The iterator reads a snapshot of the store as of this moment.
        const options = { gte: from, lt: to, fillCache: false, highWaterMarkBytes: READ_AHEAD_BYTES };
        if (this.#level.status === 'open') succeed(this.#level.iterator(options));
        else fail(new DiskError('ENOSPC', this.#folder, 'iterate'));
      };
      this.#queue.push({ kind: 'read', begin });
      this.#advance();
    });
    // The caller receives the failure from `next`.
    began.catch(() => undefined);
    return new LevelStoreIterator(began, this.#folder, () => this.#checkOpen('next'));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.#running);
    try {
      await this.#level.close();
    } catch (error) {
      throw fromLevelDbError(error, this.#folder, 'close');
    }
  }

  async #getNow(key: Uint8Array): Promise<Uint8Array | undefined> {
    if (this.#level.status !== 'open') throw new DiskError('ENOSPC', this.#folder, 'get');
    // Without a snapshot, the read would see writes that run at the same time on LevelDB's other threads.
    const snapshot = this.#level.snapshot();
    try {
      // The library's types do not say that `get` returns undefined for a missing key.
      const value = await this.#level.get<Uint8Array, Uint8Array | undefined>(key, { snapshot });
      return value && plain(value);
    } finally {
      await snapshot.close();
    }
  }

  /** Starts queued calls up to and including the next write. */
  #advance(): void {
    while (!this.#writing) {
      const next = this.#queue[0];
      if (next === undefined) return;
      if (next.kind === 'read') {
        this.#queue.shift();
        next.begin();
      } else {
        void this.#writeWaiting();
      }
    }
  }

  async #writeWaiting(): Promise<void> {
    this.#writing = true;
    const gathered = this.#gathered();
    let failure = this.#failure ?? (await this.#writeNow(gathered));
    while (failure?.code === 'EMFILE' && this.#closing === undefined) {
      this.#isOutdated = true;
      await sleep(NO_DESCRIPTOR_BACKOFF_MS);
      failure = await this.#writeNow(gathered);
    }
    this.#writing = false;
    this.#isOutdated = failure?.code === 'ENOSPC';
    this.#failure = this.#isOutdated ? undefined : failure;
    for (const { succeed, fail } of gathered) {
      if (failure === undefined) succeed();
      else fail(new DiskError(failure.code, this.#folder, 'write', { cause: failure }));
    }
    this.#advance();
  }

  /** Removes from the head of the queue the writes that can be combined. */
  #gathered(): readonly WaitingWrite[] {
    const gathered: WaitingWrite[] = [];
    let sizeBytes = 0;
    for (const waiting of this.#queue) {
      if (waiting.kind === 'read') break;
      sizeBytes += waiting.sizeBytes;
      if (gathered.length > 0 && sizeBytes > GATHERED_BYTES) break;
      gathered.push(waiting);
    }
    this.#queue = this.#queue.slice(gathered.length);
    return gathered;
  }

  async #writeNow(gathered: readonly WaitingWrite[]): Promise<DiskError | undefined> {
    const operations = gathered.flatMap(({ writes }) =>
      writes.map(({ key, value }) =>
        value === undefined ? ({ type: 'del', key } as const) : ({ type: 'put', key, value } as const),
      ),
    );
    const sync = gathered.some((waiting) => waiting.sync);
    // The library ignores an empty batch, and LevelDB only syncs its log after a record. Deleting the empty
    // key writes a record without any effect.
    if (operations.length === 0 && sync) operations.push({ type: 'del', key: EMPTY_KEY });
    try {
      if (this.#isOutdated) {
        await this.#level.close();
        await opened(this.#level, this.#folder);
      }
      if (operations.length <= OPERATIONS_PER_TURN) await this.#level.batch(operations, { sync });
      else await this.#writeInTurns(operations, sync);
      return undefined;
    } catch (error) {
      return fromLevelDbError(error, this.#folder, 'write');
    }
  }

  /** Fills one batch over several turns of the event loop. LevelDB still writes it atomically. */
  async #writeInTurns(operations: readonly Operation[], sync: boolean): Promise<void> {
    const batch = this.#level.batch();
    for (const [at, operation] of operations.entries()) {
      if (at % OPERATIONS_PER_TURN === 0) await setImmediate();
      if (operation.type === 'put') batch.put(operation.key, operation.value);
      else batch.del(operation.key);
    }
    await batch.write({ sync });
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#running.add(work);
    const settled = (): boolean => this.#running.delete(work);
    work.then(settled, settled);
    return work;
  }

  #checkOpen(operation: string): void {
    if (this.#closing !== undefined) {
      throw new DiskError('EINVAL', this.#folder, `${operation} (after close)`);
    }
  }
}

class LevelStoreIterator implements KeyValueIterator {
  readonly #began: Promise<LevelIterator>;
  readonly #folder: string;
  readonly #checkOpen: () => void;
  /** Entries that have been read ahead. The next one to return is at `#at`. */
  #ahead: readonly [Uint8Array, Uint8Array][] = [];
  #at = 0;
  #closing: Promise<void> | undefined;

  constructor(began: Promise<LevelIterator>, folder: string, checkOpen: () => void) {
    this.#began = began;
    this.#folder = folder;
    this.#checkOpen = checkOpen;
  }

  async next(maxBytes: number): Promise<readonly KeyValueEntry[]> {
    this.#checkOpen();
    if (this.#closing !== undefined) throw new DiskError('EINVAL', this.#folder, 'next (after close)');
    const iterator = await this.#began;
    const entries: KeyValueEntry[] = [];
    let bytes = 0;
    for (;;) {
      if (this.#at === this.#ahead.length) await this.#readAhead(iterator);
      const found = this.#ahead[this.#at];
      if (found === undefined) return entries;
      const [key, value] = found;
      bytes += key.length + value.length;
      if (entries.length > 0 && bytes > maxBytes) return entries;
      entries.push({ key: plain(key), value: plain(value) });
      this.#at++;
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#began.then(
      (iterator) => iterator.close(),
      // The iterator was never created.
      () => undefined,
    );
    return this.#closing;
  }

  async #readAhead(iterator: LevelIterator): Promise<void> {
    try {
      this.#ahead = await iterator.nextv(READ_AHEAD_ENTRIES);
      this.#at = 0;
    } catch (error) {
      this.#checkOpen();
      // The database was reopened, which closes its iterators.
      if (errnoOf(error) === 'LEVEL_ITERATOR_NOT_OPEN') {
        throw new DiskError('ENOSPC', this.#folder, 'next', { cause: error });
      }
      throw fromLevelDbError(error, this.#folder, 'next');
    }
  }
}

const EMPTY_KEY = new Uint8Array(0);

/** Opens the database in `folder`. When it resolves, all changes to the folder are durable. */
async function opened(level: Level, folder: string): Promise<void> {
  try {
    await level.open();
  } catch (error) {
    throw fromLevelDbError(error, folder, 'open');
  }
  // LevelDB renames its CURRENT file into place without syncing the folder.
  try {
    await new NodeDisk(folder).syncDirectory('');
  } catch (error) {
    await level.close();
    throw error;
  }
}

/** Returns a plain Uint8Array, because some Buffer methods behave differently (`slice` shares the memory). */
function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
