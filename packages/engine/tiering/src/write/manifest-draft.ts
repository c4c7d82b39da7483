// The next manifest of a remote log: the committed one with new segments, and without deleted ones. Methods
// reject with ObjectStoreError.

import type { RemoteLogState } from '@tidemark/controller';
import { invariant } from '@tidemark/core';
import { LeaderEpochCache } from '@tidemark/log';
import { findPageRun, joinRanges, totalBytes } from '../format/extents.ts';
import { encodeObject, pageCodec, type Extent, type Manifest } from '../format/object-formats.ts';
import type { RemoteCatalog } from '../read/remote-catalog.ts';
import type { UploadedSegment } from './segment-builder.ts';

/**
 * Maximum number of leader epochs in a manifest, which bounds the metadata of a partition. The end of an
 * older epoch is reported as the start of the oldest known epoch.
 */
const MAX_EPOCHS = 256;

export class ManifestDraft {
  readonly #extents: Extent[];
  readonly #epochs: LeaderEpochCache;
  #startOffset: number;
  /** The objects that the manifest no longer lists. */
  readonly droppedKeys: string[] = [];
  /**
   * Whether the draft has dropped a page without reading it. `droppedKeys` then lacks the objects of that
   * page.
   */
  hasDroppedPages = false;
  /** See `RemoteLogState`. */
  localGapsEnd: number;
  #thinningCount: number;
  /** The end of the extents that this draft has thinned. */
  thinnedEnd = 0;

  constructor(state: RemoteLogState, committed: readonly Extent[], uploaded: readonly UploadedSegment[]) {
    let { endOffset } = state;
    for (const { extent } of uploaded) {
      // A gap is allowed only if DeleteRecords has moved the start offset past the previous segment.
      invariant(
        extent.baseOffset === endOffset || endOffset <= state.startOffset,
        'a new segment begins where the previous one ends',
        { key: extent.key, endOffset },
      );
      ({ endOffset } = extent);
    }
    this.localGapsEnd = state.localGapsEnd;
    this.#thinningCount = state.thinningCount;
    this.#extents = [...committed, ...uploaded.map(({ extent }) => extent)];
    this.#epochs = new LeaderEpochCache([...state.epochs, ...uploaded.flatMap(({ epochs }) => epochs)]);
    // If no committed extent is left, the log starts at its previous end. This can happen to a restored topic
    // whose source has deleted all the objects that the topic borrowed.
    this.#startOffset = committed.length === 0 ? state.endOffset : state.startOffset;
  }

  get extents(): readonly Extent[] {
    return this.#extents;
  }

  /**
   * Replaces the extents in the offset range of `thinned` with these segments. If the range ends inside a
   * page, that page is unpacked first.
   */
  async substitute(thinned: readonly Extent[], catalog: Pick<RemoteCatalog, 'page'>): Promise<void> {
    const extents = this.#extents;
    const { baseOffset, endOffset } = joinRanges(thinned);
    const at = extents.findIndex((extent) => extent.baseOffset === baseOffset);
    invariant(at >= 0, 'thinned segments begin where an extent does', { baseOffset });
    for (let old = extents[at]; old !== undefined && old.baseOffset < endOffset; old = extents[at]) {
      const isCovered = old.endOffset <= endOffset;
      extents.splice(at, 1, ...(isCovered ? [] : await catalog.page(old)));
      this.hasDroppedPages ||= isCovered && old.level > 0;
      this.droppedKeys.push(old.key);
    }
    extents.splice(at, 0, ...thinned);
    this.#thinningCount += 1;
    this.thinnedEnd = Math.max(this.thinnedEnd, endOffset);
  }

  /**
   * Replaces a listed object with the extents that `upload` stores for its offsets. Does nothing if the
   * object is no longer listed.
   */
  async replace(
    { key, baseOffset }: Pick<Extent, 'baseOffset' | 'key'>,
    catalog: Pick<RemoteCatalog, 'page'>,
    upload: () => Promise<readonly Extent[]>,
  ): Promise<void> {
    const extents = this.#extents;
    for (;;) {
      const at = extents.findIndex(({ endOffset }) => endOffset > baseOffset);
      const found = extents[at];
      if (found === undefined || (found.key !== key && found.level === 0)) return;
      extents.splice(at, 1, ...(found.key === key ? await upload() : await catalog.page(found)));
      this.droppedKeys.push(found.key);
      if (found.key !== key) continue;
      this.hasDroppedPages ||= found.level > 0;
      return;
    }
  }

  /**
   * Extends the draft backwards to `offset`, if it starts later. `upload` must store the missing records and
   * return their extents.
   */
  async extendTo(offset: number, upload: (endOffset: number) => Promise<readonly Extent[]>): Promise<void> {
    const first = this.#extents[0]?.baseOffset ?? this.#startOffset;
    if (offset >= first) return;
    this.#extents.unshift(...(await upload(first)));
    this.#startOffset = offset;
  }

  /**
   * Drops deleted and expired extents from the start. `remainingBytes` is the size of the extent and all
   * later ones.
   */
  async trim(
    catalog: Pick<RemoteCatalog, 'page'>,
    isExpired: (extent: Extent, remainingBytes: number) => Promise<boolean>,
  ): Promise<void> {
    const extents = this.#extents;
    for (let first = extents[0]; first !== undefined; first = extents[0]) {
      if (first.endOffset <= this.#startOffset || (await isExpired(first, totalBytes(extents)))) {
        extents.shift();
        this.#startOffset = Math.max(this.#startOffset, first.endOffset);
        this.hasDroppedPages ||= first.level > 0;
      } else if (first.level > 0) extents.splice(0, 1, ...(await catalog.page(first)));
      else return;
      this.droppedKeys.push(first.key);
    }
  }

  /** Moves extents to new pages. `putPage` resolves with the key. */
  async paginate(extentsPerPage: number, putPage: (bytes: Uint8Array) => Promise<string>): Promise<void> {
    const extents = this.#extents;
    for (let at = findPageRun(extents, extentsPerPage); at >= 0; at = findPageRun(extents, extentsPerPage)) {
      const listed = extents.slice(at, at + extentsPerPage);
      const bytes = encodeObject(pageCodec, listed);
      extents.splice(at, extentsPerPage, {
        ...joinRanges(listed),
        key: await putPage(bytes),
        level: listed[0]!.level + 1,
        indexBytes: bytes.length,
        newestMs: Math.max(...listed.map(({ newestMs }) => newestMs)),
      });
    }
  }

  /**
   * A manifest without extents starts at `logStartOffset` or later, so that a restored topic continues its
   * offsets.
   */
  finish(
    logStartOffset: number,
  ): Pick<Manifest, 'endOffset' | 'epochs' | 'extents' | 'localGapsEnd' | 'startOffset' | 'thinningCount'> {
    const extents = this.#extents;
    const startOffset = Math.max(this.#startOffset, extents[0]?.baseOffset ?? logStartOffset);
    const gaps = { localGapsEnd: this.localGapsEnd, thinningCount: this.#thinningCount };
    if (extents.length === 0) return { ...gaps, startOffset, endOffset: startOffset, epochs: [], extents };
    this.#epochs.truncateFromStart(startOffset);
    return {
      ...gaps,
      startOffset,
      endOffset: extents.at(-1)!.endOffset,
      epochs: this.#epochs.entries.slice(-MAX_EPOCHS),
      extents,
    };
  }
}
