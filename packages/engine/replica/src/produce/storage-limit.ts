// A limit on the storage of several topics together, such as those of a namespace.
import type { Failure } from '@tidemark/core';
import type { ValidatedBatch } from '@tidemark/record';
import type { Partition } from '../partition.ts';

export interface StorageLimit {
  /** Returns an error if the topic must not grow. A reserve above the limit is for writes without which consumers could not free space. */
  checkStorage(topic: string, options?: { readonly usesReserve: boolean }): Failure | undefined;
}

/** A retry of stored batches passes, because an error would tell the producer that they are not stored. */
export function checkStorage(
  limit: StorageLimit | undefined,
  { topic, log }: Partition,
  batches: readonly ValidatedBatch[],
): Failure | undefined {
  const full = limit?.checkStorage(topic);
  return full === undefined || batches.every((batch) => log.producers.isDuplicate(batch)) ? undefined : full;
}
