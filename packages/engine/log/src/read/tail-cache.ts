// Keeps the latest batches of each partition in memory, so that reads near the log end need no disk access.
// All partitions of a folder share one budget, and the oldest append is evicted first. Contract: the budget
// counts the memory that is really retained. A view keeps its whole buffer alive, so a buffer is charged
// completely, once, as long as the cache contains a view of it. A small view of a large buffer is copied
// instead. Small appends are joined, so that the garbage collector has few entries to trace and readers get
// them as one part.

import { type BufferPool, isSparseView, releaseBytes, retainBytes, SLAB_BYTES } from '@tidemark/core';
import { batchBaseOffset, batchEnd, batchLastOffset } from '@tidemark/record';

/** Memory overhead per entry. */
const ENTRY_OVERHEAD_BYTES = 160;
/** Appends up to this size are copied, so that consecutive ones can share a buffer and a cache entry. */
const MAX_JOINED_BYTES = SLAB_BYTES / 4;
/**
 * A partition gets buffers with spare room for further small appends only once it has this many cache
 * entries. In a quieter partition, most of that room would stay unused.
 */
const BUSY_ENTRIES = 16;

interface TailEntry {
  readonly owner: TailCache;
  readonly baseOffset: number;
  endOffset: number;
  /** Cleared when the entry is evicted, because the entry can stay in the queue for a while. */
  bytes: Uint8Array;
  /** Free space behind `bytes` for further small appends. */
  spareBytes: number;
  isLive: boolean;
}

const NO_BYTES = new Uint8Array(0);
/**
 * Evicted entries are removed from the eviction queue once they outnumber the live entries by more than this.
 */
const MAX_DEAD = 1024;

/** The memory budget shared by the tail caches of one folder. 0 disables caching. */
export class TailCacheBudget {
  readonly limitBytes: number;
  readonly pool: BufferPool;
  usedBytes = 0;
  readonly #buffers = new Map<ArrayBufferLike, number>();
  #queue: TailEntry[] = [];
  #head = 0;
  #live = 0;

  constructor(limitBytes: number, pool: BufferPool) {
    this.pool = pool;
    this.limitBytes = limitBytes;
  }

  charge(entry: TailEntry): void {
    const { buffer } = entry.bytes;
    const views = this.#buffers.get(buffer) ?? 0;
    this.#buffers.set(buffer, views + 1);
    this.usedBytes += ENTRY_OVERHEAD_BYTES + (views === 0 ? buffer.byteLength : 0);
    this.#queue.push(entry);
    this.#live += 1;
    while (this.usedBytes > this.limitBytes && this.#head < this.#queue.length) {
      const oldest = this.#queue[this.#head++]!;
      if (oldest.isLive) oldest.owner.evictOldest();
    }
    if (this.#queue.length > 2 * this.#live + MAX_DEAD) {
      this.#queue = this.#queue.slice(this.#head).filter(({ isLive }) => isLive);
      this.#head = 0;
    }
  }

  refund(entry: TailEntry): void {
    const { buffer } = entry.bytes;
    releaseBytes(entry.bytes);
    entry.isLive = false;
    entry.bytes = NO_BYTES;
    this.#live -= 1;
    const views = this.#buffers.get(buffer) ?? 1;
    if (views > 1) this.#buffers.set(buffer, views - 1);
    else this.#buffers.delete(buffer);
    this.usedBytes -= ENTRY_OVERHEAD_BYTES + (views === 1 ? buffer.byteLength : 0);
  }
}

/** Complete batches, and the offset for the next read. */
export interface BatchRange {
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
  readonly nextOffset: number;
}

/** The latest appends of one partition, contiguous up to the log end offset. */
export class TailCache {
  readonly #budget: TailCacheBudget;
  #entries: TailEntry[] = [];
  #head = 0;
  /**
   * The result of the last read that returned everything up to its offset limit. It is reused for consumers
   * and followers that read the same range.
   */
  #shared: { readonly offset: number; readonly range: BatchRange } | undefined;

  constructor(budget: TailCacheBudget) {
    this.#budget = budget;
  }

  /** The first cached offset; Infinity if the cache is empty. */
  get startOffset(): number {
    return this.#entries[this.#head]?.baseOffset ?? Infinity;
  }

