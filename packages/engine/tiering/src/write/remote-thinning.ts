// Thins the remote log during one leadership. A record that is still needed, such as an unfinished job, keeps
// retention from deleting the expired objects after it. Thinning replaces these objects with small ones that
// contain only the needed records.
//
// Contract: a pass begins at the start of the log and takes effect with one commit, so a control record is
// never removed before the records that it ends. A transaction marker stays as long as any batch of its
// transaction.

import { NO_LIMIT } from '@tidemark/config';
import { ObjectStoreError, OffsetSet, TidemarkError, type Offset } from '@tidemark/core';
import { countWorthThinning, presentAfter } from '@tidemark/log';
import { batchEndTxnMarker, compactBatch, readBatchHeader, type BatchHeader } from '@tidemark/record';
import { fetchedBatches } from '@tidemark/replica';
import { totalBytes } from '../format/extents.ts';
import type { Extent } from '../format/object-formats.ts';
import type { RemoteCatalog } from '../read/remote-catalog.ts';
import type { Leadership } from './leadership.ts';
import type { ManifestDraft } from './manifest-draft.ts';
import type { ObjectUploader } from './object-uploader.ts';
import { uploadThinned, type KeptBatch } from './thinned-segments.ts';

type Pages = Pick<RemoteCatalog, 'page'>;
/** `remainingBytes` is the size of the extent and all later ones. */
type IsExpired = (extent: Extent, remainingBytes: number) => boolean;

export class RemoteThinning {
  readonly #leadership: Leadership;
  readonly #uploader: ObjectUploader;
  /**
   * `#present` holds the offsets that the committed thinning passes have kept, and `#drafted` the offsets
   * that remain if the current draft is committed.
   */
  #present = OffsetSet.ALL;
  #drafted = OffsetSet.ALL;

  constructor(leadership: Leadership, uploader: ObjectUploader) {
    this.#leadership = leadership;
    this.#uploader = uploader;
  }

  /** Whether a resend has made a record needed since `thin` removed it from the draft. */
  get isDraftOutdated(): boolean {
    if (this.#drafted === this.#present) return false;
    return (
      this.#needed().intersection(this.#present).intersection(this.#drafted.complement()).first < Infinity
    );
  }

  committed(): void {
    this.#present = this.#drafted;
  }

  /**
   * Call this for each draft, after `trim` has updated the floors. Resolves with false if the new segments
   * could not be written, because a damaged old object must not stop uploads. Rejects with ObjectStoreError
   * or TidemarkError.
   */
  async thin(draft: ManifestDraft, pages: Pages, isExpired: IsExpired): Promise<boolean> {
    const { context, partition } = this.#leadership;
    this.#drafted = this.#present;
    const [first] = draft.extents;
    if (first === undefined || !isExpired(first, totalBytes(draft.extents))) return true;
    const sets = { needed: this.#needed(), present: this.#present };
    const { needed } = sets;
    if (needed.first === needed.completeFrom) return true;
    let thinned: readonly Extent[];
    try {
      const expired = await expiredExtents(draft.extents, pages, isExpired);
      const replaced = expired.slice(0, countWorthThinning(expired, sets));
      if (replaced.length === 0) return true;
      const kept = this.#keptBatches(needed, first.baseOffset, replaced.at(-1)!.endOffset);
      thinned = await uploadThinned(this.#leadership, this.#uploader, replaced, kept);
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError || cause instanceof TidemarkError)) throw cause;
      this.#leadership.assertLeading();
      context.onError(cause, `retention of ${partition.log.name} in the object store`);
      return false;
    }
    await draft.substitute(thinned, pages);
    const { endOffset } = thinned.at(-1)!;
    // Direct readers of the thinned range to the store. Otherwise a reader could find a closed dead letter on
    // the disk, and then miss its resolution, which was removed from the store.
    draft.localGapsEnd = Math.max(draft.localGapsEnd, Math.min(endOffset, needed.completeFrom));
    this.#drafted = presentAfter(sets, endOffset);
    return true;
  }

  #needed(): OffsetSet {
    const { context, partition } = this.#leadership;
    return context.floors.needed(partition, 'remoteRetention');
  }

  /**
   * Yields the batches to keep. Only the needed records are read, usually from the disk. After a
   * transactional record, reading continues without skipping until the marker of its transaction, which is
   * kept too.
   */
  async *#keptBatches(needed: OffsetSet, baseOffset: number, endOffset: number): AsyncGenerator<KeptBatch> {
    const {
      context,
      partition: { log },
    } = this.#leadership;
    const awaitingMarker = new Set<number>();
    const nextNeeded = (offset: number): number => (awaitingMarker.size > 0 ? offset : needed.next(offset));
    const options = {
      upTo: endOffset as Offset,
      maxBytes: context.settings.blockBytes,
      atLeastOne: true,
      nextNeeded,
    };
    for (let offset = nextNeeded(Math.max(baseOffset, log.logStartOffset)); offset < endOffset;) {
      const read = await log.readCommitted(offset as Offset, options);
      if (!read.ok) throw TidemarkError.from(read);
      if (read.sizeBytes === 0) return;
      for (const stored of fetchedBatches(read)) {
        const header = readBatchHeader(stored);
        const isMarker = batchEndTxnMarker(stored) !== undefined;
        const batch =
          isMarker && awaitingMarker.delete(header.producerId)
            ? stored
            : this.#neededRecords(stored, header, needed);
        if (batch === undefined) continue;
        if (header.isTransactional && !isMarker) awaitingMarker.add(header.producerId);
        yield { batch, aborted: read.aborted };
      }
      offset = nextNeeded(read.nextOffset);
    }
  }

  #neededRecords(
    batch: Uint8Array,
    { baseOffset, lastOffset, isControl }: BatchHeader,
    needed: OffsetSet,
  ): Uint8Array | undefined {
    const count = needed.count(baseOffset, lastOffset + 1);
    if (count === 0) return undefined;
    if (isControl || count > lastOffset - baseOffset) return batch;
    const { codecs } = this.#leadership.context;
    const compacted = compactBatch(batch, {
      codecs,
      deleteHorizonMs: NO_LIMIT,
      isKept: ({ offset }) => needed.has(offset),
    });
    if (!compacted.ok) throw TidemarkError.from(compacted);
    if (compacted.kept === 'some') return compacted.bytes;
    return compacted.kept === 'all' ? batch : undefined;
  }
}

/** The expired extents at the start. It opens only the pages that have not expired as a whole. */
async function expiredExtents(
  extents: readonly Extent[],
  pages: Pages,
  isExpired: IsExpired,
): Promise<readonly Extent[]> {
  const [expired, left] = [[] as Extent[], [...extents]];
  for (let next = left[0]; next !== undefined; next = left[0]) {
    if (isExpired(next, totalBytes(left))) expired.push(left.shift()!);
    else if (next.level > 0) left.splice(0, 1, ...(await pages.page(next)));
    else break;
  }
  return expired;
}
