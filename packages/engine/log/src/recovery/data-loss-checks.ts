// Finds segments that are missing, too short or overwritten when a log is opened. Readers would otherwise
// skip their records silently. Contract: changes no file, and reads only the beginning of each segment, and
// the end of segments that the manifest does not describe.

import { TidemarkError } from '@tidemark/core';
import { BATCH_HEADER_BYTES, batchMagic } from '@tidemark/record';
import { readFully } from '../disk/write-fully.ts';
import type { LogContext } from '../log-context.ts';
import { endOfSegment } from '../segment/segment-end.ts';
import { segmentFileName } from '../disk/segment-files.ts';
import { MAX_RELATIVE_OFFSET, type Segment, type StoredSegment } from '../segment/segment.ts';

/**
 * The error for a log that cannot be opened without losing or resurrecting records. `what` completes "The log
 * NAME".
 */
export function dataLossError(name: string, what: string): TidemarkError {
  return new TidemarkError('CORRUPT_MESSAGE', `The log ${name} ${what}.`);
}

export interface LogOnDisk {
  readonly name: string;
  readonly segments: readonly Segment[];
  readonly logStartOffset: number;
}

/** Throws unless the log has every segment that its manifest lists, with at least the listed size. */
export function checkManifestSegments(
  { name, segments, logStartOffset }: LogOnDisk,
  listed: readonly StoredSegment[],
): void {
  const sizes = new Map(segments.map(({ baseOffset, sizeBytes }) => [baseOffset, sizeBytes]));
  for (const { baseOffset, endOffset, sizeBytes = 0 } of listed) {
    if (endOffset <= Math.max(baseOffset, logStartOffset)) continue;
    const found = sizes.get(baseOffset);
    if (found !== undefined && found >= sizeBytes) continue;
    const why = found === undefined ? 'is missing' : `has ${found} bytes instead of ${sizeBytes}`;
    const file = segmentFileName(baseOffset, 'log');
    throw dataLossError(
      name,
      `has lost records between offsets ${baseOffset} and ${endOffset - 1}: ${file} ${why}`,
    );
  }
}

/** The bytes where the header of the segment's first batch belongs; undefined if the file is shorter. */
export async function readFirstBatchHeader(
  { disk }: LogContext,
  { path }: Segment,
): Promise<Uint8Array | undefined> {
  const header = new Uint8Array(BATCH_HEADER_BYTES);
  const file = await disk.open(path, 'read');
  try {
    return (await readFully(file, header, 0)) === header.length ? header : undefined;
  } finally {
    await file.close();
  }
}

/** Throws unless a synced segment begins with a batch. */
export async function checkSegmentStart(context: LogContext, name: string, segment: Segment): Promise<void> {
  if (segment.sizeBytes === 0) return;
  const header = await readFirstBatchHeader(context, segment);
  if (header !== undefined && batchMagic(header, 0) === 2) return;
  throw dataLossError(
    name,
    `has lost records from offset ${segment.baseOffset} on: ${segment.path} does not begin with a batch`,
  );
}

/** Throws unless a synced segment that was never compacted ends where the next one begins. */
export async function checkSegmentEnd(
  context: LogContext,
  { name, logStartOffset }: LogOnDisk,
  segment: Segment,
  next: Segment,
): Promise<void> {
  if (next.baseOffset - segment.baseOffset > MAX_RELATIVE_OFFSET || next.baseOffset <= logStartOffset) return;
  const endOffset = await endOfSegment(context, segment);
  if (endOffset === next.baseOffset) return;
  const what =
    endOffset < next.baseOffset
      ? `lacks the offsets from ${endOffset} to ${next.baseOffset - 1}, which were synced`
      : `has the offsets from ${next.baseOffset} to ${endOffset - 1} twice`;
  throw dataLossError(
    name,
    `${what}: ${segment.path} ends at ${endOffset}, and the next segment is ${next.path}`,
  );
}
