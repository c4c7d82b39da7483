// Defines the objects in which a backup stores a partition's log, under `HISTORY/logs/TOPIC_ID/PARTITION/`. A
// chunk contains record batches exactly as they are in the log, and an index lists the chunks that make up
// one copy of the log. Successive backups reuse unchanged chunks and indexes.

import { flag, listOf, struct, text, type CodecValue } from '@tidemark/codec';
import type { LogCopy } from '@tidemark/controller';
import type { Prng } from '@tidemark/core';
import { randomName } from '@tidemark/tiering';
import { unsigned } from '../backup-format.ts';

/**
 * The folder for log copies. It lies next to the folders of a cluster's individual backups, so code that
 * lists backups must skip this name.
 */
export const LOGS_FOLDER_NAME = 'logs';

const chunkCodec = struct({
  /** The name of the chunk's object, relative to the partition's folder. */
  name: text,
  /**
   * The start of the offset range that the chunk covers. Its first batch can begin below this offset after
   * DeleteRecords, or above it after compaction.
   */
  baseOffset: unsigned,
  endOffset: unsigned,
  sizeBytes: unsigned,
  /**
   * The CRC-32C of the whole chunk. Unlike the batches' own CRCs, it also covers their base offsets and
   * leader epochs.
   */
  crc: unsigned,
  /** The leader epoch of the last batch. */
  leaderEpoch: unsigned,
  /**
   * True if records may have been removed from the middle of the log, for example by compaction. Replicas
   * compact independently, so a new leader must compare this chunk with its own log before reusing it.
   */
  mayBeCleaned: flag,
});
export type Chunk = CodecValue<typeof chunkCodec>;

/**
 * Encodes the index of a log copy: its chunks, sorted by offset. A gap between two chunks means that the log
 * had no records there.
 */
export const copyIndexCodec = listOf(chunkCodec);

export const emptyCopy = (offset: number): LogCopy => ({
  indexKey: '',
  indexBytes: 0,
  startOffset: offset,
  endOffset: offset,
  sizeBytes: 0,
});

export const logsFolder = (history: string): string => `${history}${LOGS_FOLDER_NAME}/`;

export const parentFolder = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1);

/**
 * Returns a unique name for a chunk or index. The name begins with `backupMs`, the start time of the backup
 * that writes the object, so that garbage collection knows that no earlier backup uses the object.
 */
export const newObjectName = (backupMs: number, kind: 'index' | 'log', prng: Prng): string =>
  `${backupMs}-${randomName(prng)}${randomName(prng)}.${kind}`;

/**
 * Extracts from an object's key the start time of the backup that wrote it. Returns Infinity for a key in an
 * unknown format, so that foreign objects are never deleted.
 */
export const firstBackupMs = (key: string): number =>
  Number(/\/(\d+)-[\w-]+\.(?:index|log)$/.exec(key)?.[1] ?? Infinity);
