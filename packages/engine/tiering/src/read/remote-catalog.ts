// Downloads and caches manifests, pages and indexes, and finds blocks through them. All methods reject with
// ObjectStoreError, also for damaged objects.

import type { FieldCodec } from '@tidemark/codec';
import { ObjectStoreError, type Clock, type ObjectStore } from '@tidemark/core';
import {
  indexCodec,
  manifestCodec,
  pageCodec,
  type Block,
  type Extent,
  type Manifest,
} from '../format/object-formats.ts';
import { downloadDecoded } from './checked-download.ts';
import { DownloadCache } from './download-cache.ts';

export interface ObjectReference {
  readonly key: string;
  readonly sizeBytes: number;
}

export interface LocatedBlock extends Block {
  /** The object key of the block's segment. */
  readonly key: string;
}

/** An upper estimate of the memory of a decoded object. */
const heapBytes = (storedBytes: number): number => 1_024 + 8 * storedBytes;

export class RemoteCatalog {
  readonly #store: ObjectStore;
  readonly #cache: DownloadCache<unknown>;

  constructor(store: ObjectStore, clock: Clock, maxBytes: number) {
    this.#store = store;
    this.#cache = new DownloadCache({ clock, maxBytes, holdMs: 0 });
  }

  get cachedBytes(): number {
    return this.#cache.usedBytes;
  }

  /** Whether lookups have recently had to wait for room in the cache, so that a prefetch would delay them. */
  get isContended(): boolean {
    return this.#cache.isContended;
  }

  manifest({ key, sizeBytes }: ObjectReference): Promise<Manifest> {
    return this.#load(manifestCodec, key, 0, sizeBytes);
  }

  /** Returns the manifest if it is in the cache. Never starts a download. */
  cachedManifest({ key }: ObjectReference): Manifest | undefined {
    return this.#cache.peek(key) as Manifest | undefined;
  }

  /**
   * Caches a manifest that this broker has written, so that it need not be downloaded. The manifest with the
   * key `previous` is released for eviction.
   */
  remember({ key, sizeBytes }: ObjectReference, manifest: Manifest, previous: string | undefined): void {
    if (previous !== undefined) this.#cache.release(previous);
    this.#cache.get(key, heapBytes(sizeBytes), () => Promise.resolve(manifest)).catch(ignoreStoreError);
  }

  page({ key, indexBytes }: Extent): Promise<readonly Extent[]> {
    return this.#load(pageCodec, key, 0, indexBytes);
  }

  /**
   * Pages and segments in the order of their offsets, each page before its content. Unwanted ones are skipped
   * with their content.
   */
  async *walk(
    extents: readonly Extent[],
    isWanted: (extent: Extent) => boolean = () => true,
  ): AsyncGenerator<Extent> {
    for (const extent of extents) {
      if (!isWanted(extent)) continue;
      yield extent;
      if (extent.level > 0) yield* this.walk(await this.page(extent), isWanted);
    }
  }

  /**
   * Walks the manifest like `walk`, and also loads the segment indexes. Yields the blocks that `isWanted`
   * accepts, as one non-empty array per segment.
   */
  async *blocks(
    manifest: ObjectReference,
    isWanted: (range: Block | Extent) => boolean,
  ): AsyncGenerator<readonly LocatedBlock[]> {
    yield* this.blocksIn((await this.manifest(manifest)).extents, isWanted);
  }

  async *blocksIn(
    extents: readonly Extent[],
    isWanted: (range: Block | Extent) => boolean,
  ): AsyncGenerator<readonly LocatedBlock[]> {
    for await (const { level, key, sizeBytes, indexBytes } of this.walk(extents, isWanted)) {
      if (level > 0) continue;
      const blocks = (await this.#load(indexCodec, key, sizeBytes, indexBytes)).filter(isWanted);
      if (blocks.length > 0) yield blocks.map((block) => ({ ...block, key }));
    }
  }

  #load<T>(codec: FieldCodec<T>, key: string, position: number, length: number): Promise<T> {
    const download = () => downloadDecoded(this.#store, codec, key, position, length);
    return this.#cache.get(key, heapBytes(length), download) as Promise<T>;
  }
}

/**
 * Error handler for downloads that no reader awaits, such as prefetches. Store errors can be ignored, because
 * a reader that needs the data repeats the download and gets the error itself.
 */
export function ignoreStoreError(cause: unknown): void {
  if (!(cause instanceof ObjectStoreError)) throw cause;
}
