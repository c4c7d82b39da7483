// What the cluster knows about its backups in the object store, and about the backup from which it was
// restored.

import { flag, listOf, optional, struct, text, type CodecValue, type FieldsOf } from '@tidemark/codec';
import type { PartitionIndex, TopicId } from '@tidemark/core';
import { int64, signedVarint } from '../field-codecs.ts';
import { ImageTable } from '../image/image-table.ts';
import { remoteLogKey } from '../tiering/remote-tables.ts';

export const backupFields = {
  /**
   * When the backup began, in ms since the Unix epoch. The value is higher than that of every earlier backup.
   */
  startedMs: int64<number>(),
  /** Whether the bucket has all that a restore needs. */
  isComplete: flag,
  /**
   * Whether some parts of this backup still reflect the time of an earlier backup, because a partition was
   * offline.
   */
  isPartial: flag,
};
/**
 * A backup that this cluster has begun and not deleted. `prefix` is `CLUSTER/backups=HISTORY/TIME-RANDOM/`.
 */
export type Backup = FieldsOf<typeof backupFields> & { readonly prefix: string };

export const backupTable = new ImageTable<Backup>('backups', ({ prefix }) => prefix);

/**
 * The folder with all backups of one history. A cluster that starts without metadata begins a new history,
 * even if it has the same ID.
 */
export const historyOf = (prefix: string): string => `${prefix.split('/', 2).join('/')}/`;

/**
 * Start of the name of a folder with backups. It cannot collide with a topic's folder, because topic names
 * cannot contain "=".
 */
export const HISTORY_FOLDER_PREFIX = 'backups=';

export const clusterRestoreFields = {
  /** The object store prefix of the backup from which the cluster is restored. */
  prefix: text,
  /** The internal topics are still being filled, so no coordinator may load them. */
  isRunning: flag,
};
export type ClusterRestore = FieldsOf<typeof clusterRestoreFields>;

/** The state of the cluster's restore from a backup. The table has at most one entry, whose key is empty. */
export const clusterRestoreTable = new ImageTable<ClusterRestore>('clusterRestore', () => '');

const offset = int64<number>();

/** Identifies a transaction within one partition by its producer and the offset of its first record. */
export const openTransactionCodec = struct({ producerId: int64<number>(), firstOffset: offset });

/**
 * The last batch that one of the brokers' internal producers had written to a partition when a backup was
 * taken.
 */
export const internalBatchCodec = struct({
  producerId: int64<number>(),
  producerEpoch: signedVarint,
  baseSequence: signedVarint,
});
export type InternalBatch = CodecValue<typeof internalBatchCodec>;

const restoredTailCodec = struct({
  /** The offset at which the tail begins. The restore does not affect records below it. */
  fromOffset: offset,
  /** The high watermark at the moment of the backup. */
  cutOffset: offset,
  /**
   * The end offset of the records in the object store. The restored cluster has continued the log at this
   * offset.
   */
  endOffset: offset,
  /**
   * The transactions that had records below `cutOffset`, but were not committed when the backup was taken.
   */
  undecided: listOf(openTransactionCodec),
  /**
   * Whether the log records the outcomes of jobs. Such a log must not be newer than the restored states of
   * those jobs.
   */
  isProgress: flag,
  /** From `fromOffset` up to this offset, there can be scheduled records that `__schedules` lacked. */
  scheduledEndOffset: offset,
});
/**
 * The offset range at the end of a restored partition in which records may be rolled back. Uploads of a
 * tiered topic continue after a backup, so they can contain work that the restored cluster will repeat. See
 * `restored-tail.ts` in `replica`.
 */
export type RestoredTail = CodecValue<typeof restoredTailCodec>;

const logCopyFields = {
  /** The object that lists the chunks. Empty if the log had no records. */
  indexKey: text,
  indexBytes: int64<number>(),
  startOffset: offset,
  /** The high watermark at the moment of the backup. */
  endOffset: offset,
  /** The size of all chunks. */
  sizeBytes: int64<number>(),
};
export const logCopyCodec = struct(logCopyFields);
/** The records of a partition in a backup. */
export type LogCopy = CodecValue<typeof logCopyCodec>;

export const restoredCopyCodec = struct({
  ...logCopyFields,
  /** The transactions that are rolled back. */
  undecided: listOf(openTransactionCodec),
  /**
   * Each of these producers gets a commit marker after the copy, with the following leader epoch and time.
   */
  committedProducerIds: listOf(int64<number>()),
  leaderEpoch: signedVarint,
  takenMs: int64<number>(),
  /** The topic is restored without its cluster, and so without the states of producers and schedules. */
  isSingleTopic: flag,
  /**
   * Prepared transactions of a tiered partition whose records are moved behind the commit markers, where they
   * occupy `offsetCount` offsets.
   */
  moved: optional(struct({ transactions: listOf(openTransactionCodec), offsetCount: offset })),
});
export type RestoredCopy = CodecValue<typeof restoredCopyCodec>;

/** The end of a log that has the whole copy and its markers. */
export const restoredEndOffset = ({ endOffset, committedProducerIds, moved }: RestoredCopy): number =>
  endOffset + committedProducerIds.length + (moved?.offsetCount ?? 0);

export const restoredPartitionFields = {
  /**
   * The log does not end below this offset, even if its records were lost. So no stored position points
   * beyond its end.
   */
  minEndOffset: offset,
  /** One tail for each restore that the partition's records have been through, oldest first. */
  tails: listOf(restoredTailCodec),
  /**
   * The last batches of the brokers' internal producers. They are listed here because the restored cluster
   * may write them again, and the restored log has no state of their producers.
   */
  internalBatches: listOf(internalBatchCodec),
  /** The records that a replica must have before it leads. Undefined once they are committed. */
  copy: optional(restoredCopyCodec),
};
export type RestoredPartition = FieldsOf<typeof restoredPartitionFields>;

export const restoredPartitionTable = new ImageTable<
  RestoredPartition & { readonly topicId: TopicId; readonly partition: PartitionIndex }
>('restoredPartitions', ({ topicId, partition }) => remoteLogKey(topicId, partition));
