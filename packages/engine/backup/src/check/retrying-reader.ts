// Wraps the object store with retries for a verification. A verification can read for hours, so a single
// failed request must not end it.

import { retryUntilDone } from '@tidemark/async';
import { ObjectStoreError, type ObjectStore } from '@tidemark/core';
import type { BackupContext } from '../backup-context.ts';

/** A read is given up when this backoff reaches its maximum, after about 6 s. */
const RETRY = { firstMs: 100, maxMs: 5_000 };

/**
 * Returns a read-only store that retries reads while the store is unavailable and respects the download
 * quota. `onRead` is called with the size of each download.
 */
export function retryingReader(
  { remoteLogs, scanner: { store }, sleeper }: BackupContext,
  onRead: (bytes: number) => void,
): ObjectStore {
  const repeated = async <T>(read: () => Promise<T>): Promise<T> => {
    const result = await retryUntilDone<T>(sleeper, RETRY, (isPersistent) =>
      read().catch((cause: unknown) => {
        if (isPersistent || !(cause instanceof ObjectStoreError) || cause.code !== 'unavailable') throw cause;
        return false as const;
      }),
    );
    // During a shutdown, a read gets one attempt without a backoff.
    return result === false ? read() : result;
  };
  const refuse = (operation: keyof ObjectStore) => (key: string) =>
    Promise.reject(new ObjectStoreError('rejected', operation, key, 'a verification changes nothing'));
  return {
    get: async (key, position, length) => {
      await remoteLogs.downloadQuota.acquire(length);
      const bytes = await repeated(() => store.get(key, position, length));
      onRead(length);
      return bytes;
    },
    list: (folder, next) => repeated(() => store.list(folder, next)),
    put: refuse('put'),
    delete: refuse('delete'),
    close: () => undefined,
  };
}
