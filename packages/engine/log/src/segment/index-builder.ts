// Rebuilds the indexes of a segment from its log when the index files are missing or invalid. Contract:
// produces the same entries as appending the batches. Reads only headers without checking the CRC. Stops at
// the first invalid batch, because later ones cannot be found by offset either. Indexes that end too early
// are completed instead.

import type { DiskFile } from '@tidemark/core';
import { batchLastOffset, batchMaxTimestamp, batchRecordCount } from '@tidemark/record';
import { BatchScanner, SCAN_BUFFER_BYTES } from './batch-scanner.ts';
import { Segment } from './segment.ts';
import { SegmentIndexes } from '../indexes/segment-indexes.ts';

/**
 * Builds the indexes of a segment by scanning its log file. If `known` already indexes the beginning of the
 * segment, the scan continues from its last entry.
 */
export async function buildIndexes(
  file: DiskFile,
  segment: Segment,
  known = new SegmentIndexes(segment.baseOffset),
): Promise<SegmentIndexes> {
  const replay = new Segment(segment.directory, segment.baseOffset, segment.indexIntervalBytes, 0);
  replay.indexes = known;
  const isKnown = await resumeFromLastIndexEntry(replay, file, segment.sizeBytes);
  const scanner = new BatchScanner(file, segment.sizeBytes, {
    position: replay.sizeBytes,
    checkCrc: false,
    ...(isKnown ? {} : { expectedOffset: segment.baseOffset }),
  });
  for (;;) {
    const step = scanner.next();
    if (step === 'fill') await scanner.fill();
    else if (step === 'batch') {
      const { bytes, at } = scanner;
      const timestamp = batchMaxTimestamp(bytes, at);
      replay.account(batchLastOffset(bytes, at), timestamp, scanner.sizeBytes, batchRecordCount(bytes, at));
    } else break;
  }
  replay.finishTimeIndex();
  return replay.indexes;
}

/**
 * Sets the segment's state to its last index entry, if the batch there has the offset of the entry. Otherwise
 * resets it to the start of the segment with empty indexes. Returns whether the index entry was valid.
 */
export async function resumeFromLastIndexEntry(
  segment: Segment,
  file: DiskFile,
  fileBytes: number,
): Promise<boolean> {
  const indexes = segment.indexes ?? new SegmentIndexes(segment.baseOffset);
  const { offsets, times } = indexes;
  const entry = offsets.count - 1;
  segment.bytesSinceIndexEntry = 0;
  if (entry >= 0) {
    const scanner = new BatchScanner(file, fileBytes, {
      position: offsets.positionAt(entry),
      checkCrc: false,
      buffer: new Uint8Array(Math.min(SCAN_BUFFER_BYTES, 4096)),
    });
    let step = scanner.next();
    for (; step === 'fill'; step = scanner.next()) await scanner.fill();
    if (step === 'batch' && batchLastOffset(scanner.bytes, scanner.at) === offsets.offsetAt(entry)) {
      const last = times.count - 1;
      segment.indexes = indexes;
      segment.sizeBytes = offsets.positionAt(entry);
      segment.maxTimestamp = last < 0 ? -1 : times.timestampAt(last);
      segment.maxTimestampOffset = last < 0 ? segment.baseOffset : times.offsetAt(last);
      return true;
    }
  }
  segment.indexes = new SegmentIndexes(segment.baseOffset);
  segment.sizeBytes = 0;
  segment.maxTimestamp = -1;
  segment.maxTimestampOffset = segment.baseOffset;
  return false;
}
