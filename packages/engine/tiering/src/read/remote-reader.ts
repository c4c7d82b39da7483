// Reads remote logs, on leaders and followers. See `RemoteTier` for the methods. Contract: a download
// outlives the request that started it. Every failure is KAFKA_STORAGE_ERROR, which all clients retry without
// moving.

import type { Sleeper } from '@tidemark/async';
import type { MetadataImage, RemotePartition } from '@tidemark/controller';
import {
  type Failure,
  failure,
  invariant,
  isFailure,
  ObjectStoreError,
  type Offset,
  TidemarkError,
  unpoolBytes,
} from '@tidemark/core';
import {
  findRecordByTime,
  largestRecordTime,
  type CommittedResult,
  type ReadOptions,
  type TimestampedOffset,
} from '@tidemark/log';
import { batchBaseOffset, batchLastOffset, batchMaxTimestamp, type Codecs } from '@tidemark/record';
import {
  fetchedBatches,
  type DeferredResult,
  type PendingRead,
  type UnifiedReadOptions,
} from '@tidemark/replica';
import type { Block, Extent } from '../format/object-formats.ts';
import { type BlockCache, CONCURRENT_DOWNLOADS, type LoadedRun } from './block-cache.ts';
import { emptyRead, readRun } from './block-read.ts';
import { readFailure } from './read-errors.ts';
import { ReadPace } from './read-pace.ts';
import { ignoreStoreError, type LocatedBlock, type RemoteCatalog } from './remote-catalog.ts';

export interface RemoteReaderOptions {
  readonly sleeper: Sleeper;
  readonly codecs: Codecs;
  readonly catalog: RemoteCatalog;
  readonly blocks: BlockCache;
  /** The largest download, unless a single block is larger. */
  readonly maxRunBytes: number;
  readonly image: () => MetadataImage;
  readonly onError: (cause: ObjectStoreError) => void;
  readonly onFatal: (cause: unknown) => void;
}

/** An error is held back for this long, in ms, because several clients retry without a pause. */
const ERROR_DELAY_MS = 500;
/** How long the error of a failed download is kept for the reader's next fetch, in ms. */
const ERROR_LIFETIME_MS = 2_000;
/** How long a read waits for a download, in ms. This is less than the request timeouts of clients. */
const MAX_WAIT_MS = 10_000;
/** Maximum number of reads that wait for the object store. Further reads fail with KAFKA_STORAGE_ERROR. */
const MAX_PENDING_READS = 10_000;
/** How far ahead of a reader a prefetch may begin, in multiples of `maxRunBytes`. */
const PREFETCHED_RUNS = 3;

const storageFailure = (message: string): Failure => failure('KAFKA_STORAGE_ERROR', message);
const OVERLOADED = storageFailure(
  `${MAX_PENDING_READS} reads are waiting for the object store: try again later`,
);
const SLOW = storageFailure(
  `the download from the object store takes more than ${MAX_WAIT_MS} ms and continues: try again`,
);

/** Resolves with undefined if the block is no longer needed. */
type DeferredLoad = (isAwaited: () => boolean) => Promise<Failure | LoadedRun | undefined>;

const deferredKey = (logId: string, offset: Offset): string => `${logId} ${offset}`;

export class RemoteReader {
  readonly #options: RemoteReaderOptions;
  /** The downloads of `tryRead` and their errors, by log and offset. */
  readonly #deferred = new Map<string, Promise<void> | Failure>();
  readonly #pace: ReadPace;
  /**
   * IDs of the logs for which `#prefetch` is running. Only one runs per log, because more would compete with
   * readers for the catalog's cache.
   */
  readonly #prefetching = new Set<string>();
  #pendingReads = 0;

  constructor(options: RemoteReaderOptions) {
    this.#options = options;
    this.#pace = new ReadPace(options.sleeper.clock);
  }

