// Writes frames into one journal file, and frees their space again. One frame is written and synced at a
// time, while the entries of all logs collect in the next. Contract: the start passes a frame only after its
// segments are synced, and its space is reused only after the new start is durable.

import { TidemarkError } from '@tidemark/core';
import type { JournalContext } from './journal-context.ts';
import type { JournalFile } from './journal-file.ts';
import { entryBytes, FrameBuilder, type JournalEntry, paddedBytes } from './journal-format.ts';

const MAX_FRAME_BYTES = 3 * 1024 * 1024;
/** The memory of a journal in bytes: one frame is filled while another is written. */
export const JOURNAL_BUFFER_BYTES = 2 * MAX_FRAME_BYTES;
/** Segments are synced this many at a time, which leaves most of a volume's operations to the frames. */
const SYNCS_AT_ONCE = 4;
/** The same while an operation or a shutdown waits for them. */
const AWAITED_SYNCS_AT_ONCE = 32;

/** A log that adds entries. */
export interface JournalUser {
  /** The result of `encodeKey`. */
  readonly key: Uint8Array;
  /** Called when its entries up to this position are durable. */
  onDurable(position: number): void;
  /** Resolves when the bytes of all its entries so far are synced in their segments. */
  syncSegments(): Promise<void>;
}

interface Frame {
  readonly builder: FrameBuilder;
  users: Set<JournalUser>;
}

export class JournalRing {
  readonly #context: JournalContext;
  readonly #file: JournalFile;
  readonly #maxFrameBytes: number;
  /** The start position that is durable in the header. */
  #start: number;
  /** The end of the durable frames. */
  #durableEnd: number;
  /** The position of the open frame. */
  #openPosition: number;
  /** The frame that takes new entries, and the one that is being written or was written last. */
  #open: Frame;
  #sealed: Frame;
  /** The users of the durable frames that no `#reclaim` has covered yet. */
  #unsynced = new Set<JournalUser>();
  /** The number of `voidThrough` calls that wait. */
  #voiding = 0;
  #writing: Promise<void> | undefined;
  #reclaiming: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** `file` was created with `start`. */
  constructor(context: JournalContext, file: JournalFile, start: number) {
    this.#context = context;
    this.#file = file;
    this.#start = this.#durableEnd = this.#openPosition = start;
    this.#maxFrameBytes = Math.min(MAX_FRAME_BYTES, file.capacityBytes / 4);
    this.#open = { builder: new FrameBuilder(this.#maxFrameBytes), users: new Set() };
    this.#sealed = { builder: new FrameBuilder(this.#maxFrameBytes), users: new Set() };
  }

  /** No entry has a higher position. */
  get end(): number {
    return this.#openPosition;
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /**
   * Copies an entry of `sizeBytes` into the next frame, and returns the position of that frame. Returns
   * undefined if the frame or the ring is full.
   */
  add(user: JournalUser, entry: JournalEntry, sizeBytes: number): number | undefined {
    const { builder, users } = this.#open;
    const frameBytes = paddedBytes(builder.sizeBytes + entryBytes(user.key, sizeBytes));
    const freeBytes = this.#start + this.#file.capacityBytes - this.#openPosition;
    if (frameBytes > Math.min(this.#maxFrameBytes, freeBytes)) return undefined;
    builder.add(user.key, entry);
    users.add(user);
    this.#writing ??= this.#writeFrame();
    return this.#openPosition;
  }

  /** See `Journal.voidThrough`. */
  async voidThrough(position: number): Promise<void> {
    this.#voiding += 1;
    while (this.#start <= position && this.#context.offline === undefined) {
      if (this.#closing !== undefined) await this.#closing;
      else if (position < this.#durableEnd) await this.reclaim();
      else await this.#writing;
    }
    this.#voiding -= 1;
    if (this.#start <= position) throw TidemarkError.from(this.#context.offline!);
  }

  /** Moves the start to the end of the frames that are durable now, or joins a move that is in progress. */
  async reclaim(): Promise<void> {
    if (this.#closing === undefined && this.#start < this.#durableEnd) this.#reclaiming ??= this.#reclaim();
    await this.#reclaiming;
  }

  /** Syncs the segments of all entries and removes the file. An error takes the folder offline. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #writeFrame(): Promise<void> {
    // Let `add` return the position of this frame first, and include the entries that follow at once.
    await Promise.resolve();
    const [frame, position] = [this.#open, this.#openPosition];
    [this.#open, this.#sealed] = [this.#sealed, frame];
    const bytes = frame.builder.finish(this.#file.id, position);
    this.#openPosition += bytes.length;
    try {
      await this.#file.writeFrame(bytes, position);
    } catch (error) {
      // `#writing` stays set, because no frame may follow one that has failed.
      this.#failed(error);
      return;
    }
    if (this.#context.offline !== undefined) return;
    const { users } = frame;
    frame.users = new Set();
    this.#durableEnd = position + bytes.length;
    this.#writing = this.#open.users.size > 0 && !this.isClosed ? this.#writeFrame() : undefined;
    for (const user of users) this.#unsynced.add(user);
    for (const user of users) user.onDurable(position);
    this.#reclaimIfHalfFull();
  }

  #reclaimIfHalfFull(): void {
    if (this.#durableEnd - this.#start >= this.#file.capacityBytes / 2) void this.reclaim();
  }

  async #reclaim(): Promise<void> {
    const [start, users] = [this.#durableEnd, this.#unsynced];
    this.#unsynced = new Set();
    try {
      await this.#syncSegments(users);
      await this.#file.saveStart(start);
    } catch (error) {
      this.#failed(error);
      return;
    }
    this.#start = start;
    this.#reclaiming = undefined;
    this.#reclaimIfHalfFull();
  }

  async #syncSegments(users: ReadonlySet<JournalUser>): Promise<void> {
    const remaining = [...users];
    while (remaining.length > 0) {
      const isAwaited = this.#voiding > 0 || this.isClosed || this.#context.isStopping;
      const next = remaining.splice(0, isAwaited ? AWAITED_SYNCS_AT_ONCE : SYNCS_AT_ONCE);
      await Promise.all(next.map((user) => user.syncSegments()));
    }
  }

  /** A copy-on-write file system needs space even to overwrite a file. The logs then sync their segments. */
  #failed(error: unknown): void {
    if (this.#context.handleDiskError(error) === 'full') void this.close();
  }

  async #close(): Promise<void> {
    await this.#writing;
    await this.#reclaiming;
    try {
      await this.#syncSegments(new Set([...this.#unsynced, ...this.#sealed.users, ...this.#open.users]));
      await this.#file.remove();
      this.#start = Infinity;
    } catch (error) {
      if (this.#context.offline === undefined) this.#context.goOffline(error);
    } finally {
      await this.#file.close();
    }
  }
}
