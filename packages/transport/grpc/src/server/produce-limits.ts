// Limits the entries of requests that carry records. Their decoders count while they read, so the limits are
// fixed. All other requests are counted first, and have the node's `entryLimits` (see `decode-limits.ts`).

import { MAX_PRODUCE_ENTRIES, TidemarkError } from '@tidemark/core';

/** A partition needs three times as much memory as a record, because it gets its own result. */
const MAX_PRODUCE_PARTITIONS = 30_000;

/** Throws INVALID_REQUEST if a request has too many entries. */
export function checkProduceEntries(count: number): void {
  if (count <= MAX_PRODUCE_ENTRIES) return;
  const text = `a request can have at most ${MAX_PRODUCE_ENTRIES} partitions, plain records and headers; divide it`;
  throw new TidemarkError('INVALID_REQUEST', text);
}

/** Counts the entries of one request while it is decoded. */
export class EntryCounter {
  #count = 0;

  /** Throws INVALID_REQUEST if this entry is one too many. */
  add(): void {
    checkProduceEntries(++this.#count);
  }
}

/** Throws INVALID_REQUEST if a message of ProduceStream has too many partitions. */
export function checkPartitionCount(count: number): void {
  if (count <= MAX_PRODUCE_PARTITIONS) return;
  const text = `a request can have at most ${MAX_PRODUCE_PARTITIONS} partitions; divide it`;
  throw new TidemarkError('INVALID_REQUEST', text);
}
