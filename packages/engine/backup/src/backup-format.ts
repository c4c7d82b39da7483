// The objects of a backup. The manifest is written last, and describes one moment of the cluster. State objects have the records of the internal topics.
// A backup stores only facts. What follows from them is decided by the version that restores it.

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
} from '@tidemark/codec';
import { imageEntriesCodec, internalBatchCodec, openTransactionCodec } from '@tidemark/controller';
import {
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';

export const MANIFEST_NAME = 'manifest';

/** The internal topics that are stored. Transactions are not: a restore completes the decided ones, and rolls back the others. */
export const STATE_TOPICS: readonly string[] = [OFFSETS_TOPIC, SHARE_STATE_TOPIC, SCHEDULES_TOPIC];

export const unsigned = integer<number>(Number.MAX_SAFE_INTEGER);
export const partitionId = { topicId: uuid<TopicId>(), partition: integer<PartitionIndex>(2 ** 31 - 1) };

export const partitionCutFields = {
  ...partitionId,
  leaderEpoch: unsigned,
  startOffset: unsigned,
  highWatermark: unsigned,
  open: listOf(openTransactionCodec),
  /** The first offset of a scheduled record that `__schedules` may have lacked, or the high watermark. */
  unscheduledOffset: unsigned,
  internalBatches: listOf(internalBatchCodec),
};

export const producerFields = {
  /** The producers whose commit was decided, but not yet written to all partitions. */
  committingProducerIds: listOf(unsigned),
};

/** `isUploaded`: the bucket had all records below the high watermark. */
const storedPartitionCodec = struct({ ...partitionCutFields, isUploaded: flag });
export type StoredPartition = CodecValue<typeof storedPartitionCodec>;

export const backupManifestCodec = struct({
  /** In ms since the Unix epoch. */
  takenMs: unsigned,
  /** The prefix of the backup from which the cluster was restored, or empty. */
  parent: text,
  /** The metadata image without credentials. */
  entries: imageEntriesCodec,
  /** The names of the users that had passwords. */
  users: listOf(text),
  /** The entries of their credentials, as an encrypted object. Undefined if the cluster had no secret. */
  credentials: optional(byteString),
  partitions: listOf(storedPartitionCodec),
  ...producerFields,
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
