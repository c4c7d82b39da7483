// Creates, writes, reads and removes the journal's file. Contract: the file has its name only while the
// marker names it, and otherwise its temporary name. So a crash never leaves only the marker or only the
// file.

import { type Disk, type DiskFile, TidemarkError } from '@tidemark/core';
import { readFully, writeFully } from '../disk/write-fully.ts';
import type { JournalContext } from './journal-context.ts';
import {
  BLOCK_BYTES,
  decodeHeader,
  encodeHeader,
  frameAt,
  HEADER_POSITIONS,
  type JournalHeader,
  paddedBytes,
  RING_POSITION,
} from './journal-format.ts';
import { type JournalMarker, MARKER_FILE, writeMarker } from './journal-marker.ts';

/** The journal's folder in a log folder. */
const JOURNAL_FOLDER = 'journal';
/** The file is filled in pieces of this size, each with a sync, so that other syncs do not wait for long. */
const FILL_BYTES = 2 * 1024 * 1024;

export function journalPaths(directory: string) {
  const folder = `${directory}/${JOURNAL_FOLDER}`;
  return {
    directory,
    folder,
    marker: `${directory}/${MARKER_FILE}`,
    entries: `${folder}/entries`,
    /** The file while it is being created or removed. It has no entries that count. */
    temporary: `${folder}/entries.tmp`,
    /** A damaged or outdated file, which is never read again. */
    damaged: `${folder}/entries.damaged`,
  } as const;
}

export type JournalPaths = ReturnType<typeof journalPaths>;

/**
 * Whether the segments of a log folder may lack acknowledged records, which its node restores from the
 * journal when it starts. False after a clean shutdown.
 */
export async function hasJournalEntries(disk: Disk, directory: string): Promise<boolean> {
  return (await disk.stat(journalPaths(directory).entries)) !== undefined;
}

/**
 * Durably voids all entries, and removes the file and its marker, as far as they exist. A copy-on-write file
 * system needs space even for that, so it may use the reserve.
 */
export async function removeJournal({ disk, space }: JournalContext, paths: JournalPaths): Promise<void> {
  const { directory, folder, marker, temporary, entries } = paths;
  const exists = async (path: string): Promise<boolean> => (await disk.stat(path)) !== undefined;
  if (await exists(entries)) await space.withReserve(() => disk.rename(entries, temporary));
  // A killed process may have renamed the file without this sync.
  if (await exists(folder)) await disk.syncDirectory(folder);
  for (const [path, parent] of [
    [marker, directory],
    [temporary, folder],
  ] as const) {
    if (!(await exists(path))) continue;
    await space.withReserve(() => disk.removeFile(path));
    await disk.syncDirectory(parent);
  }
}

/** All methods reject with the error of the disk, or with KAFKA_STORAGE_ERROR if the folder is offline. */
export class JournalFile {
  readonly id: bigint;
  readonly capacityBytes: number;
  readonly #context: JournalContext;
  readonly #paths: JournalPaths;
  #file: DiskFile | undefined;

  constructor(context: JournalContext, paths: JournalPaths, capacityBytes: number) {
    this.#context = context;
    this.#paths = paths;
    this.capacityBytes = capacityBytes;
    this.id = (BigInt(context.prng.uint32()) << 32n) | BigInt(context.prng.uint32());
  }

  /**
   * Writes the whole file, so that later writes need no space and their syncs have no size to update.
   * Resolves with false if `isWanted` has stopped it. Unless it resolves with true, the caller must call
   * `remove`.
   */
  async create(start: number, isWanted: () => boolean): Promise<boolean> {
    const { disk, space } = this.#context;
    const { folder, temporary, entries } = this.#paths;
    const sizeBytes = RING_POSITION + this.capacityBytes;
    await disk.makeDirectory(folder);
    this.#file = await disk.open(temporary, 'create');
    const zeros = new Uint8Array(Math.min(FILL_BYTES, sizeBytes));
    for (let at = 0; at < sizeBytes; at += zeros.length) {
      if (!isWanted()) return false;
      const piece = zeros.subarray(0, sizeBytes - at);
      space.chargeSpare(temporary, at, piece.length);
      await this.#write(piece, at);
      await this.#sync();
    }
    await disk.syncDirectory(folder);
    await this.saveStart(start);
    await this.close();
    await disk.rename(temporary, entries);
    await disk.syncDirectory(folder);
    this.#file = await disk.open(entries, 'write');
    return true;
  }

  /** Resolves when the frame is durable. */
  async writeFrame(frame: Uint8Array, position: number): Promise<void> {
    const at = position % this.capacityBytes;
    const untilWrap = this.capacityBytes - at;
    await this.#write(frame.subarray(0, untilWrap), RING_POSITION + at);
    if (frame.length > untilWrap) await this.#write(frame.subarray(untilWrap), RING_POSITION);
    await this.#sync();
  }

  /**
   * Durably voids the entries below `start`. The copies are synced in turn, so one of them is always whole.
   * The marker follows them, so it is ahead only of an older copy of the file.
   */
  async saveStart(start: number): Promise<void> {
    const header = encodeHeader({ id: this.id, capacityBytes: this.capacityBytes, start });
    for (const position of HEADER_POSITIONS) {
      await this.#write(header, position);
      await this.#sync();
    }
    this.#assertOnline();
    await writeMarker(this.#context.disk, this.#paths.directory, { id: this.id, start });
  }

  /** See `removeJournal`. */
  async remove(): Promise<void> {
    await this.close();
    this.#assertOnline();
    await removeJournal(this.#context, this.#paths);
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  #write(bytes: Uint8Array, position: number): Promise<void> {
    this.#assertOnline();
    return writeFully(this.#file!, [bytes], position);
  }

  #sync(): Promise<void> {
    this.#assertOnline();
    return this.#file!.sync();
  }

  #assertOnline(): void {
    if (this.#context.offline !== undefined) throw TidemarkError.from(this.#context.offline);
  }
}

export interface JournalContents {
  /** The valid frames, oldest first. */
  readonly frames: readonly Uint8Array[];
  /** What is wrong with the file, as in "has no valid header". A torn last frame is not damage. */
  readonly damage: string | undefined;
}

/**
 * Reads the whole file into memory, if it is the one that `marker` names. Rejects with the error of the disk.
 */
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
    const ring = new Uint8Array(capacityBytes);
    const untilWrap = capacityBytes - (start % capacityBytes);
    await readFully(file, ring.subarray(0, untilWrap), expectedBytes - untilWrap);
    await readFully(file, ring.subarray(untilWrap), RING_POSITION);
    return findFrames(ring, header);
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
 * `ring` begins at the start position. A frame is written only when the one before it is durable, so a valid
 * frame after a gap proves that the gap had been synced.
 */
function findFrames(ring: Uint8Array, { id, start }: JournalHeader): JournalContents {
  const frames: Uint8Array[] = [];
  let damage: string | undefined;
  for (let at = 0, end = 0; at < ring.length;) {
    const frame = frameAt(ring.subarray(at), id, start + at);
    if (frame === undefined) {
      at += BLOCK_BYTES;
      continue;
    }
    if (at > end) damage ??= `has ${at - end} damaged bytes before its end`;
    frames.push(frame);
    at = end = at + paddedBytes(frame.length);
  }
  return { frames, damage };
}
