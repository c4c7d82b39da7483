// Scans a segment after a shutdown, from a position known to be valid to its end, and updates its state in
// memory. Contract: above the recovery point, everything from the first invalid or out-of-order batch on is
// excluded. Corrupt batches below it were synced, so they are counted but never truncated; reading them
// fails.

import { TidemarkError } from '@tidemark/core';
import {
  batchBaseOffset,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchRecordCount,
} from '@tidemark/record';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { LeaderEpochCache } from './leader-epoch-cache.ts';
import type { LogContext } from '../log-context.ts';
import { replayProducer } from '../producer/producer-rebuild.ts';
import type { ProducerState } from '../producer/producer-state.ts';
import { resumeFromLastIndexEntry } from '../segment/index-builder.ts';
import { loadIndexes, SegmentIndexes } from '../indexes/segment-indexes.ts';
import type { Segment } from '../segment/segment.ts';

export interface SegmentScan {
  /** The offset after the last valid batch. */
  endOffset: number;
  /** Start of the gap between the last valid batch and the one before it; Infinity if there is none. */
  lastGapOffset: number;
  scannedBytes: number;
  /** Size of the batches from `producersFrom` on. */
  replayedBytes: number;
  /** Number of bytes after the last valid batch. They are not truncated yet. */
  excessBytes: number;
  /** Why the scan stopped before the end. */
  fault: string;
  damagedBatches: number;
}

export interface SegmentScanOptions {
  readonly recoveryPoint: number;
  readonly checkCrc: boolean;
  readonly epochs: LeaderEpochCache;
  readonly producers: ProducerState;
  /** The producer state already contains the batches that end below this offset. */
  readonly producersFrom: number;
  readonly onProgress: (scannedBytes: number) => void;
}

/**
 * Loads the indexes of a segment and keeps the entries below `offset`, so that a scan can begin at the last
 * one. Uses empty indexes, so that the scan begins at 0, if there is no such entry or the files cannot be
 * verified. Resolves with whether the files were used.
 */
export async function loadTrustedIndexes(
  context: LogContext,
  segment: Segment,
  offset: number,
): Promise<boolean> {
  const { directory, baseOffset, sizeBytes } = segment;
  const expected = segment.stored?.indexes;
  const loaded =
    expected &&
    (await loadIndexes(context.disk, directory, { baseOffset, sizeBytes, endOffset: Infinity }, expected));
  const indexes = loaded ?? new SegmentIndexes(baseOffset);
  indexes.rewindTo(offset);
  segment.indexes = indexes;
  return loaded !== undefined;
}

/** Scans from the last index entry to the end of the file. Does not modify the file. */
export async function scanSegment(
  context: LogContext,
  segment: Segment,
  options: SegmentScanOptions,
): Promise<SegmentScan> {
  const held = await context.files.hold(segment.path);
  try {
    const fileBytes = segment.sizeBytes;
    const trusted = await resumeFromLastIndexEntry(segment, held.file, fileBytes);
    const scanner = new BatchScanner(held.file, fileBytes, {
      position: segment.sizeBytes,
      checkCrc: options.checkCrc,
      ...(trusted ? {} : { expectedOffset: segment.baseOffset }),
    });
    const scan: SegmentScan = {
      endOffset: segment.baseOffset,
      lastGapOffset: Infinity,
      scannedBytes: 0,
      replayedBytes: 0,
      excessBytes: 0,
      fault: '',
      damagedBatches: 0,
    };
    await scanBatches(segment, scanner, scan, options);
    scan.excessBytes = fileBytes - segment.sizeBytes;
    return scan;
  } finally {
    await held.release();
  }
}

async function scanBatches(
  segment: Segment,
  scanner: BatchScanner,
  scan: SegmentScan,
  options: SegmentScanOptions,
): Promise<void> {
  const { epochs, producers } = options;
  for (;;) {
    const step = scanner.next();
    if (step === 'end') return;
    if (step === 'fill') {
      options.onProgress(scan.scannedBytes);
      await scanner.fill();
      continue;
    }
    const { bytes, at } = scanner;
    const epoch = step === 'batch' ? batchLeaderEpoch(bytes, at) : -1;
    const goesBack = step === 'batch' && epoch < (epochs.latest?.epoch ?? -1);
    if (step === 'corrupt' || (goesBack && scan.endOffset >= options.recoveryPoint)) {
      scan.fault = goesBack ? `its leader epoch is ${epoch}, below the one before` : scanner.fault;
      if (scan.endOffset >= options.recoveryPoint) return;
      if (!scanner.skipCorrupt()) {
        const where = `${segment.path} at byte ${scanner.position}, offset ${scan.endOffset}`;
        const message = `${where} is damaged (${scan.fault}) although everything below offset ${options.recoveryPoint} was synced.`;
        throw new TidemarkError('CORRUPT_MESSAGE', message);
      }
      scan.damagedBatches += 1;
    }
    const baseOffset = batchBaseOffset(bytes, at);
    const lastOffset = batchLastOffset(bytes, at);
    const timestamp = batchMaxTimestamp(bytes, at);
    segment.account(lastOffset, timestamp, scanner.sizeBytes, batchRecordCount(bytes, at));
    epochs.assign(batchLeaderEpoch(bytes, at), baseOffset);
    // Compare the last offset, because a recovery point that was lowered to a log start offset can be inside
    // a batch. That batch is not in the producer state yet.
    if (lastOffset >= options.producersFrom) {
      const aborted = replayProducer(producers, bytes, at, baseOffset, lastOffset);
      if (aborted !== undefined) segment.aborted.add(aborted);
      scan.replayedBytes += scanner.sizeBytes;
    }
    // If the scan begins in the middle of the segment, its first batch does not count as following a gap. The
    // index has confirmed the offsets of that batch.
    const isIndexed = scan.scannedBytes === 0 && scanner.position > 0;
    scan.lastGapOffset = baseOffset > scan.endOffset && !isIndexed ? scan.endOffset : Infinity;
    scan.endOffset = lastOffset + 1;
    scan.scannedBytes += scanner.sizeBytes;
  }
}
