// Finds out whether a segment is still the file that the journal's entries were written to. An operator may
// have replaced it with a copy from another replica.

import type { DiskFile } from '@tidemark/core';
import { crc32c, crc32cOfParts } from '@tidemark/record';
import { readFully } from '../disk/write-fully.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { JournalEntry } from './journal-format.ts';

/**
 * Whether the entries, which must be in the order of their positions, would change an intact batch. A crash
 * leaves only their own bytes, zeros or garbage in their place.
 */
export async function wouldChangeBatches(file: DiskFile, entries: readonly JournalEntry[]): Promise<boolean> {
  const sizeBytes = await file.sizeBytes();
  for (const entry of entries) {
    const position = await findOtherByte(file, sizeBytes, entry);
    if (position !== undefined) return isInIntactBatch(file, sizeBytes, position);
  }
  return false;
}

/** Returns the position of the first byte in the place of the entry that is neither its own nor zero. */
async function findOtherByte(
  file: DiskFile,
  sizeBytes: number,
  { position, parts }: JournalEntry,
): Promise<number | undefined> {
  if (position >= sizeBytes) return undefined;
  const found = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  await readFully(file, found, position);
  // After a crash of only the process, all bytes are there. Native checksums tell that faster than the loop.
  if (crc32c(found) === crc32cOfParts(parts)) return undefined;
  let at = 0;
  for (const part of parts) {
    for (let inPart = 0; inPart < part.length; inPart++, at++)
      if (found[at] !== part[inPart] && found[at] !== 0) return position + at;
  }
  return undefined;
}

/** Reads the segment from its start, because other batches need not begin where the entries do. */
async function isInIntactBatch(file: DiskFile, sizeBytes: number, position: number): Promise<boolean> {
  const scanner = new BatchScanner(file, sizeBytes, { checkCrc: true });
  for (let step = scanner.next(); step === 'fill' || step === 'batch'; step = scanner.next()) {
    if (step === 'fill') await scanner.fill();
    else if (scanner.position + scanner.sizeBytes > position) return true;
  }
  return false;
}
