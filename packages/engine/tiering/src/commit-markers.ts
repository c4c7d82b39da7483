// Commit markers are small objects in the bucket that show which cluster writes the objects of a partition.
// Copies of a cluster have the same identity and cannot reach each other. So each copy writes a marker for
// each of its commits to `PARTITION/commits/`, and then lists that folder. If two copies do this, at least
// one sees the other's marker.
//
// Contract: a marker is written only after its commit. Functions reject with ObjectStoreError.

import { ownedPrefixesOf, type RemoteCommit, type RemoteTopic } from '@tidemark/controller';
import { encodeUtf8, type ObjectStore } from '@tidemark/core';
import { folderOf, generationId, padded } from './format/object-keys.ts';
import { listSizes } from './store-listing.ts';

export interface CommitMarker extends RemoteCommit {
  readonly key: string;
}

/** The markers of one partition. */
export interface Markers {
  readonly commits: readonly CommitMarker[];
  /** The marker that keeps all clusters from deleting objects of the partition, if it exists. */
  readonly conflictKey: string | undefined;
}

/**
 * Version of the marker that a restored topic writes when it takes over the objects of its source. It is
 * higher than the version of any commit, so the source finds itself outdated if it ever runs again.
 */
const TAKE_OVER_VERSION = 9_999_999_999;
const CONFLICT = 'conflict';
const NAME = /^(\d{10})\.([\w-]+)$/;
/** Only the key of a marker matters. */
const CONTENT = encodeUtf8('Tidemark needs this marker to tell which objects it may delete.\n');

export async function listMarkers(store: ObjectStore, prefix: string, partition: number): Promise<Markers> {
  const folder = folderOf(prefix, partition, 'commits');
  const keys = [...(await listSizes(store, folder)).keys()];
  const commits = keys.flatMap((key) => {
    const match = NAME.exec(key.slice(folder.length));
    return match === null ? [] : [{ key, version: Number(match[1]), commitId: match[2]! }];
  });
  return { commits, conflictKey: keys.find((key) => key === `${folder}${CONFLICT}`) };
}

export const markerKey = (prefix: string, partition: number, { version, commitId }: RemoteCommit): string =>
  `${folderOf(prefix, partition, 'commits')}${padded(version)}.${commitId}`;

export const conflictKey = (prefix: string, partition: number): string =>
  `${folderOf(prefix, partition, 'commits')}${CONFLICT}`;

export const putMarker = (store: ObjectStore, key: string): Promise<void> => store.put(key, [CONTENT]);

/**
 * Returns a marker that proves a commit by another cluster: a marker whose version is at least that of
 * `own[0]`, but that matches none of the `own` commits.
 */
export function findRival({ commits }: Markers, own: readonly RemoteCommit[]): CommitMarker | undefined {
  return commits.find(
    ({ version, commitId }) =>
      version >= own[0]!.version &&
      !own.some((each) => each.version === version && each.commitId === commitId),
  );
}

/**
 * Returns the markers that do not count as rivals below the prefixes that a topic has taken over: first the
 * topic's own take-over marker, then the markers of the earlier owners.
 */
export const takeOverCommits = (
  topic: Pick<RemoteTopic, 'adoptedPrefixes' | 'prefix'>,
): readonly RemoteCommit[] =>
  ownedPrefixesOf(topic).map((prefix) => ({ version: TAKE_OVER_VERSION, commitId: generationId(prefix) }));
