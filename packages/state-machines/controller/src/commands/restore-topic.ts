// Commands for topics whose records are already in the object store. All of them can be repeated. Contract:
// if a topic owns a prefix, or the prefix is retired, no other topic of the cluster lists objects below it.

import { flag, listOf, optional, struct, text, uuid } from '@tidemark/codec';
import { REMOTE_STORAGE_CONFIG } from '@tidemark/config';
import { failure, type Failure, type LeaderEpoch, type TopicId } from '@tidemark/core';
import { restoredPartitionFields } from '../backups/backup-tables.ts';
import { int32, int64, signedVarint, textMap } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import {
  borrowedPrefixesOf,
  ownedPrefixesOf,
  remoteLogStateCodec,
  remoteTopicTable,
  restoreSourceCodec,
} from '../tiering/remote-tables.ts';
import { newRemoteTopicRecord } from '../tiering/tiering-rules.ts';
import { commandResult, defineCommand } from './command.ts';
import { createTopics } from './create-topics.ts';

/**
 * Creates a tiered topic whose remote logs begin with the manifests of the source. Has the errors of
 * `createTopics`.
 */
export const restoreTopic = defineCommand({
  type: 'restoreTopic',
  code: 82,
  fields: {
    name: text,
    replicationFactor: signedVarint,
    configs: textMap,
    source: restoreSourceCodec,
    partitions: listOf(
      struct({
        leaderEpoch: int32<LeaderEpoch>(),
        state: remoteLogStateCodec,
        restored: optional(struct(restoredPartitionFields)),
      }),
    ),
    takeOver: flag,
    validateOnly: flag,
  },
  response: {},
  growth: () => 'new',
  handle: ({ name, replicationFactor, configs, source, partitions, takeOver, validateOnly }, context) => {
    const { image } = context;
    const existing = image.topicByName(name);
    const earlier = existing && image.remoteTopic(existing.id)?.source;
    if (earlier !== undefined && earlier.prefixes[0] === source.prefixes[0]) return commandResult({});
    if (partitions.length === 0) return failure('INVALID_PARTITIONS');
    const adoptedPrefixes = takeOver ? source.prefixes : [];
    const conflict =
      checkNotOwned(image, [...source.prefixes, ...source.borrowedPrefixes]) ??
      checkNotBorrowed(image, adoptedPrefixes);
    if (conflict !== undefined) return conflict;

    const topic = {
      name,
      partitionCount: partitions.length,
      replicationFactor,
      assignments: [],
      configs: new Map(configs).set(REMOTE_STORAGE_CONFIG, 'true'),
    };
    const created = createTopics.handle({ topics: [topic], validateOnly }, context);
    if (!created.ok) return created;
    const result = created.response.topics[0]!;
    if (!result.ok) return failure(result.error, result.message);
    const records = created.records.flatMap((record): MetadataRecord | MetadataRecord[] => {
      if (record.type === 'remoteTopic') return { ...record, adoptedPrefixes, source };
      if (record.type === 'remoteLog') return { ...record, state: partitions[record.partition]!.state };
      if (record.type !== 'partition') return record;
      const { topicId, partition } = record;
      const { leaderEpoch, restored } = partitions[partition]!;
      if (restored === undefined) return { ...record, leaderEpoch };
      return [
        { ...record, leaderEpoch },
        { type: 'restoredPartition', topicId, partition, ...restored },
      ];
    });
    return commandResult({}, records);
  },
});

/** Makes a restored topic the owner of the prefixes that its source owned. */
export const takeOverSource = defineCommand({
  type: 'takeOverSource',
  code: 83,
  fields: { topicId: uuid<TopicId>(), validateOnly: flag },
  response: {},
  handle: ({ topicId, validateOnly }, { image }) => {
    const remote = image.remoteTopic(topicId);
    if (remote?.source === undefined)
      return failure('UNKNOWN_TOPIC_ID', 'The restored topic was deleted, or is no longer tiered.');
    const adoptedPrefixes = remote.source.prefixes;
    return (
      checkNotBorrowed(image, adoptedPrefixes, topicId) ??
      commandResult({}, validateOnly ? [] : [{ type: 'remoteTopic', ...remote, adoptedPrefixes }])
    );
  },
});

/**
 * Moves the uploads of a topic to a new prefix. The topic still reads its objects, but no longer owns them,
 * as after a restore.
 */
export const detachRemoteTopic = defineCommand({
  type: 'detachRemoteTopic',
  code: 84,
  fields: { topicId: uuid<TopicId>(), prefix: text, fingerprint: int64<number>() },
  response: {},
  handle: ({ topicId, prefix, fingerprint }, context) => {
    const { image } = context;
    const remote = image.remoteTopic(topicId);
    if (remote?.prefix !== prefix) return commandResult({});
    const source = {
      prefixes: ownedPrefixesOf(remote),
      borrowedPrefixes: borrowedPrefixesOf(remote),
      fingerprint,
    };
    return commandResult({}, [
      newRemoteTopicRecord(context, topicId, image.topicById(topicId)!.name, source),
    ]);
  },
});

/** Returns POLICY_VIOLATION if this cluster may delete objects below one of the prefixes. */
export function checkNotOwned(image: MetadataImage, prefixes: readonly string[]): Failure | undefined {
  const retired = image.retiredPrefixes().find((prefix) => prefixes.includes(prefix));
  if (retired !== undefined) {
    const message = `This cluster is deleting the objects below ${retired}, because their topic was deleted or is no longer tiered.`;
    return failure('POLICY_VIOLATION', message);
  }
  for (const { topicId, prefix, adoptedPrefixes } of remoteTopicTable.of(image.parts).values()) {
    const owned = [prefix, ...adoptedPrefixes].find((each) => prefixes.includes(each));
    if (owned === undefined) continue;
    const message = `The objects below ${owned} belong to topic ${image.topicById(topicId)!.name} of this cluster, which can delete them. Use "tidemark topic copy", or restore into another cluster.`;
    return failure('POLICY_VIOLATION', message);
  }
  return undefined;
}

function checkNotBorrowed(
  image: MetadataImage,
  prefixes: readonly string[],
  self?: TopicId,
): Failure | undefined {
  for (const other of remoteTopicTable.of(image.parts).values()) {
    const shared = borrowedPrefixesOf(other).find((prefix) => prefixes.includes(prefix));
    if (shared === undefined || other.topicId === self) continue;
    const message = `Topic ${image.topicById(other.topicId)!.name} also reads the objects below ${shared}. Both topics work without a take-over. To take over, first copy the records that you need into one of them with "tidemark topic copy", and delete the other one.`;
    return failure('POLICY_VIOLATION', message);
  }
  return undefined;
}