  /**
   * Adds a written append. `isOwned`: the bytes will not change, so they need not be copied. An append that
   * does not follow the last one clears the cache first.
   */
  add(bytes: Uint8Array, baseOffset: number, endOffset: number, isOwned: boolean): void {
    if (this.#entries.length > this.#head && this.#entries.at(-1)!.endOffset !== baseOffset) this.clear();
    if (bytes.length > this.#budget.limitBytes) {
      this.clear();
      return;
    }
    if (bytes.length <= MAX_JOINED_BYTES) this.#join(bytes, baseOffset, endOffset);
    else if (isOwned && !isSparseView(bytes)) {
      retainBytes(bytes);
      this.#push(bytes, 0, baseOffset, endOffset);
    } else this.#push(this.#budget.pool.copy(bytes), 0, baseOffset, endOffset);
  }

  #join(bytes: Uint8Array, baseOffset: number, endOffset: number): void {
    const last = this.#entries.at(-1);
    if (last?.isLive === true && bytes.length <= last.spareBytes) {
      const usedBytes = last.bytes.length;
      last.bytes = new Uint8Array(last.bytes.buffer, last.bytes.byteOffset, usedBytes + bytes.length);
      last.bytes.set(bytes, usedBytes);
      last.spareBytes -= bytes.length;
      last.endOffset = endOffset;
      return;
    }
    const isBusy = this.#entries.length - this.#head >= BUSY_ENTRIES;
    const buffer = this.#budget.pool.acquireUnshared(isBusy ? SLAB_BYTES : bytes.length);
    buffer.set(bytes);
    this.#push(buffer.subarray(0, bytes.length), buffer.length - bytes.length, baseOffset, endOffset);
  }

  #push(bytes: Uint8Array, spareBytes: number, baseOffset: number, endOffset: number): void {
    const entry: TailEntry = { owner: this, baseOffset, endOffset, bytes, spareBytes, isLive: true };
    this.#entries.push(entry);
    this.#budget.charge(entry);
  }

  evictOldest(): void {
    const oldest = this.#entries[this.#head];
    if (oldest === undefined) return;
    this.#head += 1;
    this.#shared = undefined;
    this.#budget.refund(oldest);
    if (this.#head > 256 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Drops every append that begins below `offset`, because the cleaner has rewritten the log up to there. */
  dropRewritten(offset: number): void {
    while (this.startOffset < offset) this.evictOldest();
  }

  /** Drops the appends that end at or below the new log start offset. */
  dropRemoved(logStartOffset: number): void {
    while ((this.#entries[this.#head]?.endOffset ?? Infinity) <= logStartOffset) this.evictOldest();
  }

  clear(): void {
    for (let index = this.#head; index < this.#entries.length; index++) {
      this.#budget.refund(this.#entries[index]!);
    }
    this.#entries = [];
    this.#shared = undefined;
    this.#head = 0;
  }

  /**
   * Returns the batches from the one that contains `offset` on whose last offset is below `limit`. The caller
   * must check that `offset` is not below `startOffset`. The parts are borrowed.
   */
  read(offset: number, limit: number, maxBytes: number, atLeastOne: boolean): BatchRange {
    const shared = this.#shared;
    if (shared?.offset === offset && shared.range.nextOffset === limit && shared.range.sizeBytes <= maxBytes)
      return shared.range;
    const range = this.#collect(offset, limit, maxBytes, atLeastOne);
    if (range.nextOffset === limit) this.#shared = { offset, range };
    return range;
  }

  #collect(offset: number, limit: number, maxBytes: number, atLeastOne: boolean): BatchRange {
    const parts: Uint8Array[] = [];
    let sizeBytes = 0;
    let nextOffset = offset;
    for (let index = this.#find(offset); index < this.#entries.length; index++) {
      const entry = this.#entries[index]!;
      const fits = sizeBytes + entry.bytes.length <= maxBytes;
      if (entry.baseOffset >= nextOffset && entry.endOffset <= limit && fits) {
        parts.push(entry.bytes);
        sizeBytes += entry.bytes.length;
        nextOffset = entry.endOffset;
        continue;
      }
      const freeBytes = maxBytes - sizeBytes;
      const range = sliceBatches(entry.bytes, nextOffset, limit, freeBytes, atLeastOne && sizeBytes === 0);
      if (range.sizeBytes > 0) {
        parts.push(range.bytes);
        sizeBytes += range.sizeBytes;
        nextOffset = range.nextOffset;
      }
      if (nextOffset < entry.endOffset) break;
    }
    return { parts, sizeBytes, nextOffset };
  }

  /** Index of the entry that contains `offset`. */
  #find(offset: number): number {
    let low = this.#head;
    let high = this.#entries.length - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      if (this.#entries[middle]!.baseOffset <= offset) low = middle + 1;
      else high = middle - 1;
    }
    return Math.max(high, this.#head);
  }
}

/**
 * The complete batches in `bytes`, from the one that contains `offset` on, that end below `limit` and fit
 * into `maxBytes`.
 */
function sliceBatches(
  bytes: Uint8Array,
  offset: number,
  limit: number,
  maxBytes: number,
  atLeastOne: boolean,
): { readonly bytes: Uint8Array; readonly sizeBytes: number; readonly nextOffset: number } {
  let at = 0;
  while (at < bytes.length && batchLastOffset(bytes, at) < offset) at = batchEnd(bytes, at);
  const from = at;
  let nextOffset = offset;
  while (at < bytes.length) {
    const size = batchEnd(bytes, at) - at;
    const last = batchLastOffset(bytes, at);
    const fits = at + size - from <= maxBytes || (atLeastOne && at === from);
    if (last >= limit || batchBaseOffset(bytes, at) >= limit || !fits) break;
    nextOffset = last + 1;
    at += size;
  }
  return { bytes: bytes.subarray(from, at), sizeBytes: at - from, nextOffset };
}
