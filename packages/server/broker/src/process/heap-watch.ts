// Reports how much of the heap is free after each full garbage collection. At other times, the heap's size
// includes garbage and says nothing about the room that is left.

import { constants, PerformanceObserver, type NodeGCPerformanceDetail } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import { REQUEST_HEAP_BYTES } from '@tidemark/net';

const MIB = 1024 * 1024;
/** V8 spends most of its time on collections when more than this part of the heap is in use. */
const USABLE_PART = 0.88;
/**
 * In a small heap, the rest of `USABLE_PART` is too little for one large request and for the gaps in V8's
 * pages, which count against its limit.
 */
const MIN_RESERVE_BYTES = REQUEST_HEAP_BYTES + 8 * MIB;
/** The limit that V8 reports includes about this much for young objects. */
export const YOUNG_BYTES = 48 * MIB;

/** Returns how much of an old generation of `limitBytes` may be in use before new streams are refused. */
export const usableHeapBytes = (limitBytes: number): number =>
  Math.min(limitBytes * USABLE_PART, limitBytes - MIN_RESERVE_BYTES);

/** `onFree` gets a negative number if the heap is too full. Returns the function that ends the watch. */
export function watchFreeHeap(onFree: (bytes: number) => void): () => void {
  const usableBytes = usableHeapBytes(oldSpaceLimitBytes());
  // Young objects count, too. The observer runs some time after the collection, and during a burst of new
  // streams, many of them are still young.
  const report = (): void => onFree(Math.floor(usableBytes - getHeapStatistics().used_heap_size));
  const observer = new PerformanceObserver((list) => {
    const entries = list.getEntries() as readonly { readonly detail?: NodeGCPerformanceDetail }[];
    if (entries.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) report();
  });
  observer.observe({ entryTypes: ['gc'] });
  report();
  return () => observer.disconnect();
}

/**
 * Returns the heap limit for the old and the young generation together. V8 may report a higher limit, but the
 * `tidemark` command keeps the young generation small.
 */
export const heapLimitBytes = (): number => oldSpaceLimitBytes() + YOUNG_BYTES;

export function oldSpaceLimitBytes(): number {
  const options = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  const configuredMib = [...options.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  return configuredMib === undefined
    ? getHeapStatistics().heap_size_limit - YOUNG_BYTES
    : Number(configuredMib) * MIB;
}
