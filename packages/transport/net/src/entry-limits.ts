// Limits the number of entries in one request, in every protocol. An entry, such as a topic or a partition,
// takes a few bytes on the wire, so the limit on the size of a request does not protect the heap.
//
// The limits are sized so that a request needs about `REQUEST_HEAP_BYTES` or a twelfth of the heap, whichever
// is more, and a node keeps that much free. A request can need more in a cluster with many partitions, or if
// its results are large, like the configs of existing topics.
//
// The packages `grpc` and `kafka` apply these limits, in `decode-limits.ts` and `api-entry-limit.ts`. Produce
// requests over gRPC have fixed limits instead, in `produce-limits.ts`.

/** The heap that one request may need on a small node, in bytes. */
const REQUEST_HEAP_BYTES = 32 * 1024 * 1024;
const HEAP_SHARE = 1 / 12;
/** The most that we have measured for an entry with its own result, including a promise and an error text. */
const ANSWERED_ENTRY_BYTES = 2 * 1024;
/** An entry that is only decoded, or whose result is a few numbers. */
const ENTRY_BYTES = 512;
/** More entries would block the event loop for seconds, however large the heap is. */
const MAX_ENTRIES = 200_000;

export interface EntryLimits {
  /** How many entries may get a result of their own, like the partitions of a fetch. */
  readonly answered: number;
  /** How many entries of any kind a request may have, at all levels. */
  readonly total: number;
}

/**
 * `heapBytes` is the limit of V8's old generation, and 0 gives the limits of the smallest node. The limits
 * grow with the cluster, because Kafka's clients cannot split a request that names every partition. Such a
 * request may name a topic for each partition, and list numbers such as its replicas.
 */
export function entryLimits(heapBytes: number, clusterPartitions: number): EntryLimits {
  const bytes = Math.max(REQUEST_HEAP_BYTES, heapBytes * HEAP_SHARE);
  const fitting = (entryBytes: number): number => Math.min(MAX_ENTRIES, Math.floor(bytes / entryBytes));
  return {
    answered: fitting(ANSWERED_ENTRY_BYTES) + 2 * clusterPartitions,
    total: fitting(ENTRY_BYTES) + 8 * clusterPartitions,
  };
}
