// A limit on the storage of several topics together, such as those of a namespace.

import type { Failure } from '@tidemark/core';
import { isRetryOfStored, type AppendCheck } from '../pending-append.ts';

export interface StorageLimit {
  /**
   * Returns an error if the topic must not grow. With `usesReserve`, a higher limit applies. That is for
   * writes, such as dead letters, without which consumers could not free space.
   */
  checkStorage(topic: string, options?: { readonly usesReserve: boolean }): Failure | undefined;
}

export function storageLimitCheck({ storage }: { readonly storage: StorageLimit }): AppendCheck {
  return (append) => {
    const full = storage.checkStorage(append.partition.topic);
    return full === undefined || isRetryOfStored(append) ? undefined : full;
  };
}
