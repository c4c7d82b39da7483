// Reads a partition of an internal topic up to the start of this leadership and replays it into its shard.
// Reads in chunks and yields after each, so that a large partition does not block other work. Contract:
// resolves when everything is replayed, or with a permanent error. Temporary read errors are retried. Nothing
// is replayed after `sleeper` is closed. If the shard allows it, only the last record of each key is
// replayed, after everything was read.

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

interface StoredRecord {
  /** Views that are valid until the next record is read. */
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly offset: number;
}

type Take = (record: StoredRecord) => Failure | undefined;

/** `onChunk` is called after each chunk. */
export async function loadPartition<T extends ShardTypes>(
  { partition, leading, codecs, limits, onError }: CoordinatedPartitionOptions,
  shard: Shard<T>,
  sleeper: Sleeper,
  onChunk: () => void,
): Promise<Failure | undefined> {
  const { log } = partition;
  const shouldStop = (): boolean => sleeper.isClosed;
  const name = partitionName(partition.topic, partition.index);
  const endOffset = leading.epochStartOffset;
  const cursor = new RecordCursor({ codecs });
  const replay: Take = ({ key, value, offset: at }) => {
    const decoded = shard.decode(key, value);
    if (decoded.ok) shard.replay(decoded.record, at);
    return decoded.ok ? undefined : decoded;
  };
  const located = (failed: Failure, at: number): Failure =>
    failure(failed.error, `${name} at offset ${at}: ${failed.message}`);
  const latest = shard.skipsReplaced === true ? new LatestRecords() : undefined;
  const take = latest === undefined ? replay : latest.take;
  let offset = log.logStartOffset;
  while (offset < endOffset && !shouldStop()) {
    const options = { maxBytes: limits.loadChunkBytes, upTo: endOffset, atLeastOne: true };
    const read = await readLog(() => log.read(offset, options));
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
    for (const part of read.parts) {
      const failed = readBatches(cursor, part, offset, take);
      if (failed !== undefined) return located(failed, cursor.offset);
    }
    offset = read.nextOffset;
    onChunk();
    await sleeper.sleep(0);
  }
  let replayedBytes = 0;
  for (const record of latest?.records ?? []) {
    if (shouldStop()) break;
    const failed = replay(record);
    if (failed !== undefined) return located(failed, record.offset);
    replayedBytes += record.value?.length ?? 0;
    if (replayedBytes < limits.loadChunkBytes) continue;
    replayedBytes = 0;
    await sleeper.sleep(0);
  }
  return undefined;
}

/** The last record of each key, in the order of their offsets. */
class LatestRecords {
  readonly #records = new Map<string, StoredRecord>();

  get records(): Iterable<StoredRecord> {
    return this.#records.values();
  }

  readonly take: Take = ({ key, value, offset }) => {
    const name = String.fromCharCode(...key);
    // Delete first, because `set` alone would keep the position of the earlier record, and the map must stay
    // in offset order.
    this.#records.delete(name);
    this.#records.set(name, { key: key.slice(), value: value?.slice() ?? null, offset });
    return undefined;
  };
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
