// Limits the memory of the public gRPC calls and streams of a node (`record.streams.max.bytes`).
//
// Contract: open streams, data for readers and data from writers have separate parts. So idle streams leave
// room for data, and readers never lock out writers, whether they are idle or have stopped reading.

import { TidemarkError, type Clock } from '@tidemark/core';
import type { Caller } from '../access/caller.ts';
import { MemoryPart, type ReleaseMemory } from './memory-part.ts';
import { StalledReaders } from './stalled-readers.ts';

export type MemoryUse = 'read' | 'write';
export type MemoryPartName = MemoryUse | 'streams';

/**
 * Estimated memory of an open gRPC stream and its handler. It excludes record data and any client that the
 * broker runs on behalf of the stream.
 */
export const STREAM_BYTES = 16 * 1024;

/** How `record.streams.max.bytes` is divided. Streams are objects in the heap, and data is outside of it. */
export const STREAM_MEMORY_SHARES = { streams: 7 / 8, read: 1 / 16, write: 1 / 16 } as const;
/**
 * Reading streams are admitted only up to this fraction of the budget for open streams. The rest is reserved
 * for writers.
 */
const READER_SHARE = 15 / 16;
/** Optional allocations (see `spareBytes`) may fill a memory pool only up to this fraction. */
const SPARE_SHARE = 2 / 3;
/** Streams get this much even if other parts of the node have filled the heap. */
const MIN_HEAP_BYTES = 4 * 1024 * 1024;
/** How long the health check reports a rejection. */
const RECENT_MS = 60_000;

const PURPOSES = { streams: 'open streams', read: 'data for readers', write: 'data from writers' } as const;

export interface MemoryUsage {
  readonly part: MemoryPartName;
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly waiterCount: number;
  /** Counted since the start of the node. */
  readonly rejections: number;
}

export class StreamMemory {
  readonly maxBytes: number;
  readonly #clock: Clock;
  readonly #findNamespace: (caller: Caller) => string | undefined;
  readonly #parts: Readonly<Record<MemoryPartName, MemoryPart>>;
  readonly #stalled: StalledReaders;
  readonly #rejections = { streams: 0, read: 0, write: 0 };
  /**
   * Limit on the memory of open streams that follows from the free heap space. It can be lower than the
   * configured budget.
   */
  #heapBytes = Infinity;
  #lastRejectionMs = -Infinity;
  /**
   * Callbacks registered with `offer`, oldest first. Each one frees memory that its holder keeps only in case
   * it is needed again.
   */
  readonly #reclaimable = new Set<() => void>();

  constructor(clock: Clock, maxBytes: number, findNamespace: (caller: Caller) => string | undefined) {
    this.maxBytes = maxBytes;
    this.#clock = clock;
    this.#findNamespace = findNamespace;
    const part = (name: MemoryPartName) => new MemoryPart(Math.floor(maxBytes * STREAM_MEMORY_SHARES[name]));
    this.#parts = { streams: part('streams'), read: part('read'), write: part('write') };
    this.#stalled = new StalledReaders(clock, this.#parts.read);
  }

