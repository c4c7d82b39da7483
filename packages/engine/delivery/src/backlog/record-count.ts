// Counts the committed records from an offset to the end of a partition: the lag of a consumer group.
//
// Contract: keeps no state and reads a limited part of the log, never from the object store. Each offset after that part counts as a record.

import { isFailure, type Failure } from '@tidemark/core';
import { RecordCursor, type Codecs } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { checkLeaderCaughtUp, readJobBatches, type JobBatches } from '../job-batches.ts';
import { recordsIn } from './backlog-counter.ts';

export interface RecordCount {
  readonly ok: true;
  readonly count: number;
  readonly isUpperBound: boolean;
  readonly first: { readonly offset: number; readonly timestampMs: number } | undefined;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
  /** Can exceed `maxBytes` by one batch. */
  readonly readBytes: number;
}

/** What a smaller read is charged, which limits the number of reads. */
const MIN_READ_BYTES = 4 * 1024;

export async function countCommittedRecords(
  partition: Partition,
  fromOffset: number,
  maxBytes: number,
  codecs: Codecs,
): Promise<RecordCount | Failure> {
  const error = checkLeaderCaughtUp(partition);
  if (error !== undefined) return error;
  const { highWatermark, lastStableOffset, log } = partition;
  let at = Math.min(Math.max(fromOffset, log.logStartOffset), highWatermark);
  let [count, readBytes] = [0, 0];
  let first: RecordCount['first'];
  while (at >= log.localLogStartOffset && at < highWatermark && readBytes < maxBytes) {
    const read = await readJobBatches(partition, true, at, maxBytes - readBytes);
    if (isFailure(read)) return read;
    readBytes += Math.max(read.sizeBytes, MIN_READ_BYTES);
    // Without progress, compaction has removed the rest.
    const end = read.nextOffset > at ? Math.min(read.nextOffset, highWatermark) : highWatermark;
    count += recordsIn(read, { first: at, end, filter: undefined }, codecs);
    if (count > 0) first ??= firstRecord(read, at, codecs);
    at = end;
  }
  const unread = highWatermark - at;
  return {
    ok: true,
    count: count + unread,
    isUpperBound: unread > 0,
    first,
    lastStableOffset,
    highWatermark,
    readBytes,
  };
}

function firstRecord({ batches }: JobBatches, fromOffset: number, codecs: Codecs): RecordCount['first'] {
  // The log has checked the batches.
  const cursor = new RecordCursor({ codecs, checkCrcs: false });
  for (const { part, from, to } of batches) {
    cursor.load(part.subarray(from, to), fromOffset);
    if (cursor.next()) return { offset: cursor.offset, timestampMs: cursor.timestampMs };
  }
  return undefined;
}
