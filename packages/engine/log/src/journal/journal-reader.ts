// Finds the frames of a journal's file after a crash. Contract: it returns every valid frame from the start
// on, also of a damaged file, but none of a file that the marker does not name.

import type { Disk, DiskFile } from '@tidemark/core';
import { readFully } from '../disk/write-fully.ts';
import {
  BLOCK_BYTES,
  claimedFrameBytes,
  decodeHeader,
  frameAt,
  HEADER_POSITIONS,
  type JournalHeader,
  paddedBytes,
  RING_POSITION,
} from './journal-format.ts';
import type { JournalMarker } from './journal-marker.ts';

const READ_BYTES = 2 * 1024 * 1024;
/** The search goes at least this far beyond the last frame, in case the disk has dropped a whole write. */
const MIN_SEARCH_BYTES = 4 * 1024 * 1024;

export interface JournalContents {
  /** The valid frames, oldest first. */
  readonly frames: readonly Uint8Array[];
  /** What is wrong with the file, as in "has no valid header". A torn last frame is not damage. */
  readonly damage: string | undefined;
}

/** Rejects with the error of the disk. */
export async function readJournal(disk: Disk, path: string, marker: JournalMarker): Promise<JournalContents> {
  const file = await disk.open(path, 'read');
  try {
    const header = await readHeader(file);
    if (header === undefined) return { frames: [], damage: 'has no valid header' };
    const { id, capacityBytes, start } = header;
    if (id !== marker.id || start < marker.start)
      return { frames: [], damage: 'was replaced by an older file' };
    const [sizeBytes, expectedBytes] = [await file.sizeBytes(), RING_POSITION + capacityBytes];
    if (sizeBytes !== expectedBytes)
      return { frames: [], damage: `has ${sizeBytes} bytes instead of ${expectedBytes}` };
    return await findFrames(file, header);
  } finally {
    await file.close();
  }
}

/** The copies differ only after a crash in `saveStart`, when both are correct. */
async function readHeader(file: DiskFile): Promise<JournalHeader | undefined> {
  for (const position of HEADER_POSITIONS) {
    const block = new Uint8Array(BLOCK_BYTES);
    await readFully(file, block, position);
    const header = decodeHeader(block);
    if (header !== undefined) return header;
  }
  return undefined;
}

/**
 * A frame is written only when the one before it is durable, so a valid frame after a gap proves that the gap
 * had been synced. A valid frame of the previous lap proves that no later one was written.
 */
async function findFrames(
  file: DiskFile,
  { id, capacityBytes, start }: JournalHeader,
): Promise<JournalContents> {
  // It begins at the start position.
  const ring = new Uint8Array(capacityBytes);
  let readBytes = 0;
  const readUpTo = async (wantedBytes: number): Promise<void> => {
    while (readBytes < Math.min(wantedBytes, capacityBytes)) {
      const inRing = (start + readBytes) % capacityBytes;
      const piece = ring.subarray(readBytes, readBytes + Math.min(READ_BYTES, capacityBytes - inRing));
      await readFully(file, piece, RING_POSITION + inRing);
      readBytes += piece.length;
    }
  };
  const frames: Uint8Array[] = [];
  let damage: string | undefined;
  for (let at = 0, end = 0; at < capacityBytes;) {
    const rest = ring.subarray(at);
    await readUpTo(at + BLOCK_BYTES);
    await readUpTo(at + claimedFrameBytes(rest, id));
    const frame = frameAt(rest, id, start + at);
    if (frame === undefined) {
      if (at - end >= MIN_SEARCH_BYTES && frameAt(rest, id, start + at - capacityBytes) !== undefined) break;
      at += BLOCK_BYTES;
      continue;
    }
    if (at > end) damage ??= `has ${at - end} damaged bytes before its end`;
    frames.push(frame);
    at = end = at + paddedBytes(frame.length);
  }
  return { frames, damage };
}