  get usage(): readonly MemoryUsage[] {
    return (['streams', 'read', 'write'] as const).map((part) => {
      const { usedBytes, maxBytes, waiterCount } = this.#parts[part];
      return { part, usedBytes, maxBytes, waiterCount, rejections: this.#rejections[part] };
    });
  }

  /** True if a caller was refused within the last minute. */
  get hasRefusedRecently(): boolean {
    return this.#clock.monotonicMs() - this.#lastRejectionMs < RECENT_MS;
  }

  /** Reserves the fixed cost of a stream, a client or a long wait. Throws THROTTLING_QUOTA_EXCEEDED. */
  admit(caller: Caller, bytes: number, use: MemoryUse): ReleaseMemory {
    const namespace = this.#findNamespace(caller);
    const part = this.#parts.streams;
    const sharedBytes = Math.min(part.maxBytes, this.#heapBytes);
    const maxBytes = use === 'read' ? Math.floor(sharedBytes * READER_SHARE) : sharedBytes;
    while (!part.fitsWithin(namespace, bytes, maxBytes)) {
      const [reclaim] = this.#reclaimable;
      if (reclaim === undefined) throw this.#refuse(caller, bytes, 'streams', maxBytes);
      this.#reclaimable.delete(reclaim);
      reclaim();
    }
    return part.charge(namespace, bytes);
  }

  /**
   * Limits open streams to their current usage plus `freeHeapBytes`, until this method is called again. The
   * configured budget alone cannot protect the heap: the cost of a stream is an estimate (reading a thousand
   * partitions takes more memory than reading three), and the rest of the node uses the same heap.
   */
  limitGrowth(freeHeapBytes: number): void {
    this.#heapBytes = Math.max(MIN_HEAP_BYTES, this.#parts.streams.usedBytes + freeHeapBytes);
  }

  /**
   * Offers memory that the caller has obtained from `admit` but can do without. When `admit` runs out of
   * memory, it calls `reclaim`, which must release that memory synchronously. Returns a function that
   * withdraws the offer.
   */
  offer(reclaim: () => void): () => void {
    this.#reclaimable.add(reclaim);
    return () => void this.#reclaimable.delete(reclaim);
  }

  /** Reserves memory for data in flight. An idle stream must hold none. Throws THROTTLING_QUOTA_EXCEEDED. */
  reserve(caller: Caller, bytes: number, use: MemoryUse): ReleaseMemory {
    const release = this.tryReserve(caller, bytes, use);
    if (release === undefined) throw this.refuse(caller, bytes, use);
    return release;
  }

  /** Returns the error for a caller that gets no memory for its data, and counts it for the health check. */
  refuse(caller: Caller, bytes: number, use: MemoryUse): TidemarkError {
    return this.#refuse(caller, bytes, use, this.#parts[use].maxBytes);
  }

  /** Like `reserve`, but returns undefined if the bytes do not fit, or if other callers wait for them. */
  tryReserve(caller: Caller, bytes: number, use: MemoryUse): ReleaseMemory | undefined {
    return this.#parts[use].tryReserve(this.#findNamespace(caller), bytes);
  }

  /**
   * Calls `granted` in a microtask once the bytes are reserved, unless the returned function was called
   * before. Only admitted streams may wait, each for one reservation at a time, which limits the number of
   * waiters.
   */
  wait(caller: Caller, bytes: number, use: MemoryUse, granted: (release: ReleaseMemory) => void): () => void {
    return this.#parts[use].wait(this.#findNamespace(caller), bytes, granted);
  }

  /**
   * Counts bytes that are already in memory, even beyond the limit. The caller must wait before it takes
   * more.
   */
  charge(caller: Caller, bytes: number, use: MemoryUse): ReleaseMemory {
    return this.#parts[use].charge(this.#findNamespace(caller), bytes);
  }

  /**
   * Charges a response to the read budget until the client has read it. If the client takes too long while
   * memory is short, the call is reset.
   */
  chargeUnsent(call: { readonly caller: Caller; reset(): void }, bytes: number): ReleaseMemory {
    return this.#stalled.watch(call, this.charge(call.caller, bytes, 'read'));
  }

  /**
   * Returns how many bytes a stream may take for optional speed-ups. The rest of the pool is kept for streams
   * that need memory to make progress.
   */
  spareBytes(use: MemoryUse): number {
    const { maxBytes, usedBytes, waiterCount } = this.#parts[use];
    return waiterCount > 0 ? 0 : Math.max(0, maxBytes * SPARE_SHARE - usedBytes);
  }

  hasWaiters(use: MemoryUse): boolean {
    return this.#parts[use].waiterCount > 0;
  }

  /** Records, for the metrics and the health check, that a caller was rejected for lack of memory. */
  countRejection(part: MemoryPartName): void {
    this.#rejections[part] += 1;
    this.#lastRejectionMs = this.#clock.monotonicMs();
  }

  #refuse(caller: Caller, bytes: number, part: MemoryPartName, maxBytes: number): TidemarkError {
    const namespace = this.#findNamespace(caller);
    this.countRejection(part);
    const subject =
      namespace === undefined ? 'this broker has used up' : `namespace ${namespace} has used up its share of`;
    const isHeap = part === 'streams' && this.#heapBytes < this.#parts.streams.maxBytes;
    const limit = isHeap ? 'its heap (--max-old-space-size)' : `record.streams.max.bytes (${this.maxBytes})`;
    return new TidemarkError(
      'THROTTLING_QUOTA_EXCEEDED',
      `${subject} the ${maxBytes} bytes that ${limit} allows for ${PURPOSES[part]}, ` +
        `and ${bytes} more are needed; try again later or on another broker, or raise the setting`,
    );
  }
}
