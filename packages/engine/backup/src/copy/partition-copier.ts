// Maintains a partition's folder in the object store during one leader epoch: stores a copy of the log for
// each backup, and deletes unused objects. Calls must not overlap. They reject with ObjectStoreError or
// TidemarkError.

import type { LogCopy } from '@tidemark/controller';
import { invariant, isFailure, totalByteLength } from '@tidemark/core';
import type { Partition } from '@tidemark/replica';
import { deleteObjects, encodeObject, listSizes } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { ChunkList } from './chunk-list.ts';
import { copyIndexCodec, newObjectName, type Chunk } from './copy-format.ts';
import { readCopyIndex } from './stored-copies.ts';
import { MAX_CHUNK_BYTES, type Transfers } from './transfers.ts';
import { UnusedObjects } from './unused-objects.ts';

export interface CopyOrder {
  /** The start time of the backup, which identifies it and becomes part of the names of new objects. */
  readonly backupMs: number;
  readonly fromOffset: number;
  readonly endOffset: number;
  /** The partition's copy in the latest complete backup, whose objects are reused where possible. */
  readonly previous: LogCopy | undefined;
  /**
   * The keys of objects that a verification found damaged. They are treated as missing, so their records are
   * uploaded again.
   */
  readonly damagedKeys: readonly string[];
  /** Throws if the copy must stop. */
  readonly assertWanted: () => void;
}

interface Index extends Pick<LogCopy, 'indexBytes' | 'indexKey'> {
  readonly chunks: readonly Chunk[];
}

const NO_INDEX: Index = { indexKey: '', indexBytes: 0, chunks: [] };

export class PartitionCopier {
  readonly folder: string;
  readonly #context: BackupContext;
  readonly #transfers: Transfers;
  readonly #partition: Partition;
  readonly #unused = new UnusedObjects();
  #list: ChunkList | undefined;
  /** The index of the last copy that this leader has made. */
  #index = NO_INDEX;

  constructor(context: BackupContext, transfers: Transfers, partition: Partition, folder: string) {
    this.folder = folder;
    this.#context = context;
    this.#transfers = transfers;
    this.#partition = partition;
  }

  /**
   * Brings the copy of the log up to date and returns its description. An unchanged log costs only one
   * listing of the folder, which detects objects that have disappeared from the bucket.
   */
  async copy(order: CopyOrder): Promise<LogCopy> {
    const { clock, scanner } = this.#context;
    const sizes = new Map(await this.#request(order, () => listSizes(scanner.store, this.folder)));
    for (const key of order.damagedKeys) sizes.delete(key);
    const previous = await this.#previousIndex(order, sizes);
    const list = (this.#list ??= this.#newList(previous.chunks));
    list.retain(({ name, sizeBytes }) => sizes.get(this.folder + name) === sizeBytes);
    try {
      const startOffset = await list.update({ ...order, upload: (parts) => this.#put(order, 'log', parts) });
      const { chunks } = list;
      const stored = [previous, this.#index].filter((each) => sizes.get(each.indexKey) === each.indexBytes);
      this.#index =
        [NO_INDEX, ...stored].find((each) => isSameList(each.chunks, chunks)) ??
        (await this.#putIndex(order, chunks));
      const { indexKey, indexBytes } = this.#index;
      const sizeBytes = chunks.reduce((sum, chunk) => sum + chunk.sizeBytes, 0);
      return { indexKey, indexBytes, startOffset, endOffset: order.endOffset, sizeBytes };
    } finally {
      // Count the previous copy's objects as used too, because a backup falls back to the previous copy if it
      // cannot use the new copy.
      const chunkKeys = [...previous.chunks, ...list.chunks].map(({ name }) => this.folder + name);
      const used = new Set([previous.indexKey, this.#index.indexKey, ...chunkKeys]);
      const unused = [...sizes.keys()].filter((key) => !used.has(key));
      this.#unused.update(unused, order.backupMs, clock.monotonicMs());
    }
  }

  async deleteUnused(): Promise<void> {
    const { clock, metadata, scanner, settings } = this.#context;
    const keys = this.#unused.deletable(
      metadata.image.backups(),
      clock.monotonicMs() - settings.cleanupDelayMs,
    );
    const used = new Set([
      this.#index.indexKey,
      ...(this.#list?.chunks ?? []).map(({ name }) => this.folder + name),
    ]);
    invariant(!keys.some((key) => used.has(key)), 'no object of the current copy is deleted');
    if (keys.length > 0) await this.#transfers.run(0, () => deleteObjects(scanner.store, keys));
  }

  #newList(inherited: readonly Chunk[]): ChunkList {
    const { replicas, settings } = this.#context;
    const log = this.#partition.localLog;
    // Even a log without compaction can have holes: if a record must be kept, such as an unfinished job,
    // retention can remove expired records that follow it.
    const mayBeCleaned = () =>
      log.mayBeCleaned || replicas.floors.of(this.#partition, 'retention') !== undefined;
    const chunkBytes = Math.min(MAX_CHUNK_BYTES, settings.objectBytes);
    return new ChunkList({ log, transfers: this.#transfers, chunkBytes, mayBeCleaned }, inherited);
  }

  /**
   * Loads the chunk index of the previous backup's copy. A missing or damaged index is treated as empty, so
   * that the log is copied again.
   */
  async #previousIndex(order: CopyOrder, sizes: ReadonlyMap<string, number>): Promise<Index> {
    const { previous } = order;
    if (previous?.indexKey === this.#index.indexKey) return this.#index;
    if (previous === undefined || sizes.get(previous.indexKey) !== previous.indexBytes) return NO_INDEX;
    const chunks = await this.#request(order, () => readCopyIndex(this.#context.scanner.store, previous));
    return isFailure(chunks) ? NO_INDEX : { ...previous, chunks };
  }

  #putIndex(order: CopyOrder, chunks: readonly Chunk[]): Promise<Index> {
    return this.#request(order, async () => {
      const bytes = encodeObject(copyIndexCodec, chunks);
      const indexKey = this.folder + (await this.#put(order, 'index', [bytes]));
      return { indexKey, indexBytes: bytes.length, chunks };
    });
  }

  #request<T>({ assertWanted }: CopyOrder, send: () => Promise<T>): Promise<T> {
    return this.#transfers.run(0, () => {
      assertWanted();
      return send();
    });
  }

  async #put({ backupMs }: CopyOrder, kind: 'index' | 'log', parts: readonly Uint8Array[]): Promise<string> {
    const { prng, remoteLogs, scanner } = this.#context;
    await remoteLogs.uploadQuota.acquire(totalByteLength(parts));
    const name = newObjectName(backupMs, kind, prng);
    await scanner.store.put(this.folder + name, parts);
    return name;
  }
}

const isSameList = (one: readonly Chunk[], other: readonly Chunk[]): boolean =>
  one.length === other.length && one.every(({ name }, at) => name === other[at]!.name);
