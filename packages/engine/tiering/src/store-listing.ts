// Listing and deleting many objects. Both reject with ObjectStoreError.

import type { ObjectPage, ObjectStore } from '@tidemark/core';

const CONCURRENT_DELETES = 8;

export async function* listPages(store: ObjectStore, folder: string): AsyncGenerator<ObjectPage> {
  let next: string | undefined;
  do {
    const page = await store.list(folder, next);
    yield page;
    next = page.next;
  } while (next !== undefined);
}

/** The size of each object in `folder`, by key. */
export async function listSizes(store: ObjectStore, folder: string): Promise<ReadonlyMap<string, number>> {
  const sizes = new Map<string, number>();
  for await (const { objects } of listPages(store, folder))
    for (const { key, sizeBytes } of objects) sizes.set(key, sizeBytes);
  return sizes;
}

export async function deleteObjects(store: ObjectStore, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += CONCURRENT_DELETES)
    await Promise.all(keys.slice(at, at + CONCURRENT_DELETES).map((key) => store.delete(key)));
}

/** The partitions that have a folder below the prefix of a topic. */
export async function listPartitions(store: ObjectStore, prefix: string): Promise<readonly number[]> {
  return (await listFolderNames(store, prefix)).filter((name) => /^\d+$/.test(name)).map(Number);
}

/** The names of the folders in `folder`, sorted. */
export async function listFolderNames(store: ObjectStore, folder: string): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const page of listPages(store, folder)) names.push(...folderNames(folder, page));
  return names.sort();
}

export const folderNames = (folder: string, { folders }: ObjectPage): string[] =>
  folders.map((child) => child.slice(folder.length, -1));
