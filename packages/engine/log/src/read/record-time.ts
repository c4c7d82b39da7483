// Finds a record by timestamp in one batch. Contract: the result is exact if the batch can be decompressed.
// Without codecs, a compressed batch yields its first offset, which is at or before the record. Throws if the
// batch cannot be read.

import { TidemarkError, type LeaderEpoch, type Offset } from '@tidemark/core';
import {
  batchBaseOffset,
  batchCompression,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchRecordCount,
  RecordCursor,
  type Codecs,
} from '@tidemark/record';

export interface TimestampedOffset {
  readonly offset: Offset;
  readonly timestampMs: number;
  readonly leaderEpoch: LeaderEpoch;
}

const NO_CODECS = {} as Codecs;

/** The largest timestamp of the records at or above `fromOffset`; -1 if there is none. */
export function largestRecordTime(batch: Uint8Array, fromOffset: number, codecs: Codecs | undefined): number {
  if (batchRecordCount(batch) === 0) return -1;
  const isWhole = batchBaseOffset(batch) >= fromOffset;
  if (isWhole || (codecs === undefined && batchCompression(batch) !== 'none'))
    return batchMaxTimestamp(batch);
  const cursor = new RecordCursor({ codecs: codecs ?? NO_CODECS });
  cursor.load(batch, fromOffset);
  let largest = -1;
  while (cursor.next()) largest = Math.max(largest, cursor.timestampMs);
  if (cursor.failure !== undefined) throw TidemarkError.from(cursor.failure);
  return largest;
}

/** The first record at or above `fromOffset` with a timestamp at or above `timestampMs`. */
export function findRecordByTime(
  batch: Uint8Array,
  timestampMs: number,
  fromOffset: number,
  codecs: Codecs | undefined,
): TimestampedOffset | undefined {
  if (codecs === undefined && batchCompression(batch) !== 'none') {
    return {
      offset: Math.max(batchBaseOffset(batch), fromOffset) as Offset,
      timestampMs: batchMaxTimestamp(batch),
      leaderEpoch: batchLeaderEpoch(batch),
    };
  }
  const cursor = new RecordCursor({ codecs: codecs ?? NO_CODECS });
  cursor.load(batch, fromOffset);
  while (cursor.next()) {
    if (cursor.timestampMs >= timestampMs) {
      const { offset, leaderEpoch } = cursor;
      return { offset, timestampMs: cursor.timestampMs, leaderEpoch };
    }
  }
  if (cursor.failure !== undefined) throw TidemarkError.from(cursor.failure);
  return undefined;
}
