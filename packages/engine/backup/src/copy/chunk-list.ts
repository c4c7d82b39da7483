// Keeps a list of chunks (objects with record batches) in sync with a range of the leader's log, using as few
// uploads as possible.
//
// After an update, all chunks match the log as it was at one moment. Otherwise, a restore could bring back a
// deleted key:
// 1. A chunk with the key's value is uploaded.
// 2. Compaction removes both the value and its tombstone from the log.
// 3. The next chunk is uploaded without the tombstone.

import { BufferLease, invariant, joinBytes, TidemarkError, type Offset } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import type { Chunk } from './copy-format.ts';
import type { Transfers } from './transfers.ts';

/**
 * A full chunk is read from the log in this many reads. A chunk that is smaller than one such read may be
 * merged with the records that follow it.
 */
const READS_PER_CHUNK = 8;
/**
 * Marks a chunk that still has to be compared with the log. The value is lower than every real log version,
 * so the chunk counts as outdated.
 */
const NOT_COMPARED = -1;

export interface ChunkListOptions {
  readonly log: Partition['localLog'];
  readonly transfers: Transfers;
  readonly chunkBytes: number;
  /** Whether records may have been removed from the middle of the log. */
  readonly mayBeCleaned: () => boolean;
}

export interface ChunkUpdate {
  readonly fromOffset: number;
  readonly endOffset: number;
  /** Uploads the bytes of a chunk, and resolves with the name of the new object. */
  readonly upload: (parts: readonly Uint8Array[]) => Promise<string>;
  /** Throws if the update must stop. */
  readonly assertWanted: () => void;
}

interface Entry {
  readonly chunk: Chunk;
  /**
   * The `PartitionLog.version` at which the chunk was known to match the log. The chunk must be compared
   * again if its range was rewritten after this version.
   */
  version: number;
}

interface Batches {
  readonly parts: Uint8Array[];
  sizeBytes: number;
  endOffset: number;
}

export class ChunkList {
  readonly #log: Partition['localLog'];
  readonly #transfers: Transfers;
  readonly #chunkBytes: number;
  readonly #readBytes: number;
  readonly #mayBeCleaned: () => boolean;
  #entries: Entry[];