  async read(log: RemotePartition, offset: Offset, options: ReadOptions): Promise<CommittedResult> {
    const { blocks } = this.#options;
    const logId = this.#idOf(log);
    const load = async (): Promise<LoadedRun> =>
      blocks.load(logId, await this.#locate(logId, log, offset), this.#runBytes(logId, options.maxBytes));
    const run = blocks.find(logId, offset) ?? (await this.#withinDeadline(load));
    if (isFailure(run)) return run;
    if (run.isEvicted) return this.read(log, offset, options);
    const read = this.#serve(log, run, offset, options);
    blocks.release(run);
    return read;
  }

  tryRead(log: RemotePartition, offset: Offset, options: UnifiedReadOptions): DeferredResult {
    const { blocks } = this.#options;
    const logId = this.#idOf(log);
    const run = blocks.find(logId, offset);
    if (run !== undefined) return this.#serve(log, run, offset, options);
    const { earlierDownloads = 0, maxBytes } = options;
    const runBytes = this.#runBytes(logId, maxBytes);
    // Limit the downloads that one fetch starts. A slow reader of many partitions would not come back for all
    // of them before the cache evicts them.
    const mayDownload =
      earlierDownloads === 0 ||
      this.#deferred.has(deferredKey(logId, offset)) ||
      (earlierDownloads < CONCURRENT_DOWNLOADS && blocks.hasRoomFor(runBytes));
    if (!mayDownload) return { ...emptyRead(offset), isPostponed: true };
    return this.#deferredRead(logId, offset, (isAwaited) =>
      this.#attempt(async () => {
        const located = await this.#locate(logId, log, offset);
        return isAwaited() ? blocks.load(logId, located, runBytes) : undefined;
      }),
    );
  }

  failRead(
    name: string,
    offset: Offset,
    error: Failure,
    mayDefer: boolean,
  ): Promise<Failure> | Failure | PendingRead {
    const delayed = () => this.#options.sleeper.sleep(ERROR_DELAY_MS).then(() => error);
    return mayDefer ? this.#deferredRead(name, offset, delayed) : delayed();
  }

  offsetForTimestamp(
    log: RemotePartition,
    timestampMs: number,
    upTo: number,
  ): Promise<TimestampedOffset | undefined> {
    const { startOffset, maxTimestampMs } = log.state;
    if (startOffset >= upTo || maxTimestampMs < timestampMs) return Promise.resolve(undefined);
    return this.#lookUp(async () => {
      for await (const batches of this.#scan(log, upTo, (range) => range.maxTimestampMs >= timestampMs)) {
        for (const batch of batches) {
          const found =
            batchMaxTimestamp(batch) >= timestampMs &&
            findRecordByTime(batch, timestampMs, startOffset, this.#options.codecs);
          if (found !== false && found !== undefined) return found;
        }
      }
      return undefined;
    });
  }

  maxTimestamp(log: RemotePartition, minMs: number, upTo: number): Promise<number | undefined> {
    const { startOffset, maxTimestampMs } = log.state;
    if (startOffset >= upTo || maxTimestampMs < minMs) return Promise.resolve(undefined);
    return this.#lookUp(async () => {
      let largest = minMs - 1;
      // For a range that lies wholly between `startOffset` and `upTo`, the stored maximum is enough. Only the
      // first and the last block can contain records outside these bounds, and may have to be downloaded.
      const mustOpen = (range: Block | Extent): boolean => {
        if (range.baseOffset >= startOffset && range.endOffset <= upTo)
          largest = Math.max(largest, range.maxTimestampMs);
        return range.maxTimestampMs > largest;
      };
      for await (const batches of this.#scan(log, upTo, mustOpen)) {
        for (const batch of batches)
          largest = Math.max(largest, largestRecordTime(batch, startOffset, this.#options.codecs));
      }
      return largest < minMs ? undefined : largest;
    });
  }

  #idOf({ topicId, partition, state }: RemotePartition): string {
    return `${this.#options.image().remoteTopic(topicId)?.prefix ?? topicId}${partition}/${state.thinningCount}`;
  }

  /**
   * Returns how many bytes to download for a read. The result can exceed `maxBytes`, which may be only the
   * space that is left in a response.
   */
  #runBytes(logId: string, maxBytes: number): number {
    const { maxRunBytes } = this.#options;
    return Math.min(Math.max(maxBytes, this.#pace.recentBytes(logId), maxRunBytes / 4), maxRunBytes);
  }

  #serve(log: RemotePartition, run: LoadedRun, offset: Offset, options: UnifiedReadOptions): CommittedResult {
    const { blocks, catalog, maxRunBytes, onFatal } = this.#options;
    const read = readRun(run, offset, options, blocks.buffers);
    // Measure the pace before counting this read, so that a reader that fetches rarely, or only looks at a
    // few records, triggers no prefetch.
    const aheadBytes = Math.min(this.#pace.recentBytes(run.logId), PREFETCHED_RUNS * maxRunBytes);
    this.#pace.add(run.logId, read.sizeBytes);
    // Do not prefetch if earlier partitions of this fetch already wait for the maximum number of downloads.
    // This partition would otherwise keep being served while they wait.
    const mayPrefetch = !run.hasPrefetched && (options.earlierDownloads ?? 0) < CONCURRENT_DOWNLOADS;
    const isFast = aheadBytes >= Math.min(run.sizeBytes, maxRunBytes) / 2;
    if (mayPrefetch && isFast && !catalog.isContended && !this.#prefetching.has(run.logId)) {
      run.hasPrefetched = true;
      this.#prefetching.add(run.logId);
      this.#prefetch(log, run, aheadBytes)
        .finally(() => this.#prefetching.delete(run.logId))
        .catch(ignoreStoreError)
        .catch(onFatal);
    }
    if (read.nextOffset === run.endOffset) blocks.release(run);
    return read;
  }

  /** Downloads the blocks that lie within `aheadBytes` after the run. Gives way to the lookups of readers. */
  async #prefetch(log: RemotePartition, { logId, endOffset }: LoadedRun, aheadBytes: number): Promise<void> {
    const { blocks, catalog, onFatal } = this.#options;
    const runBytes = this.#runBytes(logId, 0);
    let leftBytes = aheadBytes;
    for await (const segment of this.#blocksFrom(log, endOffset)) {
      for (const [at, block] of segment.entries()) {
        leftBytes -= block.sizeBytes;
        if (leftBytes < 0) return;
        if (blocks.has(logId, block)) continue;
        if (!blocks.hasRoomFor(Math.max(runBytes, block.sizeBytes))) return;
        blocks.load(logId, segment.slice(at), runBytes, true).catch(ignoreStoreError).catch(onFatal);
      }
      if (catalog.isContended) return;
    }
  }

  #blocksFrom(
    { state }: RemotePartition,
    offset: number,
    isWanted?: (range: Block | Extent) => boolean,
  ): AsyncGenerator<readonly LocatedBlock[]> {
    return this.#options.catalog.blocks(
      state.manifest!,
      (range) => range.endOffset > offset && (isWanted?.(range) ?? true),
    );
  }

  /** The block with the offset, and the later ones of its segment. */
  async #locate(logId: string, log: RemotePartition, offset: Offset): Promise<readonly LocatedBlock[]> {
    const first = await this.#blocksFrom(log, offset).next();
    invariant(first.done !== true && first.value[0]!.baseOffset <= offset, 'a manifest has no gaps', {
      logId,
      offset,
    });
    return first.value;
  }

  /** The batches of each wanted block, between the start of the log and `upTo`. */
  async *#scan(
    log: RemotePartition,
    upTo: number,
    isWanted: (range: Block | Extent) => boolean,
  ): AsyncGenerator<readonly Uint8Array[]> {
    const { blocks } = this.#options;
    const [logId, { startOffset }] = [this.#idOf(log), log.state];
    const isNeeded = (range: Block | Extent): boolean => range.baseOffset < upTo && isWanted(range);
    for await (const segment of this.#blocksFrom(log, startOffset, isNeeded)) {
      for (const block of segment) {
        let run = await blocks.load(logId, [block], 0);
        while (run.isEvicted) run = await blocks.load(logId, [block], 0);
        unpoolBytes(run.bytes);
        blocks.release(run);
        const bytes = run.bytes.subarray(block.position - run.position).subarray(0, block.sizeBytes);
        yield [...fetchedBatches({ parts: [bytes] })].filter(
          (batch) => batchLastOffset(batch) >= startOffset && batchBaseOffset(batch) < upTo,
        );
      }
    }
  }

  /**
   * Returns an empty read with a promise for the download of `offset`, and starts that download if necessary.
   * If the previous download has failed, returns its error, once.
   */
  #deferredRead(logId: string, offset: Offset, load: DeferredLoad): PendingRead | Failure {
    const key = deferredKey(logId, offset);
    const download = this.#deferred.get(key) ?? this.#defer(key, logId, offset, load);
    if (download instanceof Promise) return { ...emptyRead(offset), download };
    this.#deferred.delete(key);
    return download;
  }

  /**
   * The wait ends when the block is in memory. A prefetch can deliver it while its location is still being
   * looked up.
   */
  #defer(key: string, logId: string, offset: Offset, load: DeferredLoad): Promise<void> | Failure {
    if (this.#deferred.size >= MAX_PENDING_READS) return OVERLOADED;
    const { blocks, sleeper, onFatal } = this.#options;
    const isAwaited = (): boolean => this.#deferred.get(key) === download;
    const download = new Promise<void>((resolve) => {
      const end = (result?: Failure | LoadedRun): void => {
        unwatch();
        resolve();
        if (!isAwaited()) return;
        this.#deferred.delete(key);
        if (!isFailure(result)) return;
        this.#deferred.set(key, result);
        void sleeper
          .sleep(ERROR_LIFETIME_MS)
          .then(() => this.#deferred.get(key) === result && this.#deferred.delete(key));
      };
      const unwatch = blocks.watch(logId, offset, end);
      load(isAwaited).then(end, onFatal);
    });
    this.#deferred.set(key, download);
    return download;
  }

  async #lookUp<T>(find: () => Promise<T>): Promise<T> {
    const result = await this.#withinDeadline(async () => ({ found: await find() }));
    if (isFailure(result)) throw TidemarkError.from(result);
    return result.found;
  }

  #withinDeadline<T>(work: () => Promise<T>): Promise<T | Failure> {
    return new Promise((resolve, reject) => {
      const timer = this.#options.sleeper.clock.setTimer(MAX_WAIT_MS, () => resolve(SLOW));
      this.#attempt(work)
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
  }

  async #attempt<T>(work: () => Promise<T>): Promise<T | Failure> {
    if (this.#pendingReads >= MAX_PENDING_READS) return OVERLOADED;
    this.#pendingReads += 1;
    try {
      return await work();
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError)) throw cause;
      this.#options.onError(cause);
      await this.#options.sleeper.sleep(ERROR_DELAY_MS);
      return readFailure(cause);
    } finally {
      this.#pendingReads -= 1;
    }
  }
}
