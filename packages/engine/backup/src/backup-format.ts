// Defines the objects that make up a backup. State objects contain the records of the internal topics. The
// manifest is written last and describes the cut: the position of every partition at one moment.
//
// Only data that depends on an offline partition is from an earlier moment. That data is "held back", which
// means that it is carried over from the previous backup.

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
  MAX_INT32,
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
  partitionName,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';

export const MANIFEST_NAME = 'manifest';

/**
 * The internal topics that a backup stores, in the order in which they appear in the state objects. From the
 * transactions topic, only prepared (two-phase commit) transactions are stored.
 */
export const STATE_TOPICS: readonly string[] = [
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  SCHEDULES_TOPIC,
  TRANSACTIONS_TOPIC,
];

export const unsigned = integer<number>(Number.MAX_SAFE_INTEGER);
export const partitionId = { topicId: uuid<TopicId>(), partition: integer<PartitionIndex>(MAX_INT32) };

/**
 * The state of a transaction that was open at the moment of the backup. A restore commits a `committing`
 * transaction, keeps a `prepared` transaction open, and rolls back an `undecided` transaction.
 */
export type TransactionOutcome = 'committing' | 'prepared' | 'undecided';
export const outcomeCodec = text as FieldCodec<TransactionOutcome>;

export const partitionCutFields = {
  ...partitionId,
  leaderEpoch: unsigned,
  startOffset: unsigned,
  highWatermark: unsigned,
  open: listOf(struct({ producerId: unsigned, firstOffset: unsigned, outcome: outcomeCodec })),
  /**
   * The offset of the first scheduled (delayed) record that may not have been forwarded to `__schedules` yet,
   * or the high watermark if all were forwarded.
   */
  unscheduledOffset: unsigned,
  internalBatches: listOf(internalBatchCodec),
  /**
   * If this partition is a queue's event log: the event logs of the queues in which this queue's parent jobs
   * have unfinished children. The field is undefined if the leader did not know them.
   */
  awaitedLogs: optional(listOf(uuid<TopicId>())),
};

export type PartitionCut = FieldsOf<typeof partitionCutFields>;

const storedPartitionCodec = struct({
  ...partitionCutFields,
  /**
   * True if the partition is tiered and tiered storage had uploaded all its records below the high watermark,
   * or below the start of `copy` if that field is set.
   */
  isUploaded: flag,
  /**
   * The backup's own copy of the records below the high watermark. An excluded topic has no copy, and a
   * tiered topic has one only for records that an open transaction kept from being uploaded.
   */
  copy: optional(logCopyCodec),
  /**
   * Set if this entry was carried over from an earlier backup because the partition `by` was offline.
   * `takenMs` is the time of that earlier backup, or -1 if no backup contains this partition.
   */
  held: optional(struct({ by: struct(partitionId), takenMs: integer<number>(Number.MAX_SAFE_INTEGER, -1) })),
});
export type StoredPartition = CodecValue<typeof storedPartitionCodec>;

/** The entry of an empty log, which stands in for a partition that a backup does not contain. */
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

/**
 * Returns the key of a partition as a "part". A part is a unit, such as a partition or a group, that a backup
 * either takes at its own moment or carries over from the previous backup because of an offline partition.
 */
export const partitionPart = (id: { readonly topicId: TopicId; readonly partition: number }): string =>
  partitionName(id.topicId, id.partition);
export const groupPart = (groupId: string): string => `group ${groupId}`;

const producerLinkCodec = struct({
  producerId: unsigned,
  /** The partitions and groups that this producer's transactions have changed. */
  written: listOf(text),
  /**
   * The partitions that this producer's transactions depend on: the partitions whose consumer offsets they
   * committed, and the internal partitions that store their state.
   */
  needed: listOf(text),
  /**
   * True if the producer's transactions could not be read, so that the lists name everything that they may
   * have touched.
   */
  isGuessed: flag,
});
export type ProducerLink = CodecValue<typeof producerLinkCodec>;

export const backupManifestCodec = struct({
  /** The moment that the backup represents, in milliseconds since the Unix epoch. */
  takenMs: unsigned,
  /** The prefix of the backup from which the cluster was restored, or empty. */
  parent: text,
  /**
   * If this backup carries over older data because a backed-up partition was offline, the prefix of the last
   * backup that did not. Otherwise, the string is empty.
   */
  wholeBackup: text,
  /** The metadata image without credentials. */
  entries: imageEntriesCodec,
  /** The names of the users that had passwords. */
  users: listOf(text),
  /**
   * The users' credentials as encrypted metadata entries. The field is undefined if there were no users or
   * `remote.backup.secret` was not set.
   */
  credentials: optional(byteString),
  partitions: listOf(storedPartitionCodec),
  /**
   * The topics whose logs the backup has copied, because they are neither tiered nor excluded. Each comes
   * with its effective retention settings.
   */
  copiedTopics: listOf(struct({ topicId: uuid<TopicId>(), retention: textMap })),
  /**
   * The producers whose recent transactions this backup leaves out because they depend on an offline
   * partition. The next backup needs the list to keep these transactions atomic.
   */
  heldProducers: listOf(producerLinkCodec),
  /**
   * The objects that contain the records of the internal topics, in the order in which they must be read.
   * Names are relative to the backup's prefix.
   */
  states: listOf(struct({ name: text, sizeBytes: unsigned })),
});
export type BackupManifest = CodecValue<typeof backupManifestCodec>;

export const stateRecordsCodec = listOf(struct({ key: byteString, value: nullable(byteString) }));
export type StateRecord = CodecValue<typeof stateRecordsCodec>[number];

const stateChunkCodec = struct({ ...partitionId, records: stateRecordsCodec });
/**
 * A run of records from one partition of an internal topic. All chunks of a partition are consecutive, even
 * if they span several objects.
 */
export type StateChunk = CodecValue<typeof stateChunkCodec>;
export const stateObjectCodec = listOf(stateChunkCodec);
