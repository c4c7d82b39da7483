// A file that only occupies space, so that other programs cannot take all of it. Contract: the file is never
// read or synced, and may have any size after a crash. Calls for one directory must not overlap.

import type { Disk } from '@tidemark/core';
import { removeIfExists } from './atomic-file.ts';
import { isDiskFull } from './disk-failure.ts';
import { writeFully } from './write-fully.ts';

const PAGE_BYTES = 4096;

export class ReserveFile {
  readonly #disk: Disk;
  readonly #path: string;
  #sizeBytes: number | undefined;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#path = `${directory}/.reserve`;
  }

  async sizeBytes(): Promise<number> {
    return (this.#sizeBytes ??= (await this.#disk.stat(this.#path))?.sizeBytes ?? 0);
  }

  /** Rejects with the disk's error, after it has taken the space that there was. */
  async growTo(targetBytes: number): Promise<void> {
    const sizeBytes = await this.sizeBytes();
    if (sizeBytes >= targetBytes) return;
    this.#sizeBytes = undefined;
    const file = await this.#disk.open(this.#path, 'create');
    await writeFully(file, [noise(targetBytes - sizeBytes)], sizeBytes).finally(() => file.close());
    this.#sizeBytes = targetBytes;
  }

  async shrinkTo(targetBytes: number): Promise<void> {
    if ((await this.sizeBytes()) <= targetBytes) return;
    this.#sizeBytes = undefined;
    // An operator who looks for space may have deleted the file.
    if ((await this.#disk.stat(this.#path)) === undefined) return;
    try {
      const file = await this.#disk.open(this.#path, 'write');
      await file.truncate(targetBytes).finally(() => file.close());
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      // A copy-on-write file system can need space for a truncation.
      await removeIfExists(this.#disk, this.#path);
    }
  }

  /** Frees half of the file, and keeps the rest for later needs. Returns false if nothing was left. */
  async halve(): Promise<boolean> {
    const sizeBytes = await this.sizeBytes();
    await this.shrinkTo(PAGE_BYTES * Math.floor(sizeBytes / 2 / PAGE_BYTES));
    return sizeBytes > 0;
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
