// Downloads a log copy from a backup into the replica that is about to become leader. The followers then
// replicate the records as usual.
//
// A download continues from the current end of the log, so it can be retried after any failure, even on
// another replica.

import type { RestoredCopy } from '@tidemark/controller';
import {
  isFailure,
  joinBytes,
  TidemarkError,
  totalByteLength,
  type LeaderEpoch,
  type Offset,
} from '@tidemark/core';
import { batchBaseOffset, batchEnd, batchLastOffset, readBatchHeader } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import { orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import type { Chunk } from '../copy/copy-format.ts';
import { readChunk, readCopyIndex, type CopyInspection } from '../copy/stored-copies.ts';
import { MAX_CHUNK_BYTES, type Transfers } from '../copy/transfers.ts';
import { closingBatches, restoredBatch } from './restored-batches.ts';
import { movedBatches } from './unstable-records.ts';

/** The size of each append. It is small so that the broker can serve other requests between appends. */
const APPEND_BYTES = 512 * 1024;

export class LogDownload {
  readonly #context: BackupContext;
  readonly #log: Partition['localLog'];
  readonly #copy: RestoredCopy;
  readonly #isWanted: () => boolean;

  /** The log is changed only while `isWanted` returns true. */
  constructor(context: BackupContext, { localLog }: Partition, copy: RestoredCopy, isWanted: () => boolean) {
    this.#context = context;
    this.#log = localLog;
    this.#copy = copy;
    this.#isWanted = isWanted;
  }

  /**
   * Downloads the rest of the copy. Resolves with undefined on success, or with a description of the damaged
   * object that stopped the download. Rejects with ObjectStoreError or TidemarkError.
   */
  async run(transfers: Transfers): Promise<CopyInspection | undefined> {
    const [copy, log] = [this.#copy, this.#log];
    if (log.nextOffset < copy.startOffset) await this.#restartAt(copy.startOffset, copy.startOffset);
    const readIndex = () => readCopyIndex(this.#context.scanner.store, copy);
    const chunks = log.nextOffset < copy.endOffset ? await transfers.run(copy.indexBytes, readIndex) : [];
    if (isFailure(chunks)) return { damage: chunks.message, intactOffset: copy.endOffset };
    for (const chunk of chunks.filter(({ endOffset }) => endOffset > log.nextOffset)) {
      const damage = await transfers.run(chunk.sizeBytes, () => this.#appendChunk(chunk));
      if (damage !== undefined) return { damage, intactOffset: chunk.endOffset };
    }
    await this.#append(closingBatches(copy, log.nextOffset, (id) => log.producers.get(id)?.epoch));
    if (copy.moved !== undefined) await transfers.run(MAX_CHUNK_BYTES, () => this.#appendMoved());
    await log.flush();
    return undefined;
  }

  /**
   * Downloads a chunk and appends the batches that the log still lacks. Resolves with an error message if the
   * chunk is damaged.
   */
  async #appendChunk(chunk: Chunk): Promise<string | undefined> {
    const { codecs, remoteLogs, scanner } = this.#context;
    this.#assertWanted();
    await remoteLogs.downloadQuota.acquire(chunk.sizeBytes);
    const bytes = await readChunk(scanner.store, this.#copy, chunk);
    if (isFailure(bytes)) return bytes.message;
    for (let at = 0; at < bytes.length;) {
      const batches: Uint8Array[] = [];
      for (const end = Math.min(bytes.length, at + APPEND_BYTES); at < end;) {
        const batch = bytes.subarray(at, batchEnd(bytes, at));
        at += batch.length;
        if (batchLastOffset(batch, 0) >= this.#log.nextOffset)
          batches.push(restoredBatch(batch, this.#copy, codecs));
      }
      await this.#append(batches);
    }
    return undefined;
  }

  async #appendMoved(): Promise<void> {
    for await (const read of movedBatches(this.#context, this.#copy)) {
      const batch = orThrow(read);
      if (batchBaseOffset(batch) >= this.#log.nextOffset) await this.#append([batch]);
    }
  }

  async #append(batches: readonly Uint8Array[]): Promise<void> {
    if (batches.length === 0) return;
    // After DeleteRecords, the log start offset can lie in the middle of the first batch. Reset the log so
    // that it accepts a batch that begins below its start.
    const baseOffset = batchBaseOffset(batches[0]!, 0);
    if (baseOffset < this.#log.nextOffset) await this.#restartAt(this.#log.nextOffset, baseOffset);
    const bytes = joinBytes(batches, totalByteLength(batches));
    const headers = [];
    for (let at = 0; at < bytes.length; at = batchEnd(bytes, at))
      headers.push({ at, ...readBatchHeader(bytes, at) });
    this.#assertWanted();
    const leaderEpoch = this.#copy.leaderEpoch as LeaderEpoch;
    // Append as a follower would, so that the batches keep their original offsets. The append need not be
    // throttled, because `Transfers` already limits its memory.
    const options = { leaderEpoch, origin: 'follower', skipCache: true, isUrgent: true } as const;
    await orThrow(this.#log.append(bytes, headers, options)).written;
  }

  async #restartAt(offset: number, firstBatchOffset: number): Promise<void> {
    this.#assertWanted();
    await this.#log.truncateFullyAndStartAt(offset as Offset, {
      firstBatchOffset: firstBatchOffset as Offset,
    });
  }

  #assertWanted(): void {
    if (!this.#isWanted()) throw new TidemarkError('NOT_LEADER_OR_FOLLOWER', 'it has a new leader');
  }
}
