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

export async function deleteObjects(store: ObjectStore, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += CONCURRENT_DELETES)
    await Promise.all(keys.slice(at, at + CONCURRENT_DELETES).map((key) => store.delete(key)));
}

/** The names of the folders in `folder`, sorted. */
export async function listFolderNames(store: ObjectStore, folder: string): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const page of listPages(store, folder)) names.push(...folderNames(folder, page));
  return names.sort();
}

export const folderNames = (folder: string, { folders }: ObjectPage): string[] =>
  folders.map((child) => child.slice(folder.length, -1));
