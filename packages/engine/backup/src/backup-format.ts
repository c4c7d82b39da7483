// The objects of a backup. The manifest is written last, and describes one moment of the cluster. State objects have the records of the internal topics.
// Only the parts that depend on an offline partition have an earlier moment.

import {
  byteString,
  flag,
  integer,
  listOf,
  nullable,
  optional,
  struct,
  text,
  uuid,
  type CodecValue,
  type FieldCodec,
  type FieldsOf,
} from '@tidemark/codec';
import { imageEntriesCodec, internalBatchCodec, logCopyCodec, textMap } from '@tidemark/controller';
import {
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
  partitionName,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';

export const MANIFEST_NAME = 'manifest';

/** The internal topics that are stored, in the order of their chunks. Of the transactions, only the prepared ones are stored. */
export const STATE_TOPICS: readonly string[] = [
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  SCHEDULES_TOPIC,
  TRANSACTIONS_TOPIC,
];

export const unsigned = integer<number>(Number.MAX_SAFE_INTEGER);
export const partitionId = { topicId: uuid<TopicId>(), partition: integer<PartitionIndex>(2 ** 31 - 1) };

/** A restore commits an open transaction whose commit was decided, keeps a prepared one open, and rolls back the others. */
export type TransactionOutcome = 'committing' | 'prepared' | 'undecided';
export const outcomeCodec = text as FieldCodec<TransactionOutcome>;

export const partitionCutFields = {
  ...partitionId,
  leaderEpoch: unsigned,
  startOffset: unsigned,
  highWatermark: unsigned,
  open: listOf(struct({ producerId: unsigned, firstOffset: unsigned, outcome: outcomeCodec })),
  /** The first offset of a scheduled record that `__schedules` may have lacked, or the high watermark. */
  unscheduledOffset: unsigned,
  internalBatches: listOf(internalBatchCodec),
  /** For the event log of a queue, those of the queues in which its parents have unfinished children. Undefined if that is not known. */
  awaitedLogs: optional(listOf(uuid<TopicId>())),
};

export type PartitionCut = FieldsOf<typeof partitionCutFields>;

const storedPartitionCodec = struct({
  ...partitionCutFields,
  /** The bucket had all records of the tiered partition below the high watermark, or below its copy. */
  isUploaded: flag,
  /** The records below the high watermark, unless the topic is tiered or excluded. */
  copy: optional(logCopyCodec),
  /**
   * Set if this entry was taken over from an earlier backup, because the partition `by` was offline. `takenMs` is the moment of
   * that backup, or -1 if no backup has had the partition.
   */
  held: optional(struct({ by: struct(partitionId), takenMs: integer<number>(Number.MAX_SAFE_INTEGER, -1) })),
});
export type StoredPartition = CodecValue<typeof storedPartitionCodec>;

/** The entry for a partition that a backup does not have. */
export const EMPTY_CUT: Omit<StoredPartition, 'partition' | 'topicId'> = {
  leaderEpoch: 0,
  startOffset: 0,
  highWatermark: 0,
  open: [],
  unscheduledOffset: 0,
  internalBatches: [],
  awaitedLogs: [],
  isUploaded: true,
};

/** A part of the cluster is a partition or a group. An offline partition can hold it back at the moment of an earlier backup. */
export const partitionPart = (id: { readonly topicId: TopicId; readonly partition: number }): string =>
  partitionName(id.topicId, id.partition);
export const groupPart = (groupId: string): string => `group ${groupId}`;

const producerLinkCodec = struct({
  producerId: unsigned,
  /** The parts that its transactions have changed. */
  written: listOf(text),
  /** The partitions whose offsets they have committed, and the internal ones that store their state. */
  needed: listOf(text),
  /** The producer's transactions could not be read, so the link has every part that they may have touched. */
  isGuessed: flag,
});
export type ProducerLink = CodecValue<typeof producerLinkCodec>;

export const backupManifestCodec = struct({
  /** In ms since the Unix epoch. */
  takenMs: unsigned,
  /** The prefix of the backup from which the cluster was restored, or empty. */
  parent: text,
  /** If included parts are held back, the prefix of the last backup without any. Otherwise empty. */
  wholeBackup: text,
  /** The metadata image without credentials. */
  entries: imageEntriesCodec,
  /** The names of the users that had passwords. */
  users: listOf(text),
  /** The entries of their credentials, as an encrypted object. Undefined if the cluster had no secret. */
  credentials: optional(byteString),
  partitions: listOf(storedPartitionCodec),
  /** The topics that are neither tiered nor excluded, with the values of `BackupScope.retention`. */
  copiedTopics: listOf(struct({ topicId: uuid<TopicId>(), retention: textMap })),
  /** The producers with transactions that the backup lacks, because they are held back. */
  heldProducers: listOf(producerLinkCodec),
  /** In the order of their records. The names are relative to the prefix. */
  states: listOf(struct({ name: text, sizeBytes: unsigned })),
});
export type BackupManifest = CodecValue<typeof backupManifestCodec>;

export const stateRecordsCodec = listOf(struct({ key: byteString, value: nullable(byteString) }));
export type StateRecord = CodecValue<typeof stateRecordsCodec>[number];

const stateChunkCodec = struct({ ...partitionId, records: stateRecordsCodec });
/** Records of one partition. All chunks of a partition follow each other, also across objects. */
export type StateChunk = CodecValue<typeof stateChunkCodec>;
export const stateObjectCodec = listOf(stateChunkCodec);
