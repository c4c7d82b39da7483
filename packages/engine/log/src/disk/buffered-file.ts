// An open file that can keep the end of its last block in memory, so that many small appends become one
// write. Contract: reads and syncs include the buffered bytes. A crash of the process or `close` loses them.
// Buffered bytes need no new block, so a full disk rejects an append before it is acknowledged.

import { Mutex } from '@tidemark/async';
import { type DiskFile, invariant, totalByteLength } from '@tidemark/core';
import { writeFully } from './write-fully.ts';

/** The usual size of the blocks in which a file system allocates space. */
const BLOCK_BYTES = 4096;

/** The memory that the files of a folder share. */
export interface BufferBudget {
  /** Returns false if the file may not buffer anything now. */
  acquire(file: BufferedFile, sizeBytes: number): boolean;
  release(file: BufferedFile): void;
}

/**
 * The end of a file, from `position` on. Readers and writes borrow the filled bytes, so these never change.
 */
interface Buffered {
  readonly position: number;
  /** Reaches to the end of the block. */
  readonly room: Uint8Array;
  length: number;
}

export class BufferedFile implements DiskFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #budget: BufferBudget;
  /** Orders the operations that write buffered bytes. */
  readonly #mutex = new Mutex();
  #buffered: Buffered | undefined;

  constructor(file: DiskFile, budget: BufferBudget) {
    this.path = file.path;
    this.#file = file;
    this.#budget = budget;
  }

  /**
   * Appends a copy of the parts in memory. `position` must be the end of the file, and no `write` or
   * `truncate` may be running. Returns false if the parts need a new block or there is no memory.
   */
  buffer(parts: readonly Uint8Array[], position: number): boolean {
    const roomBytes = (BLOCK_BYTES - (position % BLOCK_BYTES)) % BLOCK_BYTES;
    if (totalByteLength(parts) > roomBytes) return false;
    if (this.#buffered === undefined && !this.#budget.acquire(this, roomBytes)) return false;
    const buffered = (this.#buffered ??= { position, room: new Uint8Array(roomBytes), length: 0 });
    invariant(position === buffered.position + buffered.length, 'only appends are buffered');
    for (const part of parts) {
      buffered.room.set(part, buffered.length);
      buffered.length += part.length;
    }
    return true;
  }

  /** Writes what is buffered now. After an error of the disk, it stays in memory. */
  async flush(): Promise<void> {
    if (this.#buffered !== undefined) await this.#mutex.run(() => this.#writeBuffered([]));
  }

  read(into: Uint8Array, position: number): Promise<number> {
    const buffered = this.#buffered;
    if (buffered === undefined || position + into.length <= buffered.position)
      return this.#file.read(into, position);
    return this.#readWith(buffered, into, position);
  }

  /** While bytes are buffered, `position` must be the end of the file. */
  write(parts: readonly Uint8Array[], position: number): Promise<number> {
    const buffered = this.#buffered;
    if (buffered === undefined) return this.#file.write(parts, position);
    invariant(position === buffered.position + buffered.length, 'only appends follow buffered bytes');
    return this.#mutex.run(async () => {
      if (this.#buffered === undefined) return this.#file.write(parts, position);
      await this.#writeBuffered(parts);
      return totalByteLength(parts);
    });
  }

  sync(): Promise<void> {
    return this.#buffered === undefined ? this.#file.sync() : this.flush().then(() => this.#file.sync());
  }

  /** Writes nothing, so it also works on a full disk. */
  truncate(sizeBytes: number): Promise<void> {
    if (this.#buffered === undefined) return this.#file.truncate(sizeBytes);
    return this.#mutex.run(async () => {
      await this.#file.truncate(Math.min(sizeBytes, this.#buffered?.position ?? sizeBytes));
      if (this.#buffered === undefined) return;
      const { position, room, length } = this.#buffered;
      invariant(sizeBytes <= position + length, 'a file with buffered bytes is not extended');
      if (sizeBytes <= position) this.#discard();
      else this.#buffered = { position, room: room.slice(), length: sizeBytes - position };
    });
  }

  async sizeBytes(): Promise<number> {
    const buffered = this.#buffered;
    return buffered === undefined ? this.#file.sizeBytes() : buffered.position + buffered.length;
  }

  close(): Promise<void> {
    this.#discard();
    return this.#file.close();
  }

  async #readWith(buffered: Buffered, into: Uint8Array, position: number): Promise<number> {
    const inFile = Math.max(0, buffered.position - position);
    const from = position + inFile - buffered.position;
    const inMemory = buffered.room.subarray(from, Math.min(buffered.length, from + into.length - inFile));
    const read = inFile === 0 ? 0 : await this.#file.read(into.subarray(0, inFile), position);
    if (read < inFile) return read;
    into.set(inMemory, inFile);
    return inFile + inMemory.length;
  }

  /** Writes the buffered bytes, followed by `parts`. */
  async #writeBuffered(parts: readonly Uint8Array[]): Promise<void> {
    const buffered = this.#buffered;
    if (buffered === undefined) return;
    const { position, room, length } = buffered;
    await writeFully(this.#file, [room.subarray(0, length), ...parts], position);
    if (this.#buffered !== buffered) return;
    const added = buffered.length - length;
    if (added === 0) this.#discard();
    else this.#buffered = { position: position + length, room: room.subarray(length), length: added };
  }

  #discard(): void {
    this.#buffered = undefined;
    this.#budget.release(this);
  }
}
