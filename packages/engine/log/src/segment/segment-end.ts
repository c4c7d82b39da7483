// Finds the end offset of an inactive segment from its last index entry and the batches after it. Contract:
// the result is confirmed by the batches. The whole segment is read only if its index is not usable.

import { DiskError, readInt32, type Disk } from '@tidemark/core';
import { batchLastOffset } from '@tidemark/record';
import { BatchScanner } from './batch-scanner.ts';
import type { LogContext } from '../log-context.ts';
import { OFFSET_INDEX_ENTRY_BYTES } from '../indexes/offset-index.ts';
import { segmentFileName } from '../disk/segment-files.ts';
import type { Segment } from './segment.ts';
import { readFully } from '../disk/write-fully.ts';

/** The offset after the last batch of the segment that can be found. */
export async function endOfSegment(context: LogContext, segment: Segment): Promise<number> {
  const entry = await lastEntry(context.disk, segment);
  const isUsable = entry !== undefined && entry.position > 0 && entry.position < segment.sizeBytes;
  const endOffset = isUsable ? await scanToEnd(context, segment, entry) : undefined;
  return (
    endOffset ?? (await scanToEnd(context, segment, { offset: undefined, position: 0 })) ?? segment.baseOffset
  );
}

interface IndexEntry {
  readonly offset: number | undefined;
  readonly position: number;
}

/**
 * Scans from an index entry to the last valid batch, and returns the offset after that batch. Returns
 * undefined if the batch at the entry's position does not match the entry.
 */
async function scanToEnd(
  context: LogContext,
  segment: Segment,
  entry: IndexEntry,
): Promise<number | undefined> {
  const held = await context.files.hold(segment.path);
  try {
    const options = { position: entry.position, checkCrc: false };
    const scanner = new BatchScanner(held.file, segment.sizeBytes, options);
    let endOffset: number | undefined;
    for (let step = scanner.next(); step === 'fill' || step === 'batch'; step = scanner.next()) {
      if (step === 'fill') await scanner.fill();
      else {
        const lastOffset = batchLastOffset(scanner.bytes, scanner.at);
        if (endOffset === undefined && entry.offset !== undefined && lastOffset !== entry.offset)
          return undefined;
        endOffset = lastOffset + 1;
      }
    }
    return endOffset;
  } finally {
    await held.release();
  }
}

/**
 * The last entry of the offset index, or the start of the segment if the index is empty. Undefined if there
 * is no valid index.
 */
async function lastEntry(disk: Disk, { directory, baseOffset }: Segment): Promise<IndexEntry | undefined> {
  let file;
  try {
    file = await disk.open(`${directory}/${segmentFileName(baseOffset, 'index')}`, 'read');
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    const size = await file.sizeBytes();
    if (size === 0) return { offset: undefined, position: 0 };
    if (size % OFFSET_INDEX_ENTRY_BYTES !== 0) return undefined;
    const bytes = new Uint8Array(OFFSET_INDEX_ENTRY_BYTES);
    const read = await readFully(file, bytes, size - OFFSET_INDEX_ENTRY_BYTES);
    if (read < bytes.length) return undefined;
    return { offset: baseOffset + readInt32(bytes, 0), position: readInt32(bytes, 4) };
  } finally {
    await file.close();
  }
}
