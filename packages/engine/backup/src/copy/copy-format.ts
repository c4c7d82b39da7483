// The objects with the records of partitions that are not tiered, below `HISTORY/logs/TOPIC_ID/PARTITION/`.
// A chunk has unchanged batches, and an index lists the chunks of one copy. Successive backups share both.

import { flag, listOf, struct, text, type CodecValue } from '@tidemark/codec';
import type { LogCopy } from '@tidemark/controller';
import type { Prng } from '@tidemark/core';
import { randomName } from '@tidemark/tiering';
import { unsigned } from '../backup-format.ts';

/** The only folder of a history that is not a backup. */
export const LOGS_FOLDER_NAME = 'logs';

const chunkCodec = struct({
  /** Relative to the folder of the partition. */
  name: text,
  /** The first batch can begin below this offset after DeleteRecords, or above it after compaction. */
  baseOffset: unsigned,
  endOffset: unsigned,
  sizeBytes: unsigned,
  /** Also covers the offsets and leader epochs of the batches, unlike their own CRCs. */
  crc: unsigned,
  /** The leader epoch of the last batch. */
  leaderEpoch: unsigned,
  /** Each replica compacts its log by itself, so another one may then have fewer or more of these records. */
  mayBeCleaned: flag,
});
export type Chunk = CodecValue<typeof chunkCodec>;

/** Sorted by offset. The log had no records between two chunks. */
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

/** `backupMs` is the start of the backup for which the object is written. No earlier backup can use it. */
export const newObjectName = (backupMs: number, kind: 'index' | 'log', prng: Prng): string =>
  `${backupMs}-${randomName(prng)}${randomName(prng)}.${kind}`;

/** The `backupMs` in a key. Infinity for an object of another program, which is therefore never deleted. */
export const firstBackupMs = (key: string): number =>
  Number(/\/(\d+)-[\w-]+\.(?:index|log)$/.exec(key)?.[1] ?? Infinity);
