// Finds the topics in the whole bucket that have adopted or borrowed a prefix. A restore can rename a topic,
// so it reads a manifest of each.

import { isClusterFolder } from '../format/object-keys.ts';
import { firstValidManifest, listManifests } from '../read/stored-manifests.ts';
import { listFolderNames, listPartitions } from '../store-listing.ts';
import type { BucketScanner } from './bucket-scanner.ts';

/**
 * Returns a map from each of `prefixes` that another topic has adopted or borrowed to the prefix of one such
 * topic. If `name` is given, only topics with that name are searched. Rejects with ObjectStoreError.
 */
export async function findPrefixUsers(
  scanner: BucketScanner,
  prefixes: ReadonlySet<string>,
  isIgnored: (prefix: string) => boolean,
  name?: string,
): Promise<ReadonlyMap<string, string>> {
  const { store } = scanner;
  const users = new Map<string, string>();
  const visit = async (user: string): Promise<void> => {
    for (const partition of await listPartitions(store, user)) {
      const topic = (await firstValidManifest(store, await listManifests(store, user, partition)))?.manifest
        .topic;
      if (topic === undefined) continue;
      for (const used of [...topic.prefixes, ...topic.borrowedPrefixes])
        if (used !== user && prefixes.has(used)) users.set(used, user);
      return;
    }
  };
  for (const cluster of (await listFolderNames(store, '')).filter(isClusterFolder)) {
    const names = name === undefined ? await listFolderNames(store, `${cluster}/`) : [name];
    await scanner.mapPartitions(names, async (each) => {
      for (const user of await scanner.prefixes(cluster, each)) if (!isIgnored(user)) await visit(user);
    });
  }
  return users;
}
