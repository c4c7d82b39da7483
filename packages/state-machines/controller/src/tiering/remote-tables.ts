// What the cluster knows about its objects in the store. The state of a partition does not grow with the
// number of its objects.

import { listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import type { PartitionIndex, TopicId } from '@tidemark/core';
import { int32, int64 } from '../field-codecs.ts';
import { ImageTable } from '../image/image-table.ts';

export const restoreSourceCodec = struct({
  /**
   * The prefixes that the source topic owned: first its own prefix, then the prefixes that it had adopted.
   */
  prefixes: listOf(text),
  /** The prefixes that the source read without owning them. */
  borrowedPrefixes: listOf(text),
  /** A checksum of the keys of the source topic's newest manifests. */
  fingerprint: int64<number>(),
});
/** The topic in the bucket from which a topic was restored, as it was at that time. */
export type RestoreSource = CodecValue<typeof restoreSourceCodec>;

/**
 * The tiering state of a topic, which exists while `remote.storage.enable` is true. The cluster deletes the
 * topic's objects only below `prefix` and `adoptedPrefixes`. All prefixes end with `/`.
 */
export interface RemoteTopic {
  readonly topicId: TopicId;
  /**
   * The prefix under which new objects are uploaded. It is never reused, even if tiering is switched off and
   * on again.
   */
  readonly prefix: string;
  /** The prefixes that a restore has taken over from another cluster. */
  readonly adoptedPrefixes: readonly string[];
  readonly source?: RestoreSource | undefined;
}

/** The prefix of a topic, and then its adopted ones. */
export const ownedPrefixesOf = ({
  prefix,
  adoptedPrefixes,
}: Pick<RemoteTopic, 'adoptedPrefixes' | 'prefix'>): readonly string[] => [prefix, ...adoptedPrefixes];

/** The prefixes below which a restored topic reads objects, but must not delete any. */
export function borrowedPrefixesOf({ source, adoptedPrefixes }: RemoteTopic): readonly string[] {
  if (source === undefined) return [];
  return [...source.prefixes, ...source.borrowedPrefixes].filter((each) => !adoptedPrefixes.includes(each));
}

const commit = {
  /** The number of commits so far. Each leader commits once without a manifest, before its first upload. */
  version: int64<number>(),
  /**
   * Random, so that copies of a cluster can tell their commits apart. Empty before the first commit of this
   * cluster.
   */
  commitId: text,
};
export const remoteCommitCodec = struct(commit);
export type RemoteCommit = CodecValue<typeof remoteCommitCodec>;

export const remoteLogStateCodec = struct({
  ...commit,
  /**
   * The object that lists the uploaded objects of the partition. The list can begin below `startOffset`,
   * because DeleteRecords moves that offset without writing to the store.
   */
  manifest: optional(struct({ key: text, sizeBytes: int32<number>() })),
  /** Records below this offset are deleted, both on the disks and in the object store. */
  startOffset: int64<number>(),
  /** Records below this offset are uploaded or deleted, so replicas need not keep them. */
  endOffset: int64<number>(),
  sizeBytes: int64<number>(),
  /** No uploaded record has a later timestamp. */
  maxTimestampMs: int64<number>(-1),
  /** The latest leader epochs of the uploaded records, oldest first. */
  epochs: listOf(struct({ epoch: int32<number>(), startOffset: int64<number>() })),
  /**
   * Below this offset, the disks may have only the records that a queue still needs. Other readers use the
   * store.
   */
  localGapsEnd: int64<number>(),
  /**
   * Increases whenever retention replaces objects with thinned ones, which keep only some of the records.
   * Objects that were downloaded earlier are then outdated.
   */
  thinningCount: int64<number>(),
});
export type RemoteLogState = CodecValue<typeof remoteLogStateCodec>;

export const EMPTY_REMOTE_LOG: RemoteLogState = {
  version: 0,
  commitId: '',
  manifest: undefined,
  startOffset: 0,
  endOffset: 0,
  sizeBytes: 0,
  maxTimestampMs: -1,
  epochs: [],
  localGapsEnd: 0,
  thinningCount: 0,
};

export interface RemotePartition {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly state: RemoteLogState;
}

export const remoteLogKey = (topicId: TopicId, partition: number): string => `${topicId}-${partition}`;

export const remoteTopicTable = new ImageTable<RemoteTopic>('remoteTopics', ({ topicId }) => topicId);
export const remoteLogTable = new ImageTable<RemotePartition>('remoteLogs', ({ topicId, partition }) =>
  remoteLogKey(topicId, partition),
);

/**
 * What remains of a topic that was deleted or is no longer tiered, until the cluster has dealt with its
 * objects.
 */
export interface RetiredTopic extends Pick<RemoteTopic, 'adoptedPrefixes' | 'prefix'> {
  /** The last commit of each partition's remote log, indexed by partition. */
  readonly lastCommits: readonly RemoteCommit[];
}

export const retiredPrefixTable = new ImageTable<RetiredTopic>('retiredPrefixes', ({ prefix }) => prefix);
