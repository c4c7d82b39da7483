// Reads complete batches starting at an offset: synchronously from the tail cache, otherwise with one index
// lookup and one sequential read. Contract: never splits a batch and never returns one that ends at or above
// the limit. Fails with CORRUPT_MESSAGE if the offsets, length or CRC of a batch on disk are invalid. The CRC
// does not cover the base offset, so that is compared with the index and the adjacent batches. A read that
// fails in this way is repeated once. If it fails again, the log counts as damaged.

import {
  type BufferLease,
  DiskError,
  type DiskFile,
  type Failure,
  failure,
  isSparseView,
  type Offset,
  releaseBytes,
  unpoolBytes,
} from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchCrcIsValid,
  batchLastOffset,
  batchMagic,
  batchSizeBytes,
} from '@tidemark/record';
import { readFully } from '../disk/write-fully.ts';
import type { OffsetIndex } from '../indexes/offset-index.ts';
import { MAX_BATCH_BYTES } from '../log-config.ts';
import { logClosedFailure, type LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import type { Segment } from '../segment/segment.ts';

export interface ReadOptions {
  /** Maximum number of bytes to return, unless `atLeastOne` is set and the first batch is larger. */
  readonly maxBytes: number;
  /** Returns only batches whose last offset is below this one, e.g. the high watermark. */
  readonly upTo: Offset;
  /** Return the first batch even if it is larger than `maxBytes` (KIP-74). */
  readonly atLeastOne: boolean;
  /**
   * If set, the returned batches are valid only until this lease is released. Without a lease, they stay
   * valid, and their buffers are never returned to the pool.
   */
  readonly lease?: BufferLease | undefined;
}

export interface ReadBatches {
  readonly ok: true;
  /** Complete batches in order. The first one may begin below the requested offset. Read-only. */
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** The offset for the next read; the requested offset if nothing was returned. */
  readonly nextOffset: Offset;
}

export type ReadResult = ReadBatches | Failure;

/** Maximum number of extra bytes to read between the index entry and the requested batch. */
const MAX_LEAD_BYTES = 64 * 1024;
const VERIFY_BYTES = 1024 * 1024;

export class LogReader {
  readonly #context: LogContext;
  readonly #state: LogState;

  constructor(context: LogContext, state: LogState) {
    this.#context = context;
    this.#state = state;
  }

  read(offset: number, options: ReadOptions): ReadResult | Promise<ReadResult> {
    const error = this.#rejectionReason(offset);
    if (error !== undefined) return error;
    const { tail, writtenOffset } = this.#state;
    const limit = Math.min(options.upTo, writtenOffset);
    if (offset >= limit) return respond([], 0, offset);
    if (offset >= tail.startOffset) {
      const range = tail.read(offset, limit, options.maxBytes, options.atLeastOne);
      for (const part of range.parts) keep(part, options);
      return respond(range.parts, range.sizeBytes, range.nextOffset);
    }
    return this.#readDisk(offset, limit, options);
  }

  /** Reads all written batches from the disk, as a new follower would. Resolves with the first error. */
  async verify(): Promise<Failure | undefined> {
    const state = this.#state;
    const endOffset = state.writtenOffset;
    state.isDamageSuspected = false;
    for (let offset = state.logStartOffset; offset < endOffset;) {
      const read = await this.#readStored(offset, endOffset, VERIFY_BYTES);
      if (offset < state.logStartOffset) offset = state.logStartOffset;
      else if (!read.ok) return read;
      else offset = read.sizeBytes === 0 ? endOffset : read.nextOffset;
    }
    return undefined;
  }

  /** Forgets the damage if its batch was removed or can be read again. */
  async recheckDamage(): Promise<void> {
    const { damage, writtenOffset } = this.#state;
    if (damage === undefined) return;
    const read = await this.#readStored(damage.offset, writtenOffset, 0);
    if (read.ok || read.error === 'OFFSET_OUT_OF_RANGE') this.#state.damage = undefined;
  }

  /** Reads batches from the disk, even if they are in the tail cache. */
  async #readStored(offset: number, endOffset: number, maxBytes: number): Promise<ReadResult> {
    const limit = Math.min(endOffset, this.#state.writtenOffset) as Offset;
    return (
      this.#rejectionReason(offset) ??
      this.#readDisk(offset, limit, { maxBytes, upTo: limit, atLeastOne: true })
    );
  }

  #rejectionReason(offset: number): Failure | undefined {
    const { logStartOffset, writtenOffset, name, isReleased } = this.#state;
    if (isReleased) return logClosedFailure(name);
    if (this.#context.offline !== undefined) return this.#context.offline;
    if (offset >= logStartOffset && offset <= writtenOffset) return undefined;
    const message = `Offset ${offset} is not in ${name}, which starts at ${logStartOffset} and ends at ${writtenOffset}.`;
    return failure('OFFSET_OUT_OF_RANGE', message);
  }

  async #readDisk(
    offset: number,
    limit: number,
    options: ReadOptions,
    isRepeated = false,
  ): Promise<ReadResult> {
    const { segments, truncations, truncation } = this.#state;
    if (truncation !== undefined) {
      await truncation;
      return this.read(offset, options);
    }
    const index = segments.floorIndex(offset);
    const segment = segments.at(index);
    if (segment === undefined) return this.#corrupt(offset, 'no segment contains it');
    const endOffset = segments.endOffsetOf(index, this.#state.nextOffset);
    let result: ReadResult | 'passed';
    try {
      result = await this.#readSegment(segment, endOffset, offset, Math.min(limit, endOffset), options);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // The segment was deleted or cleaned, or the log was truncated, during the read.
      if (this.#state.truncations !== truncations) return this.read(offset, options);
      const rejection = this.#rejectionReason(offset);
      if (rejection !== undefined) return rejection;
      return failure('KAFKA_STORAGE_ERROR', `${segment.path} cannot be read: ${error.message}.`);
    }
    if (this.#state.truncations !== truncations) return this.read(offset, options);
    // Retention or DeleteRecords may have removed the records during the read.
    const error = this.#rejectionReason(offset);
    if (error !== undefined) return error;
    if (result !== 'passed') {
      if (result.ok) return result;
      if (!isRepeated) return this.#readDisk(offset, limit, options, true);
      this.#state.damage ??= { offset, message: result.message };
      return result;
    }
    // Compaction has removed the rest of this segment, so the next batch is in a later one.
    if (endOffset >= limit) return respond([], 0, offset);
    const later = await this.read(endOffset, options);
    return later.ok && later.sizeBytes === 0 ? respond([], 0, offset) : later;
  }

  async #readSegment(
    segment: Segment,
    endOffset: number,
    offset: number,
    limit: number,
    options: ReadOptions,
  ): Promise<ReadResult | 'passed'> {
    const { offsets } = await this.#context.indexes.load(segment, endOffset);
    const position = offsets.lookup(offset);
    const lead = Math.min(offsets.positionAfter(offset), segment.sizeBytes) - position;
    const maxBytes = Math.max(options.maxBytes, 0);
    const { buffers, files } = this.#context;
    const held = await files.hold(segment.path);
    // The index entry can point to a batch before the requested one. If the next entry is far away, that
    // batch may be large, so read only its header, which is enough to skip it.
    const want = lead > MAX_LEAD_BYTES ? 0 : this.#usefulBytes(segment, offsets, position, lead + maxBytes);
    let bytes = buffers.acquire(Math.max(want, BATCH_HEADER_BYTES));
    try {
      const walk = new BatchWalk(offset, limit, options, this.#context.verifyReads);
      walk.begin(segment.baseOffset, offsets.lastOffsetAtLookup(offset));
      let at = position;
      for (;;) {
        const filled = await readFully(held.file, bytes, at);
        const wanted = walk.over(bytes.subarray(0, filled));
        if (wanted === 0) break;
        // The requested batch begins in or after the data read so far. Read again from its first byte.
        const fileEnd = filled < bytes.length ? at + filled : Infinity;
        at += walk.at;
        if (at === segment.sizeBytes && walk.fault === '') return 'passed';
        if (at + wanted > Math.min(segment.sizeBytes, fileEnd)) {
          return this.#corrupt(offset, `${segment.path} ends within the batch at byte ${at}`);
        }
        releaseBytes(bytes);
        bytes = buffers.acquire(Math.max(wanted, this.#usefulBytes(segment, offsets, at, maxBytes)));
        walk.at = 0;
      }
      if (walk.fault !== '' && walk.sizeBytes === 0) {
        return this.#corrupt(offset, `the batch at byte ${at + walk.at} of ${segment.path}: ${walk.fault}`);
      }
      const { unconfirmed } = walk;
      if (
        unconfirmed &&
        (await this.#overlaps(segment, held.file, at + unconfirmed.end, unconfirmed.lastOffset))
      ) {
        return this.#corrupt(
          offset,
          `the batch before byte ${at + unconfirmed.end} of ${segment.path}: ${OVERLAPS}`,
        );
      }
      if (walk.sizeBytes === 0) return respond([], 0, walk.nextOffset);
      let { batches } = walk;
      if (isSparseView(batches)) {
        batches = buffers.copy(batches);
        releaseBytes(bytes);
        bytes = batches;
      }
      keep(batches, options);
      return respond([batches], walk.sizeBytes, walk.nextOffset);
    } finally {
      releaseBytes(bytes);
      await held.release();
    }
  }

  /**
   * Returns how many bytes to read at `position`, at most `maxBytes`. The read stops shortly after the last
   * index entry in that range. A batch that began later would have an entry of its own, so the remaining
   * bytes belong to a batch that does not fit.
   */
  #usefulBytes(segment: Segment, offsets: OffsetIndex, position: number, maxBytes: number): number {
    if (position + maxBytes >= segment.sizeBytes) return segment.sizeBytes - position;
    const lastIndexed = Math.max(position, offsets.floorPosition(position + maxBytes));
    return Math.min(
      maxBytes,
      lastIndexed - position + Math.max(this.#state.config.indexIntervalBytes, MAX_LEAD_BYTES),
    );
  }

  /** Whether the batch that ends at `position` claims offsets of the next batch or segment. */
  async #overlaps(segment: Segment, file: DiskFile, position: number, lastOffset: number): Promise<boolean> {
    const { segments, nextOffset } = this.#state;
    if (lastOffset >= segments.endOffsetOf(segments.floorIndex(segment.baseOffset), nextOffset)) return true;
    if (position >= segment.sizeBytes) return false;
    const header = new Uint8Array(BATCH_HEADER_BYTES);
    return (await readFully(file, header, position)) === header.length && beginsBy(header, 0, lastOffset);
  }

  #corrupt(offset: number, fault: string): Failure {
    const { name } = this.#state;
    return failure('CORRUPT_MESSAGE', `Offset ${offset} of ${name} cannot be read from the disk: ${fault}.`);
  }
}

function keep(batches: Uint8Array, { lease }: ReadOptions): void {
  if (lease === undefined) unpoolBytes(batches);
  else lease.retain(batches);
}

function respond(parts: readonly Uint8Array[], sizeBytes: number, nextOffset: number): ReadBatches {
  return { ok: true, parts, sizeBytes, nextOffset: nextOffset as Offset };
}

const OVERLAPS = 'its offsets overlap the later ones';

/**
 * Whether the bytes at `at` are the header of a batch that begins at or below `offset`. The magic is checked,
 * because the batch at that position may not be written yet.
 */
function beginsBy(bytes: Uint8Array, at: number, offset: number): boolean {
  return batchMagic(bytes, at) === 2 && batchBaseOffset(bytes, at) <= offset;
}

/** Selects the batches to return from bytes that begin with a batch at or before the requested one. */
class BatchWalk {
  readonly #limit: number;
  readonly #options: ReadOptions;
  readonly #checkCrc: boolean;
  #expected: number | undefined;
  #indexedLastOffset: number | undefined;
  /**
   * A batch whose offsets may be damaged, because it follows a gap or reaches the read limit. The caller must
   * check that it does not overlap the next batch. `end` is the position after the batch in the bytes.
   */
  unconfirmed: { readonly end: number; readonly lastOffset: number } | undefined;
  /** Current position in the bytes. */
  at = 0;
  nextOffset: number;
  sizeBytes = 0;
  batches: Uint8Array = new Uint8Array(0);
  fault = '';

  constructor(offset: number, limit: number, options: ReadOptions, checkCrc: boolean) {
    this.nextOffset = offset;
    this.#limit = limit;
    this.#options = options;
    this.#checkCrc = checkCrc;
  }

  /** The walk begins at the index entry with `indexedLastOffset`, or else at the start of the segment. */
  begin(baseOffset: number, indexedLastOffset: number | undefined): void {
    this.#indexedLastOffset = indexedLastOffset;
    if (indexedLastOffset === undefined) this.#expected = baseOffset;
  }

  /** Returns 0 when done, or the number of bytes needed from `at` on to find the first batch. */
  over(bytes: Uint8Array): number {
    let from = -1;
    while (this.nextOffset < this.#limit) {
      const left = bytes.length - this.at;
      if (left < BATCH_HEADER_BYTES) {
        if (from < 0) return BATCH_HEADER_BYTES;
        break;
      }
      const size = batchSizeBytes(bytes, this.at);
      const fault = this.#structureFault(bytes, size);
      if (fault !== '') {
        this.fault = fault;
        break;
      }
      const lastOffset = batchLastOffset(bytes, this.at);
      if (lastOffset < this.nextOffset) {
        this.#expected = lastOffset + 1;
        this.at += size;
        if (this.at > bytes.length) return BATCH_HEADER_BYTES;
        continue;
      }
      const isFirst = from < 0;
      // A gap before the batch can come from compaction, or from a damaged base offset, which the CRC does
      // not cover. An overlap with the next batch reveals damage.
      const followsGap = batchBaseOffset(bytes, this.at) > (this.#expected ?? Infinity);
      const hasSuccessor = size + BATCH_HEADER_BYTES <= left;
      if (followsGap && hasSuccessor && beginsBy(bytes, this.at + size, lastOffset)) {
        this.fault = OVERLAPS;
        break;
      }
      const unconfirmed = followsGap && !hasSuccessor ? { end: this.at + size, lastOffset } : undefined;
      if (lastOffset >= this.#limit) {
        // If even the first batch reaches the limit, let the caller verify its offsets. With a damaged last
        // offset, the batch would stay above the limit and the reader would wait forever.
        if (isFirst) this.unconfirmed = { end: this.at + size, lastOffset };
        break;
      }
      if (this.sizeBytes + size > this.#options.maxBytes && !(isFirst && this.#options.atLeastOne)) break;
      if (size > left) {
        if (isFirst) return size;
        break;
      }
      if (this.#checkCrc && !batchCrcIsValid(bytes, this.at)) {
        this.fault = 'its CRC does not match its bytes';
        break;
      }
      if (isFirst) from = this.at;
      this.unconfirmed = unconfirmed;
      this.#expected = lastOffset + 1;
      this.nextOffset = lastOffset + 1;
      this.sizeBytes += size;
      this.at += size;
    }
    if (from >= 0) this.batches = bytes.subarray(from, from + this.sizeBytes);
    return 0;
  }

  #structureFault(bytes: Uint8Array, size: number): string {
    if (size < BATCH_HEADER_BYTES || size > MAX_BATCH_BYTES) return `its length is ${size} bytes`;
    if (batchMagic(bytes, this.at) !== 2) return `its magic is ${batchMagic(bytes, this.at)}, not 2`;
    const base = batchBaseOffset(bytes, this.at);
    if (this.#expected !== undefined && base < this.#expected) {
      return `its base offset is ${base}, below ${this.#expected}`;
    }
    const lastOffset = batchLastOffset(bytes, this.at);
    if (lastOffset < base) return 'its last offset is below its base offset';
    if (this.#expected === undefined && lastOffset !== this.#indexedLastOffset) {
      return `its last offset is ${lastOffset}, but the index has ${this.#indexedLastOffset}`;
    }
    return '';
  }
}
