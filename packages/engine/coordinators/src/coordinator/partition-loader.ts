// Reads a partition of an internal topic up to the start of this leadership and replays it into its shard.
// Reads in chunks and yields after each, so that a large partition does not block other work. Contract:
// resolves when everything is replayed, or with a permanent error. Temporary read errors are retried. Nothing
// is replayed after `sleeper` is closed. The memory of the loader does not depend on the length of the log.

import type { Sleeper } from '@tidemark/async';
import {
  partitionName,
  failure,
  isFailure,
  TidemarkError,
  type Failure,
  type Offset,
  type Shard,
  type ShardTypes,
} from '@tidemark/core';
import type { ReadResult } from '@tidemark/log';
import { RecordCursor } from '@tidemark/record';
import type { CoordinatedPartitionOptions } from './coordinator-options.ts';
import { LatestOffsets, type StoredRecord } from './latest-offsets.ts';

type Take = (record: StoredRecord) => Failure | undefined;

type Outcome = Failure | 'noRoom' | undefined;

export interface LoadOptions {
  /** Replays only the last record of each key, and no tombstones. The log is then read at least twice. */
  readonly skipsReplaced: boolean;
  /**
   * Called after each chunk, with the end of the replayed records and the memory that the loader has for
   * keys. If it returns false, loading ends with 'noRoom'.
   */
  readonly onChunk: (endOffset: number, keyBytes: number) => boolean;
}

export function loadPartition<T extends ShardTypes>(
  options: CoordinatedPartitionOptions,
  shard: Shard<T>,
  sleeper: Sleeper,
  load: LoadOptions,
): Promise<Outcome> {
  // The log can be compacted meanwhile. An entry would come back if its tombstone went after it was replayed.
  return options.partition.localLog.withoutPurges(() => replayLog(options, shard, sleeper, load));
}

async function replayLog<T extends ShardTypes>(
  options: CoordinatedPartitionOptions,
  shard: Shard<T>,
  sleeper: Sleeper,
  { skipsReplaced, onChunk }: LoadOptions,
): Promise<Outcome> {
  const replay: Take = ({ key, value, offset }) => {
    const decoded = shard.decode(key, value);
    if (decoded.ok) shard.replay(decoded.record, offset);
    return decoded.ok ? undefined : decoded;
  };
  const afterReplay = (endOffset: number): boolean => onChunk(endOffset, 0);
  if (!skipsReplaced) return readRecords(options, sleeper, replay, afterReplay);
  const latest = new LatestOffsets();
  do {
    const failed = await readRecords(options, sleeper, latest.take, () => onChunk(0, latest.sizeBytes));
    if (failed !== undefined) return failed;
  } while (latest.endPass() && !sleeper.isClosed);
  const offsets = latest.sorted();
  let at = 0;
  const replayLatest: Take = (record) => {
    while (at < offsets.length && offsets[at]! < record.offset) at++;
    return offsets[at] === record.offset ? replay(record) : undefined;
  };
  return offsets.length === 0 ? undefined : readRecords(options, sleeper, replayLatest, afterReplay);
}

/**
 * Passes each record to `take`. Stops if `onChunk`, which gets the offset of the next record, returns false.
 */
async function readRecords(
  { partition, leading, codecs, limits, onError, background, clock }: CoordinatedPartitionOptions,
  sleeper: Sleeper,
  take: Take,
  onChunk: (endOffset: number) => boolean,
): Promise<Outcome> {
  const { log } = partition;
  const shouldStop = (): boolean => sleeper.isClosed;
  const name = partitionName(partition.topic, partition.index);
  const endOffset = leading.epochStartOffset;
  const cursor = new RecordCursor({ codecs });
  let offset = log.logStartOffset;
  while (offset < endOffset && !shouldStop()) {
    const options = { maxBytes: limits.loadChunkBytes, upTo: endOffset, atLeastOne: true };
    const read = await readLog(() => log.read(offset, options));
    // After a failover, many partitions load at once.
    while (background.pause !== undefined) await background.pause;
    if (shouldStop()) break;
    if (isFailure(read)) {
      if (read.error === 'CORRUPT_MESSAGE') return read;
      onError(read, `loading ${name}`);
      await sleeper.sleep(limits.retryMs);
      // Records at this offset may have been removed in the meantime.
      offset = Math.max(offset, log.logStartOffset) as Offset;
      continue;
    }
    // Compaction has removed the remaining records up to the end.
    if (read.sizeBytes === 0) break;
    const startedMs = clock.monotonicMs();
    for (const part of read.parts) {
      const failed = readBatches(cursor, part, offset, take);
      if (failed !== undefined)
        return failure(failed.error, `${name} at offset ${cursor.offset}: ${failed.message}`);
    }
    background.spend(startedMs);
    offset = read.nextOffset;
    if (!onChunk(offset)) return 'noRoom';
    await sleeper.sleep(0);
  }
  return undefined;
}

function readBatches(
  cursor: RecordCursor,
  bytes: Uint8Array,
  offset: Offset,
  take: Take,
): Failure | undefined {
  cursor.load(bytes, offset);
  while (cursor.next()) {
    const key = cursor.key();
    const failed =
      key === null
        ? failure('CORRUPT_MESSAGE', 'a record has no key')
        : take({ key, value: cursor.value(), offset: cursor.offset });
    if (failed !== undefined) return failed;
  }
  return cursor.failure;
}

async function readLog(read: () => ReadResult | Promise<ReadResult>): Promise<ReadResult> {
  try {
    return await read();
  } catch (cause) {
    if (cause instanceof TidemarkError) return failure(cause.error, cause.detail);
    throw cause;
  }
}
