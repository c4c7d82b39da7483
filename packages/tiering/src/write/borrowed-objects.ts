// The objects that a restored partition lists but does not own, during one round. Their owner may still be running, and then deletes expired
// segments, opened pages and replaced manifests. Contract: records are given up only if a manifest of the owner no longer has them, never
// because an object is missing. Methods reject with ObjectStoreError or TidemarkError.

import type { RemoteLogState } from '@tidemark/controller';
import { TidemarkError, type ObjectStoreError } from '@tidemark/core';
import type { Extent, Manifest } from '../format/object-formats.ts';
import { isBelow } from '../format/object-keys.ts';
import { DamagedObjectError } from '../read/read-errors.ts';
import { firstValidManifest, isNotFound, listManifests } from '../read/stored-manifests.ts';
import type { WriterContext } from './writer-context.ts';

const isLost = (cause: unknown): cause is ObjectStoreError =>
  isNotFound(cause) || cause instanceof DamagedObjectError;

export class BorrowedObjects {
  readonly #context: WriterContext;
  readonly #prefixes: readonly string[];
  readonly #partition: number;
  #newest: Promise<readonly (Manifest | undefined)[]> | undefined;

  constructor(context: WriterContext, prefixes: readonly string[], partition: number) {
    this.#context = context;
    this.#prefixes = prefixes;
    this.#partition = partition;
  }

  async isDeleted({ key, endOffset }: Extent): Promise<boolean> {
    return endOffset <= ((await this.#ownerOf(key))?.startOffset ?? 0);
  }

  /** The committed manifest, or what is left of it. */
  async manifest({ manifest, startOffset, endOffset }: RemoteLogState): Promise<Manifest | undefined> {
    if (manifest === undefined) return undefined;
    try {
      return await this.#context.catalog.manifest(manifest);
    } catch (cause) {
      // All its records are deleted, so the next manifest needs nothing from it.
      if (isLost(cause) && startOffset === endOffset) return undefined;
      return this.#replace(cause, manifest.key, startOffset, endOffset);
    }
  }

  /** The content of a page, or what is left of it. */
  async page(page: Extent): Promise<readonly Extent[]> {
    try {
      return await this.#context.catalog.page(page);
    } catch (cause) {
      return (await this.#replace(cause, page.key, page.baseOffset, page.endOffset)).extents;
    }
  }

  /** The newest manifest of the owner, with only the extents between the offsets. Rejects if that is no replacement for `key`. */
  async #replace(cause: unknown, key: string, from: number, to: number): Promise<Manifest> {
    const owner = isNotFound(cause) ? await this.#ownerOf(key) : undefined;
    if (owner === undefined) throw isLost(cause) ? this.#withRemedy(cause, to) : cause;
    const extents: Extent[] = [];
    const overlaps = ({ baseOffset, endOffset }: Extent): boolean => endOffset > from && baseOffset < to;
    for await (const extent of this.#context.catalog.walk(owner.extents, overlaps))
      if (extent.level === 0) extents.push(extent);
    if ((extents.at(-1)?.endOffset ?? Math.min(owner.startOffset, to)) !== to) throw cause;
    return { ...owner, extents };
  }

  #withRemedy({ message }: ObjectStoreError, endOffset: number): TidemarkError {
    const remedy = `Check that all brokers use the same store, or put the object back. If it is lost, uploads resume after you delete the records of partition ${this.#partition} before offset ${endOffset}.`;
    return new TidemarkError('KAFKA_STORAGE_ERROR', `${message}. ${remedy}`);
  }

  async #ownerOf(key: string): Promise<Manifest | undefined> {
    if (!isBelow(this.#prefixes, key)) return undefined;
    const { store } = this.#context;
    this.#newest ??= Promise.all(
      this.#prefixes.map(async (prefix) => {
        const listed = await listManifests(store, prefix, this.#partition);
        return (await firstValidManifest(store, listed))?.manifest;
      }),
    );
    return (await this.#newest).find((each) => each !== undefined && isBelow(each.topic.prefixes, key));
  }
}
