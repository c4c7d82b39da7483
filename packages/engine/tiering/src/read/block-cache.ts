// Downloads runs of consecutive blocks within the quota, checks their CRCs, and keeps them in memory. A
// cached run is found by its offsets, so that readers need no manifest for it. Contract: no block is in two
// runs.

import { Semaphore } from '@tidemark/async';
import { MalformedRecord } from '@tidemark/codec';
import { type BufferPool, type Clock, type ObjectStore, releaseBytes, unpoolBytes } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { joinRanges } from '../format/extents.ts';
import type { Block } from '../format/object-formats.ts';
import type { TransferQuota } from '../transfer-quota.ts';
import { downloadChecked } from './checked-download.ts';
import { DownloadCache } from './download-cache.ts';
import type { LocatedBlock } from './remote-catalog.ts';

/** Consecutive blocks of one segment, which take one request. */
interface Run extends Pick<LocatedBlock, 'baseOffset' | 'endOffset' | 'key' | 'position' | 'sizeBytes'> {
  /** The key in the cache. */
  readonly id: string;
  /** Identifies the remote log. */
  readonly logId: string;
}

export interface LoadedRun extends Run, Pick<Block, 'aborted'> {
  /**
   * Pooled buffer with the downloaded blocks. It must not be read once `isEvicted` is true. Another reader
   * can evict the run before the caller of `load` resumes, so check the flag after the `await`.
   */
  readonly bytes: Uint8Array;
  isEvicted: boolean;
  hasPrefetched: boolean;
}

interface Download {
  readonly run: Run;
  readonly loading: Promise<LoadedRun>;
  loaded: LoadedRun | undefined;
}

export const CONCURRENT_DOWNLOADS = 16;
/**
 * Time for a consumer to fetch a run after its download, in ms. After that, a reader that waits may evict it.
 */
const HOLD_MS = 2_000;
/**
 * After this further time, in ms, an unread run counts as abandoned, and downloads in advance may evict it,
 * too.
 */
const ABANDONED_MS = 30_000;
/**
 * Size of the fully read runs that stay cached. Older ones are evicted even if the cache has room, so that
 * new runs reuse their buffers. Filling the cache with new buffers would cause full garbage collections.
 */
const MAX_FINISHED_BYTES = 16 * 1024 * 1024;
/** Maximum number of cached runs. Runs are found by linear search, so this bounds the cost of a lookup. */
const MAX_RUNS = 2_048;

interface Watcher {
  readonly offset: number;
  readonly onLoaded: () => void;
}

export class BlockCache {
  readonly buffers: BufferPool;
  readonly #store: ObjectStore;
  readonly #quota: TransferQuota;
  readonly #cache: DownloadCache<LoadedRun>;
  readonly #maxBytes: number;
  readonly #slots = new Semaphore(CONCURRENT_DOWNLOADS);
  /** The running and the finished downloads of each log, by the ID of their run. */
  readonly #byLog = new Map<string, Map<string, Download>>();
  readonly #watchers = new Map<string, Set<Watcher>>();
  #runCount = 0;

