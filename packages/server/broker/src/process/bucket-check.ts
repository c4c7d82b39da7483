// Tries an object store with the settings of a broker, before any node depends on it.

import { randomBytes } from 'node:crypto';
import type { BrokerConfig } from '@tidemark/config';
import { clusterFolderOf, HISTORY_FOLDER_PREFIX } from '@tidemark/controller';
import { ObjectStoreError, type ObjectStore } from '@tidemark/core';

/**
 * Writes, lists, reads and deletes a small object, and reports whether a cluster with this `cluster.id` has
 * written backups. Ignores the `AWS_*` variables of this process. Rejects with ObjectStoreError, or with an
 * Error if the trust store is invalid.
 */
export async function checkBucket(config: BrokerConfig): Promise<{ readonly hasBackups: boolean }> {
  const { openObjectStore } = await import('@tidemark/object-store');
  const store = await openObjectStore(config, {});
  try {
    await tryOperations(store);
    return { hasBackups: await hasBackups(store, `${clusterFolderOf(config.get('cluster.id'))}/`) };
  } finally {
    store.close();
  }
}

async function tryOperations(store: ObjectStore): Promise<void> {
  const bytes = randomBytes(8);
  // A restore cannot mistake this folder for that of a cluster, whose name never contains "=".
  const folder = `check=${bytes.toString('hex')}/`;
  const key = `${folder}object`;
  await store.put(key, [bytes]);
  try {
    if (!(await store.list(folder)).objects.some((each) => each.key === key))
      throw new ObjectStoreError('rejected', 'list', folder, 'the store does not list a new object at once');
    if (!bytes.equals(await store.get(key, 0, bytes.length)))
      throw new ObjectStoreError('rejected', 'get', key, 'the store has returned other bytes');
  } finally {
    await store.delete(key);
  }
}

async function hasBackups(store: ObjectStore, folder: string, token?: string): Promise<boolean> {
  const { folders, next } = await store.list(folder, token);
  if (folders.some((each) => each.startsWith(folder + HISTORY_FOLDER_PREFIX))) return true;
  return next !== undefined && hasBackups(store, folder, next);
}
