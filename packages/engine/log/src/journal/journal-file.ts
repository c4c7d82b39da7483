// Creates, writes, reads and removes the journal's file. Contract: the marker in the log folder exists only
// while the file does. So a marker without the file means that the file was lost.

import { type Disk, type DiskFile, TidemarkError } from '@tidemark/core';
import { removeIfExists } from '../disk/atomic-file.ts';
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

/** The journal's folder in a log folder. */
const JOURNAL_FOLDER = 'journal';
/** The file is filled in pieces of this size, each with a sync, so that other syncs do not wait for long. */
const FILL_BYTES = 2 * 1024 * 1024;

export function journalPaths(directory: string) {
  const folder = `${directory}/${JOURNAL_FOLDER}`;
  return {
    directory,
    folder,
    marker: `${directory}/.journal-in-use`,
    entries: `${folder}/entries`,
    /** The file while it is being filled. */
    incomplete: `${folder}/entries.tmp`,
    /** The file of an earlier run, while some logs still wait for their entries. */
    kept: `${folder}/entries.kept`,
    /** A damaged file, which is never read again. */
    damaged: `${folder}/entries.damaged`,
  } as const;
}

export type JournalPaths = ReturnType<typeof journalPaths>;

/**
 * Whether the segments of a log folder may lack acknowledged records, which its node restores from the
 * journal when it starts. False after a clean shutdown.
 */
export async function hasJournalEntries(disk: Disk, directory: string): Promise<boolean> {
  const { entries, kept } = journalPaths(directory);
  return (await disk.stat(entries)) !== undefined || (await disk.stat(kept)) !== undefined;
}

export async function createEmptyFile(disk: Disk, path: string): Promise<void> {
  await (await disk.open(path, 'create')).close();
}

export async function removeMarker(disk: Disk, { marker, directory }: JournalPaths): Promise<void> {
  if ((await disk.stat(marker)) === undefined) return;
  await disk.removeFile(marker);
  await disk.syncDirectory(directory);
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
    const { directory, folder, incomplete, entries, marker } = this.#paths;
    const sizeBytes = RING_POSITION + this.capacityBytes;
    await disk.makeDirectory(folder);
    this.#file = await disk.open(incomplete, 'create');
    const zeros = new Uint8Array(Math.min(FILL_BYTES, sizeBytes));
    for (let at = 0; at < sizeBytes; at += zeros.length) {
      if (!isWanted()) return false;
      const piece = zeros.subarray(0, sizeBytes - at);
      space.chargeSpare(incomplete, at, piece.length);
      await this.#write(piece, at);
      await this.#sync();
    }
    await this.saveStart(start);
    await this.close();
    await disk.rename(incomplete, entries);
    await disk.syncDirectory(folder);
    await createEmptyFile(disk, marker);
    await disk.syncDirectory(directory);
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
   */
  async saveStart(start: number): Promise<void> {
    const header = encodeHeader({ id: this.id, capacityBytes: this.capacityBytes, start });
    for (const position of HEADER_POSITIONS) {
      await this.#write(header, position);
      await this.#sync();
    }
  }

  /** Durably voids all entries. This also works on a full disk. */
  async remove(): Promise<void> {
    const { disk } = this.#context;
    const { folder, incomplete, entries } = this.#paths;
    await this.close();
    this.#assertOnline();
    await removeMarker(disk, this.#paths);
    if ((await disk.stat(folder)) === undefined) return;
    for (const path of [incomplete, entries]) await removeIfExists(disk, path);
    await disk.syncDirectory(folder);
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

/** Reads the whole file into memory. Rejects with the error of the disk. */
export async function readJournal(disk: Disk, path: string): Promise<JournalContents> {
  const file = await disk.open(path, 'read');
  try {
    const header = await readHeader(file);
    if (header === undefined) return { frames: [], damage: 'has no valid header' };
    const { capacityBytes, start } = header;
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