  /**
   * Creates a list that is valid for one leader epoch. `inherited` contains the chunks that an earlier leader
   * uploaded, which are reused if they match this log.
   */
  constructor({ log, transfers, chunkBytes, mayBeCleaned }: ChunkListOptions, inherited: readonly Chunk[]) {
    this.#mayBeCleaned = mayBeCleaned;
    this.#log = log;
    this.#transfers = transfers;
    this.#chunkBytes = chunkBytes;
    this.#readBytes = Math.ceil(chunkBytes / READS_PER_CHUNK);
    const isCleanable = mayBeCleaned();
    this.#entries = inherited.map((chunk) => {
      // Two logs with the same leader epoch at an offset are equal up to there, apart from compaction.
      const isSameHistory = log.epochAt((chunk.endOffset - 1) as Offset) === chunk.leaderEpoch;
      const isEqual = isSameHistory && !chunk.mayBeCleaned && !isCleanable;
      return { chunk, version: isEqual ? log.version : NOT_COMPARED };
    });
  }

  get chunks(): readonly Chunk[] {
    return this.#entries.map(({ chunk }) => chunk);
  }

  /**
   * Drops the chunks for which `isKept` returns false. The next update uploads their records again if they
   * are still needed.
   */
  retain(isKept: (chunk: Chunk) => boolean): void {
    this.#entries = this.#entries.filter(({ chunk }) => isKept(chunk));
  }

  /**
   * Uploads chunks until the list matches the requested range of the log, and resolves with the start offset
   * of the copy. If the update fails, the chunks uploaded so far stay in the list for the next attempt.
   */
  async update(update: ChunkUpdate): Promise<number> {
    // Drop the chunks that reach outside the range. A chunk that begins below the log start offset is
    // uploaded again without its deleted records, so that those records also disappear from the bucket.
    this.retain((chunk) => chunk.baseOffset >= this.#start(update) && chunk.endOffset <= update.endOffset);
    // Repeat if compaction rewrote part of the range during the uploads. The loop terminates because the
    // caller restricts compaction to the records below a fixed offset.
    do {
      await this.#dropChanged(update);
      await this.#fillGaps(update);
      this.retain((chunk) => chunk.endOffset > this.#start(update));
    } while (this.#entries.some((entry) => this.#isOutdated(entry)));
    update.assertWanted();
    return this.#start(update);
  }

  #start({ fromOffset, endOffset }: ChunkUpdate): number {
    return Math.min(endOffset, Math.max(fromOffset, this.#log.logStartOffset));
  }

  #isOutdated({ chunk, version }: Entry): boolean {
    return version < this.#log.lastRewrite(chunk.baseOffset, chunk.endOffset);
  }

  /**
   * Compares the chunks of rewritten segments with the log, and drops the chunks that differ. Comparing saves
   * uploads, because compaction rewrites whole segments but often leaves most of their content unchanged.
   */
  async #dropChanged(update: ChunkUpdate): Promise<void> {
    const changed = new Set<Chunk>();
    for (const entry of this.#entries.filter((each) => this.#isOutdated(each))) {
      const [{ chunk }, { version }] = [entry, this.#log];
      // Read one byte more than the chunk's size, to detect a log that contains additional batches in this
      // range.
      const isEqual = await this.#read(
        update,
        chunk.baseOffset,
        chunk.endOffset,
        chunk.sizeBytes + 1,
        (read) => read.sizeBytes === chunk.sizeBytes && crc32cOfParts(read.parts) === chunk.crc,
      );
      if (isEqual) entry.version = version;
      else changed.add(chunk);
    }
    this.retain((chunk) => !changed.has(chunk));
  }

  async #fillGaps(update: ChunkUpdate): Promise<void> {
    for (let at = 0; at <= this.#entries.length;) {
      const from = Math.max(this.#start(update), this.#entries[at - 1]?.chunk.endOffset ?? 0);
      const upTo = this.#entries[at]?.chunk.baseOffset ?? update.endOffset;
      if (from < upTo && (await this.#read(update, from, upTo, 1, ({ sizeBytes }) => sizeBytes > 0))) {
        at = await this.#addChunk(update, at, from, upTo);
      } else if (from >= this.#start(update)) at++;
      // If neither branch ran, retention moved the log start past `from` during the read. Examine the same
      // gap again, because its remainder may still contain records.
    }
  }

  /**
   * Uploads one chunk with the first records of the gap before the entry at index `at`. Resolves with that
   * entry's new index.
   */
  async #addChunk(update: ChunkUpdate, at: number, from: number, upTo: number): Promise<number> {
    const [log, entries] = [this.#log, this.#entries];
    let [first, baseOffset] = [at, from];
    let expectedBytes = Math.max(0, log.sizeFrom(from).estimatedBytes - log.sizeFrom(upTo).estimatedBytes);
    // Merge small preceding chunks into the new chunk, because every backup of a quiet partition would
    // otherwise add another tiny object. Merging only chunks of similar size keeps both the number of chunks
    // and the number of uploads per record logarithmic.
    for (let mergedBytes = 0; first > 0; first--) {
      const { chunk } = this.#entries[first - 1]!;
      mergedBytes += chunk.sizeBytes;
      if (chunk.sizeBytes > 2 * expectedBytes || mergedBytes > this.#readBytes) break;
      baseOffset = Math.max(chunk.baseOffset, this.#start(update));
      expectedBytes += chunk.sizeBytes;
    }
    const { version } = log;
    const limitBytes = Math.min(this.#chunkBytes, expectedBytes + this.#readBytes);
    const chunk = await this.#read(update, baseOffset, upTo, limitBytes, async ({ parts, ...read }) => {
      if (read.sizeBytes === 0) return undefined;
      const leaderEpoch = log.epochAt((read.endOffset - 1) as Offset) ?? 0;
      const fields = {
        ...read,
        baseOffset,
        leaderEpoch,
        crc: crc32cOfParts(parts),
        mayBeCleaned: this.#mayBeCleaned(),
      };
      return { ...fields, name: await update.upload(parts) };
    });
    if (chunk === undefined) return at;
    invariant(this.#entries === entries, 'the updates of a list do not overlap');
    this.#entries.splice(first, at - first, { chunk, version });
    return first + 1;
  }

  /**
   * Reads batches from the start of an offset range, passes them to `use`, and then releases their memory.
   * The read exceeds `limitBytes` by less than one batch. It stops early if retention deletes the records
   * that are being read.
   */
  #read<T>(
    { assertWanted }: ChunkUpdate,
    from: number,
    upTo: number,
    limitBytes: number,
    use: (batches: Batches) => T | Promise<T>,
  ): Promise<T> {
    return this.#transfers.run(limitBytes, async () => {
      const lease = new BufferLease();
      const batches: Batches = { parts: [], sizeBytes: 0, endOffset: from };
      try {
        while (batches.endOffset < upTo && batches.sizeBytes < limitBytes) {
          assertWanted();
          const maxBytes = Math.min(this.#readBytes, limitBytes - batches.sizeBytes);
          const options = { upTo: upTo as Offset, maxBytes, atLeastOne: true, lease };
          const read = await this.#log.read(batches.endOffset as Offset, options);
          if (batches.endOffset < this.#log.logStartOffset) break;
          if (!read.ok) throw TidemarkError.from(read);
          if (read.sizeBytes === 0) break;
          // Join the buffers. The log's in-memory tail cache returns one buffer per append, and the upload
          // would make a separate socket write for each.
          batches.parts.push(joinBytes(read.parts, read.sizeBytes));
          batches.sizeBytes += read.sizeBytes;
          batches.endOffset = read.nextOffset;
        }
        return await use(batches);
      } finally {
        lease.release();
      }
    });
  }
}
