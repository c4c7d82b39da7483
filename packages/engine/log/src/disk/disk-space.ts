// Free space of a log folder: checks for it, and keeps a file in reserve for the small writes that must
// precede a deletion on a full disk, and for the start of a node. Contract: appends cannot use up the reserve
// while it is released, and free space refills the reserve before it is reported.

import { Mutex } from '@tidemark/async';
import type { Disk } from '@tidemark/core';
import { removeIfExists } from './atomic-file.ts';
import { isDiskFull } from './disk-failure.ts';
import { writeFully } from './write-fully.ts';

const RESERVE_FILE = '.reserve';
const PROBE_FILE = 'room-probe';
const PROBE_BYTES = 1024 * 1024;

export async function removeReserve(disk: Disk, directory: string): Promise<void> {
  await removeIfExists(disk, `${directory}/${RESERVE_FILE}`);
}

export class DiskSpace {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #reserveBytes: number;
  readonly #mutex = new Mutex();
  #isReserveComplete: boolean;
  #isReserveReleased = false;
  #isReserveLent = false;

  constructor(disk: Disk, directory: string, reserveBytes: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#reserveBytes = reserveBytes;
    this.#isReserveComplete = reserveBytes === 0;
  }

  get isReserveReleased(): boolean {
    return this.#isReserveReleased;
  }

  get isReserveLent(): boolean {
    return this.#isReserveLent;
  }

  /**
   * Deletes the reserve file, so that a node can start on a full disk. The file is not recreated until
   * `reclaim`.
   */
  lend(): Promise<void> {
    this.#isReserveLent = true;
    return this.#mutex.run(async () => {
      this.#isReserveComplete = this.#reserveBytes === 0;
      await removeReserve(this.#disk, this.#directory);
    });
  }

  /**
   * Recreates the reserve file after `lend`, as far as space allows. Rejects with any disk error other than a
   * full disk.
   */
  reclaim(): Promise<void> {
    return this.#mutex.run(async () => {
      this.#isReserveReleased = true;
      this.#isReserveLent = false;
      await this.#refill().finally(() => (this.#isReserveReleased = false));
    });
  }

  /** Resolves if 1 MiB can be written, and rejects with the disk's error otherwise. */
  probe(): Promise<void> {
    return this.#mutex.run(async () => {
      await this.#refill();
      const path = `${this.#directory}/${PROBE_FILE}`;
      const file = await this.#disk.open(path, 'create');
      try {
        await writeFully(file, [new Uint8Array(PROBE_BYTES)], 0);
      } finally {
        await file.close();
        await this.#disk.removeFile(path);
      }
    });
  }

  /**
   * Grows the reserve file to its full size, as far as space allows. Rejects with any disk error other than a
   * full disk.
   */
  refill(): Promise<void> {
    return this.#mutex.run(() => this.#refill());
  }

  /**
   * Runs `write`. If the disk is full, deletes the reserve file, retries `write` once, and refills the
   * reserve. Rejects with the disk's error.
   */
  async withReserve(write: () => Promise<void>): Promise<void> {
    try {
      await write();
    } catch (error) {
      if (!isDiskFull(error) || this.#reserveBytes === 0) throw error;
      await this.#mutex.run(() => this.#writeInReserve(write));
    }
  }

  async #writeInReserve(write: () => Promise<void>): Promise<void> {
    this.#isReserveReleased = true;
    this.#isReserveComplete = false;
    try {
      await removeReserve(this.#disk, this.#directory);
      await write().catch(async (error: unknown) => {
        // Refill the reserve only after a full-disk error. After any other error, nothing more may be written
        // to the disk.
        if (isDiskFull(error)) await this.#refill();
        throw error;
      });
      await this.#refill();
    } finally {
      this.#isReserveReleased = false;
    }
  }

  /**
   * Grows the reserve file to its full size. The file is not synced, because it only occupies space and its
   * content is never read.
   */
  async #refill(): Promise<void> {
    if (this.#isReserveComplete || this.#isReserveLent) return;
    try {
      const file = await this.#disk.open(`${this.#directory}/${RESERVE_FILE}`, 'create');
      try {
        const size = await file.sizeBytes();
        if (size < this.#reserveBytes) await writeFully(file, [noise(this.#reserveBytes - size)], size);
      } finally {
        await file.close();
      }
      this.#isReserveComplete = true;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }
}

/**
 * Returns pseudo-random bytes for the reserve file. Zeros would take no space in a file system that
 * compresses.
 */
function noise(length: number): Uint8Array {
  const words = new Int32Array(Math.ceil(length / 4));
  for (let at = 0, state = 1; at < words.length; at++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    words[at] = state;
  }
  return new Uint8Array(words.buffer, 0, length);
}
