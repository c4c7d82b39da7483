// Downloads blocks within the quota, checks their CRCs, and keeps them in memory. A cached block is found by its offsets, so that readers
// need no manifest for it.

import { Semaphore } from '@tidemark/async';
import { type BufferPool, type Clock, type ObjectStore, releaseBytes, unpoolBytes } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import type { TransferQuota } from '../transfer-quota.ts';
import { DownloadCache } from './download-cache.ts';
import { DamagedObjectError } from './read-errors.ts';
import type { LocatedBlock } from './remote-catalog.ts';

export interface LoadedBlock extends LocatedBlock {
  /** Identifies the remote log. */
  readonly logId: string;
  /** From the pool. Invalid once `isEvicted`, which another reader can cause between `load` and its continuation. */
  readonly bytes: Uint8Array;
  isEvicted: boolean;
  hasPrefetched: boolean;
}

const CONCURRENT_DOWNLOADS = 8;
/** Time for a consumer to fetch a block after its download, in ms. */
const HOLD_MS = 2_000;
/** Bounds the linear searches. */
const MAX_BLOCKS = 2_048;

const cacheKey = (logId: string, { key, position }: LocatedBlock): string => `${logId} ${key} ${position}`;

interface Watcher {
  readonly offset: number;
  readonly onLoaded: () => void;
}

export class BlockCache {
  readonly buffers: BufferPool;
  readonly #store: ObjectStore;
  readonly #quota: TransferQuota;
  readonly #cache: DownloadCache<LoadedBlock>;
  readonly #minBlockBytes: number;
  readonly #downloads = new Semaphore(CONCURRENT_DOWNLOADS);
  readonly #byLog = new Map<string, Set<LoadedBlock>>();
  readonly #watchers = new Map<string, Set<Watcher>>();

  constructor(store: ObjectStore, clock: Clock, maxBytes: number, quota: TransferQuota, buffers: BufferPool) {
    this.buffers = buffers;
    this.#store = store;
    this.#quota = quota;
    this.#minBlockBytes = Math.ceil(maxBytes / MAX_BLOCKS);
    this.#cache = new DownloadCache({
      clock,
      maxBytes,
      holdMs: HOLD_MS,
      onEvicted: (block) => this.#forget(block),
    });
  }

  get cachedBytes(): number {
    return this.#cache.usedBytes;
  }

  find(logId: string, offset: number): LoadedBlock | undefined {
    for (const block of this.#byLog.get(logId) ?? []) {
      if (offset < block.baseOffset || offset >= block.endOffset) continue;
      this.#cache.touch(cacheKey(logId, block));
      return block;
    }
    return undefined;
  }

  /** Rejects with ObjectStoreError. */
  load(logId: string, block: LocatedBlock, isPrefetch = false): Promise<LoadedBlock> {
    const download = (): Promise<LoadedBlock> =>
      this.#downloads.run(() => this.#download(logId, block), { isUrgent: !isPrefetch });
    const sizeBytes = Math.max(block.sizeBytes, this.#minBlockBytes);
    return this.#cache.get(cacheKey(logId, block), sizeBytes, download).then((loaded) => {
      for (const { offset, onLoaded } of this.#watchers.get(logId) ?? [])
        if (offset >= block.baseOffset && offset < block.endOffset) onLoaded();
      return loaded;
    });
  }

  /** Calls `onLoaded` when the block with the offset has been loaded, for any reader or in advance. Returns a function that ends the watch. */
  watch(logId: string, offset: number, onLoaded: () => void): () => void {
    const watcher = { offset, onLoaded };
    const watchers = this.#watchers.get(logId) ?? new Set<Watcher>();
    this.#watchers.set(logId, watchers.add(watcher));
    return () => {
      if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(logId);
    };
  }

  canPrefetch(logId: string, block: LocatedBlock): boolean {
    return this.#cache.canPrefetch(cacheKey(logId, block), block.sizeBytes);
  }

  /** Called when a reader is finished with the block. */
  release(block: LoadedBlock): void {
    this.#cache.release(cacheKey(block.logId, block));
  }

  close(): void {
    this.#cache.close();
  }

  async #download(logId: string, block: LocatedBlock): Promise<LoadedBlock> {
    const { key, position, sizeBytes, crc } = block;
    await this.#quota.acquire(sizeBytes);
    const bytes = this.buffers.acquireUnshared(sizeBytes);
    try {
      await this.#store.get(key, position, sizeBytes, bytes);
      if (crc32c(bytes) !== crc) {
        const detail = `offsets ${block.baseOffset} to ${block.endOffset - 1} do not match their CRC`;
        throw new DamagedObjectError(key, detail);
      }
    } catch (cause) {
      unpoolBytes(bytes);
      releaseBytes(bytes);
      throw cause;
    }
    const loaded = { ...block, logId, bytes, isEvicted: false, hasPrefetched: false };
    this.#byLog.set(logId, (this.#byLog.get(logId) ?? new Set<LoadedBlock>()).add(loaded));
    return loaded;
  }

  #forget(block: LoadedBlock): void {
    const blocks = this.#byLog.get(block.logId)!;
    block.isEvicted = true;
    releaseBytes(block.bytes);
    blocks.delete(block);
    if (blocks.size === 0) this.#byLog.delete(block.logId);
  }
}
