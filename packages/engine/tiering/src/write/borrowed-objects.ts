// Gives one upload round access to borrowed objects: objects that a restored partition lists, but that still
// belong to the source topic. That owner may still be running, and then deletes expired segments, unpacked
// pages and replaced manifests.
//
// Contract: records are given up only if the owner's manifest no longer lists them and their object is gone.
// Methods reject with ObjectStoreError or TidemarkError.

import type { RemoteLogState } from '@tidemark/controller';
import { TidemarkError, type ObjectStoreError } from '@tidemark/core';
import { batchLastOffset } from '@tidemark/record';
import { fetchedBatches, type Partition } from '@tidemark/replica';
import { joinRanges, storedBytes } from '../format/extents.ts';
import type { Extent, Manifest } from '../format/object-formats.ts';
import { isBelow, parseObjectKey, type OffsetRange } from '../format/object-keys.ts';
import { downloadBlock } from '../read/block-cache.ts';
import { firstValidManifest, isLost, isNotFound, isStored, listManifests } from '../read/stored-manifests.ts';
import { lossRemedy } from './missing-objects.ts';
import type { KeptBatch } from './thinned-segments.ts';
import type { WriterContext } from './writer-context.ts';

export class BorrowedObjects {
  readonly #context: WriterContext;
  readonly #prefixes: readonly string[];
  readonly #partition: Partition;
  #newest: Promise<readonly (Manifest | undefined)[]> | undefined;

  constructor(context: WriterContext, prefixes: readonly string[], partition: Partition) {
    this.#context = context;
    this.#prefixes = prefixes;
    this.#partition = partition;
  }

  async isDeleted(extent: Extent): Promise<boolean> {
    const { key, endOffset } = extent;
    if (endOffset > ((await this.#ownerOf(key))?.startOffset ?? 0)) return false;
    return !(await isStored(this.#context.store, { key, sizeBytes: storedBytes(extent) }));
  }

  /** The extents from the first to the last one whose object the owner has deleted after thinning its log. */
  async thinnedAway(extents: readonly Extent[]): Promise<readonly Extent[]> {
    const gone: number[] = [];
    for (const [at, extent] of extents.entries()) {
      const { key, baseOffset } = extent;
      const owner = await this.#ownerOf(key);
      if (
        owner === undefined ||
        owner.thinnedEnd === 0 ||
        baseOffset >= Math.max(owner.thinnedEnd, owner.startOffset)
      ) {
        if (gone.length > 0) break;
      } else if (!(await isStored(this.#context.store, { key, sizeBytes: storedBytes(extent) })))
        gone.push(at);
    }
    return gone.length === 0 ? [] : extents.slice(gone[0], gone.at(-1)! + 1);
  }

  /**
   * Yields the batches that the owner has kept in the offset range of `extents`, a result of `thinnedAway`.
   * Batches outside that range are skipped, because the owner's segments can also contain records that it
   * wrote later.
   */
  async *remainingBatches(extents: readonly Extent[]): AsyncGenerator<KeptBatch> {
    const { catalog, store } = this.#context;
    const { baseOffset: from, endOffset: to } = joinRanges(extents);
    const overlaps = ({ baseOffset, endOffset }: OffsetRange): boolean => endOffset > from && baseOffset < to;
    const owner = (await this.#ownerOf(extents[0]!.key))!;
    for await (const blocks of catalog.blocksIn(owner.extents, overlaps)) {
      for (const block of blocks) {
        const bytes = await downloadBlock(store, block);
        yield* [...fetchedBatches({ parts: [bytes] })]
          .filter((batch) => batchLastOffset(batch) >= from && batchLastOffset(batch) < to)
          .map((batch) => ({ batch, aborted: block.aborted }));
      }
    }
  }

  /**
   * Whether the owner accounts for the absence of an object: it replaces manifests and pages at any time, and
   * deletes old segments.
   */
  async isExplained(key: string, endOffset: number): Promise<boolean> {
    const owner = await this.#ownerOf(key);
    return (
      owner !== undefined &&
      (parseObjectKey(key)?.offsets === undefined ||
        endOffset <= owner.startOffset ||
        (endOffset <= owner.thinnedEnd && !owner.extents.some((extent) => extent.key === key)))
    );
  }

  /**
   * Loads the committed manifest. If its owner has deleted it, builds a replacement from the segments that
   * the owner still has for the same offsets.
   */
  async manifest({ manifest, startOffset, endOffset }: RemoteLogState): Promise<Manifest | undefined> {
    if (manifest === undefined) return undefined;
    try {
      return await this.#context.catalog.manifest(manifest);
    } catch (cause) {
      // A lost manifest does not matter if the remote log is empty, because the next manifest needs nothing
      // from it.
      if (isLost(cause) && startOffset === endOffset) return undefined;
      return this.#replace(cause, manifest.key, startOffset, endOffset);
    }
  }

  /**
   * Loads the extents of a page. If its owner has deleted the page, returns the segments that the owner still
   * has for the same offsets.
   */
  async page(page: Extent): Promise<readonly Extent[]> {
    try {
      return await this.#context.catalog.page(page);
    } catch (cause) {
      return (await this.#replace(cause, page.key, page.baseOffset, page.endOffset)).extents;
    }
  }

  /**
   * Builds a replacement for the lost manifest or page `key`: the owner's newest manifest, reduced to the
   * segments between the offsets `from` and `to`. Rejects if there is no owner, or if its segments do not end
   * at `to`.
   */
  async #replace(cause: unknown, key: string, from: number, to: number): Promise<Manifest> {
    const owner = isNotFound(cause) ? await this.#ownerOf(key) : undefined;
    if (owner === undefined) throw isLost(cause) ? this.#withRemedy(cause, to) : cause;
    const extents: Extent[] = [];
    const overlaps = ({ baseOffset, endOffset }: Extent): boolean => endOffset > from && baseOffset < to;
    for await (const extent of this.#context.catalog.walk(owner.extents, overlaps))
      if (extent.level === 0) extents.push(extent);
    // A segment that the owner has thinned can reach beyond `to`, so it cannot be listed as it is. List it
    // under the lost key instead. `thinnedAway` then reports it as gone, and the writer copies the part
    // before `to`.
    if (to < owner.thinnedEnd && (extents.at(-1)?.endOffset ?? to) > to)
      extents.push({ ...extents.pop()!, key, endOffset: to });
    if ((extents.at(-1)?.endOffset ?? Math.min(owner.startOffset, to)) !== to) throw cause;
    return { ...owner, extents };
  }

  #withRemedy({ message }: ObjectStoreError, endOffset: number): TidemarkError {
    return new TidemarkError('KAFKA_STORAGE_ERROR', `${message}. ${lossRemedy(this.#partition, endOffset)}`);
  }

  async #ownerOf(key: string): Promise<Manifest | undefined> {
    if (!isBelow(this.#prefixes, key)) return undefined;
    const { store } = this.#context;
    this.#newest ??= Promise.all(
      this.#prefixes.map(async (prefix) => {
        const listed = await listManifests(store, prefix, this.#partition.index);
        return (await firstValidManifest(store, listed))?.manifest;
      }),
    );
    return (await this.#newest).find((each) => each !== undefined && isBelow(each.topic.prefixes, key));
  }
}
