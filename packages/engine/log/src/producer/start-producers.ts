// The file with the producer state that a replica received for its log start offset. The records of these
// producers are deleted, so the state cannot be rebuilt from the log. An ordinary snapshot is not enough:
//
// 1. A follower saves its leader's log start offset, and removes its own segments and snapshots.
// 2. It crashes before it has written the snapshot of the new log.
// 3. Its next fetch is in range, so the leader does not send the state again.
// 4. It becomes the leader, and appends a retried batch a second time.
//
// This file is therefore written before step 1. It contains the offset as an int64, followed by a snapshot.

import type { Disk } from '@tidemark/core';
import { readWholeFile, removeIfExists, replaceFile } from '../disk/atomic-file.ts';
import { START_PRODUCERS_FILE, TEMPORARY_SUFFIX } from '../disk/segment-files.ts';
import { readProducerSnapshot, type ProducerSnapshot } from './producer-snapshot.ts';
import { MAX_SNAPSHOT_BYTES } from './snapshot-files.ts';

const OFFSET_BYTES = 8;

/** All methods reject with the disk's error. */
export class StartProducersFile {
  readonly #disk: Disk;
  readonly #directory: string;
  /** Few logs have the file, so this flag saves the others from looking for it. */
  #mayExist: boolean;

  /** `files` are the names in the log's directory. */
  constructor(disk: Disk, directory: string, files: readonly string[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#mayExist = files.includes(START_PRODUCERS_FILE);
  }

  /** Durably stores the encoded snapshot for a log that will start at `offset`. */
  async save(offset: number, snapshot: Uint8Array): Promise<void> {
    const bytes = new Uint8Array(OFFSET_BYTES + snapshot.length);
    new DataView(bytes.buffer).setBigInt64(0, BigInt(offset));
    bytes.set(snapshot, OFFSET_BYTES);
    this.#mayExist = true;
    await replaceFile(this.#disk, this.#directory, START_PRODUCERS_FILE, bytes);
  }

  /** Resolves with undefined if the file is missing, is damaged or belongs to another offset. */
  async load(offset: number): Promise<ProducerSnapshot | undefined> {
    if (!this.#mayExist) return undefined;
    const bytes = await readWholeFile(this.#disk, this.#path, MAX_SNAPSHOT_BYTES);
    if (bytes === undefined || bytes.length < OFFSET_BYTES) return undefined;
    if (new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(0) !== BigInt(offset)) return undefined;
    return readProducerSnapshot(bytes.subarray(OFFSET_BYTES));
  }

  /** The removal becomes durable with the next sync of the directory. */
  async remove(): Promise<void> {
    if (!this.#mayExist) return;
    for (const suffix of ['', TEMPORARY_SUFFIX]) await removeIfExists(this.#disk, this.#path + suffix);
    this.#mayExist = false;
  }

  get #path(): string {
    return `${this.#directory}/${START_PRODUCERS_FILE}`;
  }
}
