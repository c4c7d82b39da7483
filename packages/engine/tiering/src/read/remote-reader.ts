// Reads remote logs, on leaders and followers. See `RemoteTier` for the methods.
// Contract: a download outlives the request that started it. Every failure is KAFKA_STORAGE_ERROR, which all clients retry without moving.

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
import { fetchedBatches, type PendingRead } from '@tidemark/replica';
import type { Block, Extent } from '../format/object-formats.ts';
import type { BlockCache, LoadedBlock } from './block-cache.ts';
import { emptyRead, readBlock } from './block-read.ts';
import { readFailure } from './read-errors.ts';
import { ignoreStoreError, type LocatedBlock, type RemoteCatalog } from './remote-catalog.ts';

export interface RemoteReaderOptions {
  readonly sleeper: Sleeper;
  readonly codecs: Codecs;
  readonly catalog: RemoteCatalog;
  readonly blocks: BlockCache;
  readonly image: () => MetadataImage;
  readonly onError: (cause: ObjectStoreError) => void;
  readonly onFatal: (cause: unknown) => void;
}

/** An error is held back for this long, in ms, because several clients retry without a pause. */
const ERROR_DELAY_MS = 500;
/** How long an error waits for the next fetch of its reader, in ms. */
const ERROR_LIFETIME_MS = 2_000;
/** Below the request timeouts of clients, in ms. */
const MAX_WAIT_MS = 10_000;
/** Further reads fail. */
const MAX_PENDING_READS = 10_000;
const PREFETCHED_BLOCKS = 4;

const storageFailure = (message: string): Failure => failure('KAFKA_STORAGE_ERROR', message);
const OVERLOADED = storageFailure(
  `${MAX_PENDING_READS} reads are waiting for the object store: try again later`,
);
const SLOW = storageFailure(
  `the download from the object store takes more than ${MAX_WAIT_MS} ms and continues: try again`,
);

/** Resolves with undefined if the block is no longer needed. */
type DeferredLoad = (isAwaited: () => boolean) => Promise<Failure | LoadedBlock | undefined>;

export class RemoteReader {
  readonly #options: RemoteReaderOptions;
  /** The downloads of `tryRead` and their errors, by log and offset. */
  readonly #deferred = new Map<string, Promise<void> | Failure>();
  #pendingReads = 0;

  constructor(options: RemoteReaderOptions) {
    this.#options = options;
  }

  async read(log: RemotePartition, offset: Offset, options: ReadOptions): Promise<CommittedResult> {
    const { blocks } = this.#options;
    const logId = this.#idOf(log);
    const block =
      blocks.find(logId, offset) ?? (await this.#withinDeadline(() => this.#load(logId, log, offset)));
    if (isFailure(block)) return block;
    if (block.isEvicted) return this.read(log, offset, options);
    const read = this.#serve(log, block, offset, options);
    blocks.release(block);
    return read;
  }

  tryRead(log: RemotePartition, offset: Offset, options: ReadOptions): CommittedResult | PendingRead {
    const logId = this.#idOf(log);
    const block = this.#options.blocks.find(logId, offset);
    if (block !== undefined) return this.#serve(log, block, offset, options);
    return this.#deferredRead(logId, offset, (isAwaited) =>
      this.#attempt(async () => {
        const located = await this.#locate(logId, log, offset);
        return isAwaited() ? this.#options.blocks.load(logId, located) : undefined;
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
      // Only the two blocks at the ends can have records that do not count.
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

  #idOf({ topicId, partition }: RemotePartition): string {
    return `${this.#options.image().remoteTopic(topicId)?.prefix ?? topicId}${partition}`;
  }

  #serve(log: RemotePartition, block: LoadedBlock, offset: Offset, options: ReadOptions): CommittedResult {
    const { blocks, onFatal } = this.#options;
    const read = readBlock(block, offset, options, blocks.buffers);
    const isFinished = read.nextOffset === block.endOffset;
    // A reader that only looks at a few records causes no further downloads.
    if (
      !block.hasPrefetched &&
      (isFinished || blocks.find(block.logId, block.baseOffset - 1) !== undefined)
    ) {
      block.hasPrefetched = true;
      this.#prefetch(log, block).catch(ignoreStoreError).catch(onFatal);
    }
    if (isFinished) blocks.release(block);
    return read;
  }

  async #prefetch(log: RemotePartition, { logId, endOffset }: LoadedBlock): Promise<void> {
    const { blocks, onFatal } = this.#options;
    let left = PREFETCHED_BLOCKS;
    for await (const next of this.#blocksFrom(log, endOffset)) {
      if (!blocks.canPrefetch(logId, next)) return;
      blocks.load(logId, next, true).catch(ignoreStoreError).catch(onFatal);
      if (--left === 0) return;
    }
  }

  #blocksFrom(
    { state }: RemotePartition,
    offset: number,
    isWanted?: (range: Block | Extent) => boolean,
  ): AsyncGenerator<LocatedBlock> {
    return this.#options.catalog.blocks(
      state.manifest!,
      (range) => range.endOffset > offset && (isWanted?.(range) ?? true),
    );
  }

  async #load(logId: string, log: RemotePartition, offset: Offset): Promise<LoadedBlock> {
    return this.#options.blocks.load(logId, await this.#locate(logId, log, offset));
  }

  async #locate(logId: string, log: RemotePartition, offset: Offset): Promise<LocatedBlock> {
    const first = await this.#blocksFrom(log, offset).next();
    invariant(first.done !== true && first.value.baseOffset <= offset, 'a manifest has no gaps', {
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
    for await (const located of this.#blocksFrom(
      log,
      startOffset,
      (range) => range.baseOffset < upTo && isWanted(range),
    )) {
      let block = await blocks.load(logId, located);
      while (block.isEvicted) block = await blocks.load(logId, located);
      unpoolBytes(block.bytes);
      blocks.release(block);
      yield [...fetchedBatches({ parts: [block.bytes] })].filter(
        (batch) => batchLastOffset(batch) >= startOffset && batchBaseOffset(batch) < upTo,
      );
    }
  }

  /** The download that is running or is started for the offset, or its error. */
  #deferredRead(logId: string, offset: Offset, load: DeferredLoad): PendingRead | Failure {
    const key = `${logId} ${offset}`;
    const download = this.#deferred.get(key) ?? this.#defer(key, logId, offset, load);
    if (download instanceof Promise) return { ...emptyRead(offset), download };
    this.#deferred.delete(key);
    return download;
  }

  /** The wait ends when the block is in memory. A prefetch can deliver it while its location is still being looked up. */
  #defer(key: string, logId: string, offset: Offset, load: DeferredLoad): Promise<void> | Failure {
    if (this.#deferred.size >= MAX_PENDING_READS) return OVERLOADED;
    const { blocks, sleeper, onFatal } = this.#options;
    const isAwaited = (): boolean => this.#deferred.get(key) === download;
    const download = new Promise<void>((resolve) => {
      const end = (result?: Failure | LoadedBlock): void => {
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
