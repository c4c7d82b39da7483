// Reads the timestamp from which the age of a segment is counted.

import { BATCH_HEADER_BYTES, batchMaxTimestamp, batchRecordCount } from '@tidemark/record';
import { readFully } from '../disk/write-fully.ts';
import type { LogContext } from '../log-context.ts';
import type { Segment } from './segment.ts';

/** The largest timestamp of the segment's first batch, for time-based rolls; -1 if there is none. */
export async function readFirstTimestamp(context: LogContext, segment: Segment): Promise<number> {
  if (segment.sizeBytes < BATCH_HEADER_BYTES) return -1;
  const held = await context.files.hold(segment.path);
  try {
    const header = new Uint8Array(BATCH_HEADER_BYTES);
    const read = await readFully(held.file, header, 0);
    return read < header.length || batchRecordCount(header, 0) === 0 ? -1 : batchMaxTimestamp(header, 0);
  } finally {
    await held.release();
  }
}
