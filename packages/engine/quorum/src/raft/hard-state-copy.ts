// A second copy of the term and vote, in a file beside the store. LevelDB takes a missing or damaged
// write-ahead log for one that a crash has cut short, and returns older values. A voter could then vote twice
// in a term. Contract: the copy is written after the store and is not synced, so it may be outdated or
// missing, but is never ahead.

import { DiskError, readInt32, writeInt32, type Disk } from '@tidemark/core';
import { readWholeFile } from '@tidemark/log';
import { crc32c } from '@tidemark/record';

const FILE = 'quorum-state-copy';
const MAX_FILE_BYTES = 64 * 1024;
/**
 * Size of the file header: a CRC32C of the length and the state, followed by the length of the state. The
 * length is needed because the file is overwritten in place, so bytes of an earlier, longer state may follow.
 */
const HEADER_BYTES = 8;

export class HardStateCopy {
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** The encoded state; undefined if the file is missing or damaged. */
  async read(): Promise<Uint8Array | undefined> {
    const bytes = await readWholeFile(this.#disk, FILE, MAX_FILE_BYTES);
    if (bytes === undefined || bytes.length <= HEADER_BYTES) return undefined;
    const end = HEADER_BYTES + readInt32(bytes, 4);
    const isIntact = end > HEADER_BYTES && readInt32(bytes, 0) >>> 0 === crc32c(bytes, 4, end);
    return isIntact ? bytes.subarray(HEADER_BYTES, end) : undefined;
  }

  /**
   * Overwrites the copy. The write is skipped if there is no disk space or no file descriptor, because an
   * election must not wait for the copy.
   */
  async write(state: Uint8Array): Promise<void> {
    const bytes = new Uint8Array(HEADER_BYTES + state.length);
    writeInt32(bytes, 4, state.length);
    bytes.set(state, HEADER_BYTES);
    writeInt32(bytes, 0, crc32c(bytes, 4));
    try {
      const file = await this.#disk.open(FILE, 'create');
      await file.write([bytes], 0).finally(() => file.close());
    } catch (error) {
      if (!(error instanceof DiskError && (error.code === 'ENOSPC' || error.code === 'EMFILE'))) throw error;
    }
  }
}
