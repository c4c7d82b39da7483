// The evidence in the bucket of who owns the objects of a partition. Copies of a cluster have the same identity and cannot reach each other,
// so each marks its commits in `PARTITION/commits/`, and then lists that folder. Of two that do so, at least one sees the other.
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

/** Above all commits, so that the source of a take-over finds itself outdated if it ever runs again. */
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

/** A marker that proves a commit of another cluster: it is at least as new as the first of the `own` commits, but none of them. */
export function findRival({ commits }: Markers, own: readonly RemoteCommit[]): CommitMarker | undefined {
  return commits.find(
    ({ version, commitId }) =>
      version >= own[0]!.version &&
      !own.some((each) => each.version === version && each.commitId === commitId),
  );
}

/** The markers that a topic accepts below its adopted prefixes: its own one, and then those of the earlier owners. */
export const takeOverCommits = (
  topic: Pick<RemoteTopic, 'adoptedPrefixes' | 'prefix'>,
): readonly RemoteCommit[] =>
  ownedPrefixesOf(topic).map((prefix) => ({ version: TAKE_OVER_VERSION, commitId: generationId(prefix) }));
