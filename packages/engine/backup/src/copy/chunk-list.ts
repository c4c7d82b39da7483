// Makes a list of chunks equal to a range of the leader's log, with as few uploads as possible.
//
// Contract: all chunks of the result matched the log at one moment. Otherwise, one chunk could have a value
// from before a compaction, and the next one lack its tombstone, so that a restore would bring back the key.

import { BufferLease, joinBytes, TidemarkError, type Offset } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import type { Chunk } from './copy-format.ts';
import type { Transfers } from './transfers.ts';

/** A chunk is read in this many steps. Chunks that are smaller than one step are merged with later records. */
const READS_PER_CHUNK = 8;
/** Below every version of a log. */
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
  /** Resolves with the name of the new object. */
  readonly upload: (parts: readonly Uint8Array[]) => Promise<string>;
  /** Throws if the update must stop. */
  readonly assertWanted: () => void;
}

interface Entry {
  readonly chunk: Chunk;
  /** The chunk matched the log, unless its range was rewritten after this `PartitionLog.version`. */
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

  /** Valid for one leadership. `inherited` are the chunks of an earlier leader. */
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

  /** The next update uploads the records of the other chunks again. */
  retain(isKept: (chunk: Chunk) => boolean): void {
    this.#entries = this.#entries.filter(({ chunk }) => isKept(chunk));
  }

  /** Resolves with the offset from which the chunks equal the log. After a rejection, uploaded chunks stay. */
  async update(update: ChunkUpdate): Promise<number> {
    // A chunk that the log start has entered is replaced, so that deleted records leave the bucket.
    this.retain((chunk) => chunk.baseOffset >= this.#start(update) && chunk.endOffset <= update.endOffset);
    // This ends, because the caller lets compaction work only on the records below a fixed offset.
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

  /** Compaction rewrites whole segments, but often leaves most of their chunks as they were. */
  async #dropChanged(update: ChunkUpdate): Promise<void> {
    const changed = new Set<Chunk>();
    for (const entry of this.#entries.filter((each) => this.#isOutdated(each))) {
      const [{ chunk }, { version }] = [entry, this.#log];
      // The additional byte finds a log that has further batches in the range.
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
      // Otherwise, retention has passed `from` during the read, and the rest of the gap may have records.
    }
  }

  /** Uploads the first records of the gap before entry `at`. Resolves with the new position of that entry. */
  async #addChunk(update: ChunkUpdate, at: number, from: number, upTo: number): Promise<number> {
    const log = this.#log;
    let [first, baseOffset] = [at, from];
    let expectedBytes = Math.max(0, log.sizeFrom(from).estimatedBytes - log.sizeFrom(upTo).estimatedBytes);
    // Each backup of a quiet partition adds a small chunk. Merging those of similar size keeps their number
    // logarithmic, and also the number of times that a record is uploaded.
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
    this.#entries.splice(first, at - first, { chunk, version });
    return first + 1;
  }

  /**
   * Passes the first batches of a range to `use`, and releases their memory afterwards. They exceed `limitBytes`
   * by less than one batch. They end early if the log start overtakes the read.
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
          // The tail cache returns a part for each append, and each part would be a write to the socket.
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