  constructor(store: ObjectStore, clock: Clock, maxBytes: number, quota: TransferQuota, buffers: BufferPool) {
    this.buffers = buffers;
    this.#store = store;
    this.#quota = quota;
    this.#maxBytes = maxBytes;
    this.#cache = new DownloadCache({
      clock,
      maxBytes,
      holdMs: HOLD_MS,
      maxReleasedBytes: MAX_FINISHED_BYTES,
      onEvicted: (run) => {
        run.isEvicted = true;
        releaseBytes(run.bytes);
        this.#forget(run);
      },
    });
  }

  get cachedBytes(): number {
    return this.#cache.usedBytes;
  }

  find(logId: string, offset: number): LoadedRun | undefined {
    for (const { loaded } of this.#byLog.get(logId)?.values() ?? []) {
      if (loaded === undefined || offset < loaded.baseOffset || offset >= loaded.endOffset) continue;
      this.#cache.touch(loaded.id);
      return loaded;
    }
    return undefined;
  }

  /** Whether the block is in memory or on its way. */
  has(logId: string, block: LocatedBlock): boolean {
    return this.#downloadWith(logId, block) !== undefined;
  }

  /**
   * Resolves with the run that has the first of `blocks`, which are consecutive in one segment. A new run
   * also has as many of the others as fit into `maxBytes`. Rejects with ObjectStoreError.
   */
  load(
    logId: string,
    blocks: readonly LocatedBlock[],
    maxBytes: number,
    isPrefetch = false,
  ): Promise<LoadedRun> {
    const first = blocks[0]!;
    const known = this.#downloadWith(logId, first);
    if (known !== undefined) {
      this.#cache.touch(known.run.id);
      return known.loading;
    }
    const isLeftOut = (block: LocatedBlock): boolean =>
      block.position + block.sizeBytes - first.position > maxBytes || this.has(logId, block);
    const count = blocks.findIndex((block) => block !== first && isLeftOut(block));
    return this.#start(logId, count < 0 ? blocks : blocks.slice(0, count), isPrefetch);
  }

  /**
   * Calls `onLoaded` when the run with the offset has been loaded, for any reader or in advance. Returns a
   * function that ends the watch.
   */
  watch(logId: string, offset: number, onLoaded: () => void): () => void {
    const watcher = { offset, onLoaded };
    const watchers = this.#watchers.get(logId) ?? new Set<Watcher>();
    this.#watchers.set(logId, watchers.add(watcher));
    return () => {
      if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(logId);
    };
  }

  /**
   * Returns whether a prefetch of this size may start. Prefetches leave half of the cache to readers that
   * have nothing else to read.
   */
  hasRoomFor(sizeBytes: number): boolean {
    return this.#cache.unreleasedBytes(ABANDONED_MS) + sizeBytes <= this.#maxBytes / 2;
  }

  /** Called when a reader is finished with the run. */
  release({ id }: LoadedRun): void {
    this.#cache.release(id);
  }

  close(): void {
    this.#cache.close();
  }

  #downloadWith(logId: string, { key, position }: LocatedBlock): Download | undefined {
    for (const download of this.#byLog.get(logId)?.values() ?? []) {
      const { run } = download;
      if (position >= run.position && position < run.position + run.sizeBytes && key === run.key)
        return download;
    }
    return undefined;
  }

  #start(logId: string, blocks: readonly LocatedBlock[], isPrefetch: boolean): Promise<LoadedRun> {
    const { key, position } = blocks[0]!;
    const run = { ...joinRanges(blocks), id: String(++this.#runCount), logId, key, position };
    const chargedBytes = Math.max(run.sizeBytes, Math.ceil(this.#maxBytes / MAX_RUNS));
    const fetch = async (): Promise<LoadedRun> =>
      (download.loaded = await this.#slots.run(() => this.#download(run, blocks), { isUrgent: !isPrefetch }));
    const loading = this.#cache.get(run.id, chargedBytes, fetch).then((loaded) => {
      for (const { offset, onLoaded } of this.#watchers.get(logId) ?? [])
        if (offset >= run.baseOffset && offset < run.endOffset) onLoaded();
      return loaded;
    });
    const download: Download = { run, loading, loaded: undefined };
    this.#byLog.set(logId, (this.#byLog.get(logId) ?? new Map<string, Download>()).set(run.id, download));
    return loading;
  }

  async #download(run: Run, blocks: readonly LocatedBlock[]): Promise<LoadedRun> {
    const { key, position, sizeBytes } = run;
    const bytes = this.buffers.acquireUnshared(sizeBytes);
    const download = async (): Promise<Uint8Array> => {
      await this.#quota.acquire(sizeBytes);
      return this.#store.get(key, position, sizeBytes, bytes);
    };
    try {
      await downloadChecked(key, download, () => {
        for (const block of blocks) checkBlock(block, bytes.subarray(block.position - position));
      });
    } catch (cause) {
      unpoolBytes(bytes);
      releaseBytes(bytes);
      this.#forget(run);
      throw cause;
    }
    // A transaction is listed in each block that it spans.
    const byMarker = new Map(blocks.flatMap(({ aborted }) => aborted).map((each) => [each.lastOffset, each]));
    const aborted = [...byMarker.values()].sort((one, other) => one.lastOffset - other.lastOffset);
    return { ...run, aborted, bytes, isEvicted: false, hasPrefetched: false };
  }

  #forget({ logId, id }: Run): void {
    const downloads = this.#byLog.get(logId)!;
    downloads.delete(id);
    if (downloads.size === 0) this.#byLog.delete(logId);
  }
}

/** Throws MalformedRecord if the block, which is at the start of `bytes`, does not match its CRC. */
function checkBlock({ baseOffset, endOffset, sizeBytes, crc }: Block, bytes: Uint8Array): void {
  if (crc32c(bytes, 0, sizeBytes) !== crc)
    throw new MalformedRecord(`offsets ${baseOffset} to ${endOffset - 1} do not match their CRC`);
}

/** Downloads one block without the cache and the quota. Rejects like `downloadChecked`. */
export const downloadBlock = (store: ObjectStore, block: LocatedBlock): Promise<Uint8Array> =>
  downloadChecked(
    block.key,
    () => store.get(block.key, block.position, block.sizeBytes),
    (bytes) => {
      checkBlock(block, bytes);
      return bytes;
    },
  );
