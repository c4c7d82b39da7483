// Wraps the object store with retries for a verification. A verification can read for hours, so a single
// failed request must not end it.

import { ObjectStoreError, type ObjectStore } from '@tidemark/core';
import type { BackupContext } from '../backup-context.ts';

const BACKOFFS_MS = [100, 1_000, 5_000];

/**
 * Returns a read-only store that retries reads while the store is unavailable and respects the download
 * quota. `onRead` is called with the size of each download.
 */
export function retryingReader(
  { remoteLogs, scanner: { store }, sleeper }: BackupContext,
  onRead: (bytes: number) => void,
): ObjectStore {
  const repeated = async <T>(read: () => Promise<T>): Promise<T> => {
    for (const backoffMs of BACKOFFS_MS) {
      try {
        return await read();
      } catch (cause) {
        if (!(cause instanceof ObjectStoreError) || cause.code !== 'unavailable') throw cause;
        await sleeper.sleep(backoffMs);
      }
    }
    return read();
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
