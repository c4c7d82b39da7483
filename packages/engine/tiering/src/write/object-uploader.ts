// Stores the objects of one leadership, named after the next version. Methods reject with ObjectStoreError or
// TidemarkError.

import { BufferLease, TidemarkError, type Offset } from '@tidemark/core';
import { folderOf, objectKey, type ObjectKind, type OffsetRange } from '../format/object-keys.ts';
import type { Leadership } from './leadership.ts';
import { SegmentBuilder, type UploadedSegment } from './segment-builder.ts';

export class ObjectUploader {
  readonly #leadership: Leadership;
  #sequence = 0;
  /** The latest version for which this leader has tried to store an object. */
  begunVersion = 0;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
  }

  /** Resolves with the key. */
  async put(kind: 'manifests' | 'pages', bytes: Uint8Array): Promise<string> {
    const key = this.#newKey(kind);
    await this.#leadership.context.store.put(key, [bytes]);
    return key;
  }

  /**
   * Uploads the first local batches between the offsets, which must be stable. Resolves with undefined if
   * there are none.
   */
  async putSegment(baseOffset: number, upTo: Offset): Promise<UploadedSegment | undefined> {
    const { buffers, clock, settings } = this.#leadership.context;
    const { estimatedBytes } = this.#leadership.partition.localLog.sizeFrom(baseOffset);
    const reservedBytes = Math.min(settings.objectBytes, estimatedBytes + settings.blockBytes);
    if (!(await buffers.acquire(reservedBytes))) return undefined;
    const lease = new BufferLease();
    try {
      const builder = await this.#read(baseOffset, upTo, reservedBytes, lease);
      if (builder.sizeBytes === 0) return undefined;
      return await this.putBuilt(builder, baseOffset, clock.wallMs());
    } finally {
      lease.release();
      buffers.release(reservedBytes);
    }
  }

  /** Records without a timestamp expire as if they were written at `writtenMs`. */
  async putBuilt(builder: SegmentBuilder, baseOffset: number, writtenMs: number): Promise<UploadedSegment> {
    const { quota, store } = this.#leadership.context;
    await quota.acquire(builder.sizeBytes);
    const key = this.#newKey('segments', { baseOffset, endOffset: builder.endOffset });
    const { parts, segment } = builder.finish(key, writtenMs);
    await store.put(key, parts);
    return segment;
  }

  async #read(
    baseOffset: number,
    upTo: Offset,
    limitBytes: number,
    lease: BufferLease,
  ): Promise<SegmentBuilder> {
    const { blockBytes } = this.#leadership.context.settings;
    const { localLog, log } = this.#leadership.partition;
    const builder = new SegmentBuilder(baseOffset);
    // Stop when no full block fits any more. A small last block would cost every reader a request.
    while (builder.endOffset < upTo && builder.sizeBytes + blockBytes <= limitBytes) {
      const offset = Math.max(builder.endOffset, localLog.logStartOffset) as Offset;
      // A segment may skip only deleted records. Its readers would not notice a gap.
      if (offset > Math.max(builder.endOffset, log.logStartOffset)) break;
      const read = await localLog.readCommitted(offset, {
        upTo,
        maxBytes: blockBytes,
        atLeastOne: true,
        lease,
      });
      // DeleteRecords has moved the log start past `offset` during the read. Read again from the new start.
      if (offset < localLog.logStartOffset) continue;
      if (!read.ok) throw TidemarkError.from(read);
      if (read.sizeBytes === 0) break;
      builder.add(read);
    }
    return builder;
  }

  #newKey(kind: ObjectKind, offsets?: OffsetRange): string {
    this.#leadership.assertLeading();
    const { context, partition, prefix, leaderEpoch, state } = this.#leadership;
    this.begunVersion = state.version + 1;
    const name = { version: this.begunVersion, leaderEpoch, sequence: this.#sequence++, offsets };
    return objectKey(folderOf(prefix, partition.index, kind), name, context.prng);
  }
}
