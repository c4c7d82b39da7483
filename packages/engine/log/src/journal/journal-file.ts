// Creates, writes and removes the journal's file. Contract: the file has its name only while the marker names
// it, and otherwise its temporary name. So a crash never leaves only the marker or only the file.

import { type Disk, type DiskFile, TidemarkError } from '@tidemark/core';
import { writeFully } from '../disk/write-fully.ts';
import type { JournalContext } from './journal-context.ts';
import {
  BLOCK_BYTES,
  encodeHeader,
  FrameBuilder,
  HEADER_POSITIONS,
  RING_POSITION,
} from './journal-format.ts';
import { MARKER_FILE, writeMarker } from './journal-marker.ts';

/** The journal's folder in a log folder. */
const JOURNAL_FOLDER = 'journal';
/** The file is filled in pieces of this size, so that other syncs do not wait for long. */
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
    const { capacityBytes } = this;
    await disk.makeDirectory(folder);
    await (await disk.open(temporary, 'create')).close();
    this.#file = await disk.open(temporary, 'write-through');
    const filling = new Uint8Array(Math.min(FILL_BYTES, capacityBytes));
    for (let at = 0; at < capacityBytes; at += filling.length) {
      if (!isWanted()) return false;
      const piece = filling.subarray(0, capacityBytes - at);
      // An empty frame of the lap before `start` shows a replay that it need not read any further.
      const position =
        start - capacityBytes + ((at + capacityBytes - (start % capacityBytes)) % capacityBytes);
      piece.set(new FrameBuilder(BLOCK_BYTES).finish(this.id, position));
      space.chargeSpare(temporary, at, piece.length);
      await this.#write(piece, RING_POSITION + at);
    }
    await disk.syncDirectory(folder);
    await this.saveStart(start);
    await this.close();
    await disk.rename(temporary, entries);
    await disk.syncDirectory(folder);
    this.#file = await disk.open(entries, 'write-through');
    return true;
  }

  /** Resolves when the frame is durable. */
  async writeFrame(frame: Uint8Array, position: number): Promise<void> {
    const at = position % this.capacityBytes;
    const untilWrap = this.capacityBytes - at;
    await this.#write(frame.subarray(0, untilWrap), RING_POSITION + at);
    if (frame.length > untilWrap) await this.#write(frame.subarray(untilWrap), RING_POSITION);
  }

  /**
   * Durably voids the entries below `start`. The copies are synced in turn, so one of them is always whole.
   * The marker follows them, so it is ahead only of an older copy of the file.
   */
  async saveStart(start: number): Promise<void> {
    const header = encodeHeader({ id: this.id, capacityBytes: this.capacityBytes, start });
    for (const position of HEADER_POSITIONS) await this.#write(header, position);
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

  /** A separate sync would have to wait for a turn of a busy event loop. */
  #write(bytes: Uint8Array, position: number): Promise<void> {
    this.#assertOnline();
    return writeFully(this.#file!, [bytes], position);
  }

  #assertOnline(): void {
    if (this.#context.offline !== undefined) throw TidemarkError.from(this.#context.offline);
  }
}
