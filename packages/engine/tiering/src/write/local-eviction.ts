// Applies the local retention limits of a tiered partition on its leader. Followers then delete the same
// records.
//
// Contract: just before records are removed from the disk, the leader verifies that the store has their
// objects and the marker of a commit that lists them.

import type { RemoteLogState } from '@tidemark/controller';
import type { Offset } from '@tidemark/core';
import { applyLocalRetention } from '@tidemark/replica';
import { storedBytes } from '../format/extents.ts';
import type { Extent } from '../format/object-formats.ts';
import { isStored } from '../read/stored-manifests.ts';
import type { Leadership } from './leadership.ts';
import type { MissingObject } from './missing-objects.ts';
import type { RemoteLogWriter } from './remote-log-writer.ts';

type Writer = Pick<RemoteLogWriter, 'allowLocalGapsBelow' | 'missing' | 'ownership'>;

export class LocalEviction {
  readonly #leadership: Leadership;
  readonly #writer: Writer;
  /**
   * The remote log version that the last complete run saw, and the monotonic time at which that run ended.
   */
  #last = { version: -1, atMs: -Infinity };

  constructor(leadership: Leadership, writer: Writer) {
    this.#leadership = leadership;
    this.#writer = writer;
  }

  isDue(nowMs: number): boolean {
    const { context, partition, state } = this.#leadership;
    if (!this.#writer.ownership.isClaimed || !this.#writer.ownership.isConfirmed) return false;
    const hasUploaded = partition.localLog.logStartOffset < state.endOffset;
    return (
      state.version !== this.#last.version ||
      (hasUploaded && nowMs - this.#last.atMs >= context.settings.retentionCheckMs)
    );
  }

  /** Rejects with ObjectStoreError or TidemarkError. */
  async run(): Promise<void> {
    const { context, partition } = this.#leadership;
    const { clock, floors } = context;
    // Without an end offset, this call rolls an old segment and updates the retention floors, but removes
    // only records that already count as deleted.
    await applyLocalRetention(partition, floors, clock.wallMs());
    const { state } = this.#leadership;
    const limit = Math.min(state.endOffset, floors.removableEnd(partition, 'retention')) as Offset;
    const { endOffset } = await partition.localLog.expiredSegments(clock.wallMs(), limit);
    if (endOffset > partition.log.localLogStartOffset) {
      const storedEnd = await this.#storedEnd(state, partition.log.localLogStartOffset, endOffset);
      if (storedEnd > partition.localLog.logStartOffset) {
        await this.#writer.ownership.check();
        this.#leadership.assertCurrent();
        await applyLocalRetention(partition, floors, clock.wallMs(), storedEnd);
      }
    }
    if (limit < state.endOffset) await this.#allowThinning(state);
    this.#last = { version: state.version, atMs: clock.monotonicMs() };
  }

  /**
   * Prepares local thinning, which removes the unneeded records that follow a record that must stay on the
   * disk. Replicas may do that only after readers were told to use the store for these offsets. So this
   * method verifies the objects, and asks the writer to raise `localGapsEnd`.
   */
  async #allowThinning(state: RemoteLogState): Promise<void> {
    const { context, partition } = this.#leadership;
    const needed = context.floors.needed(partition, 'retention');
    const from = partition.log.localCompleteFrom;
    const plannedEnd = await partition.localLog.thinning.plannedEnd({
      needed,
      present: needed.withAllFrom(from),
      nowMs: context.clock.wallMs(),
      highWatermark: state.endOffset as Offset,
    });
    const endOffset = Math.min(plannedEnd, needed.completeFrom);
    const storedEnd = endOffset > from ? await this.#storedEnd(state, from, endOffset) : 0;
    if (storedEnd <= from) return;
    await this.#writer.ownership.check();
    this.#writer.allowLocalGapsBelow(storedEnd);
  }

  /**
   * Checks that the objects for the offsets between `from` and `upTo` exist in the store. Returns `upTo`, or
   * the base offset of the first missing object.
   */
  async #storedEnd(state: RemoteLogState, from: number, upTo: number): Promise<number> {
    const { context, prefix } = this.#leadership;
    const { catalog, store } = context;
    const manifest = state.manifest!;
    const endAt = (missing: MissingObject): number => {
      // Report the object as missing only if the manifest is still current. A later commit may have dropped
      // it on purpose.
      if (this.#leadership.state.manifest?.key === manifest.key) this.#writer.missing.add(missing);
      return missing.baseOffset;
    };
    // Evict nothing while the manifest is borrowed from the source of a restore, which can delete it at any
    // time. The first upload round replaces it with a manifest of this topic.
    if (!manifest.key.startsWith(prefix)) return 0;
    if (!(await isStored(store, manifest)))
      return endAt({ key: manifest.key, baseOffset: state.startOffset, endOffset: state.endOffset });
    const isLeaving = ({ baseOffset, endOffset }: Extent): boolean => endOffset > from && baseOffset < upTo;
    for await (const extent of catalog.walk((await catalog.manifest(manifest)).extents, isLeaving))
      if (!(await isStored(store, { key: extent.key, sizeBytes: storedBytes(extent) }))) return endAt(extent);
    return upTo;
  }
}
