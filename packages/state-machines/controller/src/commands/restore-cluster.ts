// Restores the metadata of a backup in one step, with the IDs of its topics, so that stored offsets and
// states need no translation. Contract: coordinators load nothing between `restoreCluster` and
// `finishRestore`, while a broker fills the internal topics. Both can be repeated.

import { flag, listOf, optional, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import {
  failure,
  isFailure,
  isInternalTopic,
  type Failure,
  type LeaderEpoch,
  type PartitionIndex,
  type ProducerId,
  type TopicId,
} from '@tidemark/core';
import { restoredRecords } from '../backups/backed-up-records.ts';
import { restoredPartitionFields } from '../backups/backup-tables.ts';
import { copiedBytes, NO_LEADER, signedVarint, textMap } from '../field-codecs.ts';
import { decodeFailure } from '../frame.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import { imageFromEntries } from '../image/stored-image.ts';
import { NEWER_VERSION_MESSAGE, type MetadataRecord } from '../metadata-record.ts';
import { automaticPlacement, partitionRecord } from '../partitions/replica-assignment.ts';
import { remoteLogStateCodec, restoreSourceCodec } from '../tiering/remote-tables.ts';
import { newRemoteTopicRecord } from '../tiering/tiering-rules.ts';
import { LOST_EPOCHS, LOST_PRODUCER_IDS, unusedLeaderEpoch, unusedProducerId } from '../unused-numbers.ts';
import { commandResult, defineCommand, type CommandContext } from './command.ts';
import { generateTopicId } from './create-topics.ts';
import { checkNotOwned } from './restore-topic.ts';

export const imageEntriesCodec = listOf(struct({ key: copiedBytes, value: copiedBytes }));

const restoredTopicCodec = struct({
  /** The ID that the topic has in the backup. */
  topicId: uuid<TopicId>(),
  replicationFactor: signedVarint,
  configs: textMap,
  /**
   * Whether the topic is restored under a new ID. This is set for the event log of a queue whose jobs are not
   * restored. Parent jobs refer to their children by the ID of that log, so they then stop waiting, as they
   * do after the deletion of the queue.
   */
  hasNewId: flag,
  /** The source of a tiered topic, whose partitions then have `remoteLog`. Undefined for other topics. */
  source: optional(restoreSourceCodec),
  partitions: listOf(
    struct({ remoteLog: optional(remoteLogStateCodec), restored: optional(struct(restoredPartitionFields)) }),
  ),
});
export type RestoredTopic = CodecValue<typeof restoredTopicCodec>;

/**
 * Errors: POLICY_VIOLATION unless the cluster is empty, UNSUPPORTED_VERSION, CORRUPT_MESSAGE and
 * INVALID_REPLICATION_FACTOR.
 */
export const restoreCluster = defineCommand({
  type: 'restoreCluster',
  code: 103,
  fields: {
    /** The object store prefix of the backup. */
    prefix: text,
    /** The two parts of `backedUpImage`. */
    entries: imageEntriesCodec,
    credentials: imageEntriesCodec,
    topics: listOf(restoredTopicCodec),
    validateOnly: flag,
  },
  response: {},
  // A cluster with the same memory must accept all that the lost one had.
  growth: () => 'required',
  handle: ({ prefix, entries, credentials, topics, validateOnly }, context) => {
    const { image } = context;
    if (image.clusterRestore?.prefix === prefix) return commandResult({});
    const source = checkEmpty(image) ?? imageFromEntries(entries);
    if (isFailure(source)) return source;
    const definitions = checkVersion(image, source) ?? definitionRecords(image, [...entries, ...credentials]);
    if (isFailure(definitions)) return definitions;
    const created: (readonly MetadataRecord[])[] = [];
    for (const topic of topics) {
      const former = source.topicById(topic.topicId)!;
      const id = topic.hasNewId ? generateTopicId(context.prng, source) : former.id;
      const records = topicRecords(context, { ...former, id }, topic);
      if (isFailure(records)) return records;
      created.push(records);
    }
    if (validateOnly) return commandResult({});
    // A second restore of this backup must not issue the IDs of the first one again. Two producers would
    // share an ID, and the log would drop the records of one as retries of the other.
    const gap = LOST_PRODUCER_IDS + context.prng.uint32();
    const nextProducerId =
      unusedProducerId(Math.max(source.nextProducerId, image.nextProducerId), context.wallMs) + gap;
    return commandResult({}, [
      { type: 'clusterRestore', prefix, isRunning: true },
      { type: 'producerIds', nextProducerId: nextProducerId as ProducerId },
      ...clusterConfigRecords(image, source),
      ...created.flat(),
      ...definitions,
    ]);
  },
});

/**
 * Ends a restore. It begins a new leader epoch for the partitions of the internal topics, which makes their
 * coordinators load the restored data.
 */
export const finishRestore = defineCommand({
  type: 'finishRestore',
  code: 104,
  fields: {},
  response: {},
  handle: (_, { image }) => {
    if (image.clusterRestore?.isRunning !== true) return commandResult({});
    const newEpochs = [...image.topics()]
      .filter(({ name }) => isInternalTopic(name))
      .flatMap(({ id: topicId, partitions }) =>
        partitions
          .filter(({ leader }) => leader !== NO_LEADER)
          .map(({ partition, leader }) => ({ type: 'partitionChange', topicId, partition, leader }) as const),
      );
    return commandResult({}, [
      { type: 'clusterRestore', ...image.clusterRestore, isRunning: false },
      ...newEpochs,
    ]);
  },
});

/** Returns POLICY_VIOLATION if a restore could replace anything that the cluster needs. */
export function checkEmpty(image: MetadataImage): Failure | undefined {
  if (image.clusterRestore !== undefined) {
    const message = `This cluster was restored from ${image.clusterRestore.prefix}. To restore another backup, start a cluster with empty disks.`;
    return failure('POLICY_VIOLATION', message);
  }
  const names = [...image.topics()].map(({ name }) => name).filter((name) => !isInternalTopic(name));
  if (names.length === 0) return undefined;
  const listed =
    names.sort().slice(0, 5).join(', ') + (names.length > 5 ? ` and ${names.length - 5} more` : '');
  const message = `Only a cluster without topics and queues can be restored, but this one has ${listed}. Stop the applications that create them and delete them, or restore only records with --topics-only.`;
  return failure('POLICY_VIOLATION', message);
}

function checkVersion(image: MetadataImage, source: MetadataImage): Failure | undefined {
  if (source.metadataVersion <= image.metadataVersion) return undefined;
  const message = `The backup has metadata.version ${source.metadataVersion}, but this cluster only ${image.metadataVersion}. Upgrade it first.`;
  return failure('UNSUPPORTED_VERSION', message);
}

/**
 * Returns the backup's records of ACLs, quotas, queues, credentials and other definitions. Users that already
 * exist keep their current passwords, because the operator is logged in as one of them.
 */
function definitionRecords(
  image: MetadataImage,
  entries: CodecValue<typeof imageEntriesCodec>,
): readonly MetadataRecord[] | Failure {
  const users = new Set([...image.access.scram.values()].map(({ user }) => user));
  try {
    return restoredRecords(entries).flatMap((record): readonly MetadataRecord[] => {
      if (record.type === 'scramCredential' || record.type === 'previousScramCredential')
        return users.has(record.user) ? [] : [record];
      if (record.type !== 'queue') return [record];
      // The group of a queue has no settings of its own.
      const names = [...image.groupOverrides(record.name).keys()];
      return [
        ...names.map((name) => ({ type: 'groupConfig', groupId: record.name, name, value: null }) as const),
        record,
      ];
    });
  } catch (error) {
    return decodeFailure(error, 'backup', NEWER_VERSION_MESSAGE);
  }
}

/**
 * Returns the records that restore the backup's cluster-wide broker settings, except for settings that are
 * already set in this cluster. The settings of single brokers are not restored.
 */
const clusterConfigRecords = (image: MetadataImage, source: MetadataImage): readonly MetadataRecord[] =>
  [...source.brokerConfigs('')]
    .filter(([name]) => !image.brokerConfigs('').has(name))
    .map(([name, value]) => ({ type: 'brokerConfig', brokerId: null, name, value }));

function topicRecords(
  context: CommandContext,
  { id: topicId, name, partitions: former }: TopicImage,
  { replicationFactor, configs, source, partitions }: RestoredTopic,
): readonly MetadataRecord[] | Failure {
  const { image } = context;
  const placement =
    (source && checkNotOwned(image, [...source.prefixes, ...source.borrowedPrefixes])) ??
    automaticPlacement(context, partitions.length, replicationFactor);
  if (!placement.ok) return placement;
  // An existing topic with this name can only be an internal one. Replacing it is safe, because the cluster
  // has no other topics to which its records could refer.
  const unused = image.topicByName(name);
  const records: MetadataRecord[] = unused === undefined ? [] : [{ type: 'removeTopic', topicId: unused.id }];
  records.push({ type: 'topic', topicId, name });
  for (const [key, value] of configs) records.push({ type: 'topicConfig', topicId, name: key, value });
  if (source !== undefined) records.push(newRemoteTopicRecord(context, topicId, name, source));
  for (const [index, { remoteLog: state, restored }] of partitions.entries()) {
    const partition = index as PartitionIndex;
    const usedEpoch = Math.max(former[index]?.leaderEpoch ?? 0, state?.epochs.at(-1)?.epoch ?? 0);
    const leaderEpoch = (unusedLeaderEpoch(usedEpoch, context.wallMs) + LOST_EPOCHS) as LeaderEpoch;
    records.push({ ...partitionRecord(image, topicId, index, placement.replicas[index]!), leaderEpoch });
    if (state !== undefined) records.push({ type: 'remoteLog', topicId, partition, state });
    if (restored !== undefined) records.push({ type: 'restoredPartition', topicId, partition, ...restored });
  }
  return records;
}
