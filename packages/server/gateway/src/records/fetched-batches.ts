// The result of one read of a partition, from which a stream takes one batch after the other.

import type { BufferLease } from '@tidemark/core';
import {
  AbortedFilter,
  batchEnd,
  batchIsControl,
  batchLastOffset,
  batchLeaderEpoch,
  batchRecordCount,
  RecordCursor,
  type Codecs,
} from '@tidemark/record';
import type { Fetched } from './leader-fetch.ts';

export class FetchedBatches {
  /** Keeps the buffers of the batches from being reused. */
  readonly lease: BufferLease | undefined;
  readonly lastStableOffset: number;
  readonly cursor: RecordCursor;
  /** The most memory that the batches have taken so far, or that was reserved for them. */
  peakBytes: number;
  /** The size of the current batch after decompression, or 0 if it is not compressed. */
  inflatedBytes = 0;
  /** The offset after the current batch, and its leader epoch. */
  endOffset = -1;
  leaderEpoch = -1;
  readonly #parts: readonly Uint8Array[];
  readonly #sizeBytes: number;
  readonly #aborted: AbortedFilter | undefined;
  #partIndex = 0;
  #at = 0;

  constructor(fetched: Fetched, lease: BufferLease | undefined, reservedBytes: number, codecs: Codecs) {
    this.lease = lease;
    this.lastStableOffset = fetched.lastStableOffset;
    // The log has verified its batches.
    this.cursor = new RecordCursor({ codecs, checkCrcs: fetched.remote !== undefined });
    this.#parts = fetched.parts;
    this.#sizeBytes = fetched.sizeBytes;
    this.#aborted = fetched.aborted.length === 0 ? undefined : new AbortedFilter(fetched.aborted);
    this.peakBytes = Math.max(this.#sizeBytes, reservedBytes);
  }

  get isUsedUp(): boolean {
    return this.#partIndex === this.#parts.length;
  }

  /**
   * Moves to the next batch, which must exist. Returns true if `cursor` is on its first record from `offset`
   * on. Otherwise it has no such record for applications, or `cursor.failure` is set.
   */
  openNext(offset: number): boolean {
    const [part, at] = [this.#parts[this.#partIndex]!, this.#at];
    const sizeBytes = batchEnd(part, at) - at;
    this.#at += sizeBytes;
    if (this.#at >= part.length) {
      this.#partIndex += 1;
      this.#at = 0;
    }
    this.endOffset = batchLastOffset(part, at) + 1;
    this.leaderEpoch = batchLeaderEpoch(part, at);
    this.inflatedBytes = 0;
    const isAborted = this.#aborted?.isAborted(part, at) === true;
    if (isAborted || batchIsControl(part, at) || batchRecordCount(part, at) === 0) return false;
    // A plain Uint8Array is several times faster than Buffer.subarray.
    this.cursor.load(new Uint8Array(part.buffer, part.byteOffset + at, sizeBytes), offset);
    if (!this.cursor.next()) return false;
    if (this.cursor.recordsBytes !== sizeBytes) this.inflatedBytes = this.cursor.recordsBytes;
    this.peakBytes = Math.max(this.peakBytes, this.#sizeBytes + this.inflatedBytes);
    return true;
  }
}
