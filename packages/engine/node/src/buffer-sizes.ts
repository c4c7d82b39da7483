// The sizes of the log's caches and of the replication window. They affect only speed, so they are not
// settings. They grow with the heap, which is about half of a node's memory.

import type { BrokerConfig } from '@tidemark/config';

const MIB = 1024 * 1024;
/** The heap of a node with 1,280 MiB. Up to that size, clients need nearly all of the other memory. */
const SMALL_HEAP_BYTES = 688 * MIB;
/** The heap of a node with 3 GiB, where all buffers fit at their full size. */
const LARGE_HEAP_BYTES = 1536 * MIB;

interface BufferSizes {
  /** The newest batches. Readers that are further behind use the page cache. */
  readonly tailBytes: number;
  readonly indexCacheBytes: number;
  readonly searchIndexCacheBytes: number;
  /** What one leader may send ahead to this follower: at least one message to write, and one in transit. */
  readonly windowBytes: number;
}

export function bufferSizes(config: BrokerConfig, heapBytes: number): BufferSizes {
  const part = Math.min(1, Math.max(0, heapBytes - SMALL_HEAP_BYTES) / (LARGE_HEAP_BYTES - SMALL_HEAP_BYTES));
  const between = (smallMib: number, largeMib: number): number =>
    Math.floor(smallMib + part * (largeMib - smallMib)) * MIB;
  return {
    tailBytes: between(8, 16),
    indexCacheBytes: between(4, 32),
    searchIndexCacheBytes: between(4, 64),
    windowBytes: Math.max(between(8, 16), 2 * config.get('replica.fetch.response.max.bytes')),
  };
}
