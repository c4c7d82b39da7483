// The search index of a closed segment. The segment is divided into blocks of consecutive batches, each with
// a Bloom filter of the terms of all its records: keys, and headers with their values. Contract: it never
// rules out a record of the segment whose identity it has.
//
// Format, in big-endian order: magic, version, identity of the segment, number of blocks; for each block its
// end offset, its size in the log and the size of its filter (0: it may contain anything); the filters;
// CRC32C of everything before.

import { readInt32, readInt64, readUint32, writeInt32, writeInt64, type Offset } from '@tidemark/core';
import { BATCH_HEADER_BYTES, crc32c } from '@tidemark/record';
import { isFilterSize, bloomMayContain } from './bloom-filter.ts';
import type { TermHash } from './term-hash.ts';

const MAGIC = 0x54445349;
const VERSION = 1;
const HEADER_BYTES = 4 + 4 + 8 + 8 + 4 + 4 + BATCH_HEADER_BYTES + 4;
const BLOCK_BYTES = 8 + 4 + 4;
const CRC_BYTES = 4;

/**
 * Upper limit for all filters of one index. It bounds the memory, and the time for which computing the CRC
 * blocks the event loop (about 15 ms).
 */
const MAX_FILTER_BYTES = 16 * 1024 * 1024;
const MIN_FILTER_BYTES = 64 * 1024;
const MAX_SHARE = 1 / 12;
/**
 * Maximum number of blocks in an index. A segment of 2 GiB needs at most half as many. The other half allows
 * smaller blocks for records with very many terms.
 */
export const MAX_BLOCKS = 32 * 1024;
export const MAX_INDEX_BYTES = HEADER_BYTES + MAX_BLOCKS * BLOCK_BYTES + MAX_FILTER_BYTES + CRC_BYTES;

/**
 * Returns the maximum total size of a segment's filters. They usually need about 1% of the segment's size,
 * and more for small or compressed records. Filters that are limited by this size have more false positives.
 */
export function maxFilterBytes(segmentBytes: number): number {
  return Math.min(MAX_FILTER_BYTES, Math.max(MIN_FILTER_BYTES, segmentBytes * MAX_SHARE));
}

/** Distinguishes a segment from others with the same base offset. */
export interface SegmentIdentity {
  readonly baseOffset: number;
  /** The base offset of the next segment. */
  readonly endOffset: number;
  readonly sizeBytes: number;
  /**
   * Position and header of the last batch. The header contains its leader epoch and CRC. Logs with the same
   * batch at the same offset are the same up to there.
   */
  readonly lastPosition: number;
  readonly lastHeader: Uint8Array;
}

export interface IndexedBlock {
  /** The offset after the block, which is the end of the segment for the last one. */
  readonly endOffset: number;
  /** The size of the block in the log. */
  readonly sizeBytes: number;
  /** The Bloom filter of the block's terms. If undefined, searches must always read the block. */
  readonly filter: Uint8Array | undefined;
}

export interface CandidateRange {
  /** The offset at which the search starts. It must be within the segment. */
  readonly from: Offset;
  readonly upTo: Offset;
  /** Maximum size of the batches to read next, unless the first block is larger. */
  readonly maxBytes: number;
}

/** The next part of a segment that may have matching records. */
export interface SearchCandidates {
  /**
   * The offset at which to continue reading. No record between the requested offset and this one matches. It
   * is at most `upTo`, and at most the end of the segment.
   */
  readonly offset: Offset;
  /** Size of the consecutive blocks from `offset` on that may match. 0 if there are none. */
  readonly sizeBytes: number;
  /** Approximate size of the batches before `offset`. */
  readonly skippedBytes: number;
}

export class SearchIndex {
  readonly identity: SegmentIdentity;
  readonly bytes: Uint8Array;
  readonly #endOffsets: Float64Array;
  readonly #sizes: Uint32Array;
  /** Position of each filter in `bytes`, and the end of the last one. */
  readonly #filters: Uint32Array;

  private constructor(bytes: Uint8Array, identity: SegmentIdentity, count: number) {
    this.bytes = bytes;
    this.identity = identity;
    this.#endOffsets = new Float64Array(count);
    this.#sizes = new Uint32Array(count);
    this.#filters = new Uint32Array(count + 1);
    let filterAt = HEADER_BYTES + count * BLOCK_BYTES;
    for (let block = 0; block < count; block++) {
      const at = HEADER_BYTES + block * BLOCK_BYTES;
      this.#endOffsets[block] = readInt64(bytes, at);
      this.#sizes[block] = readUint32(bytes, at + 8);
      this.#filters[block] = filterAt;
      filterAt += readUint32(bytes, at + 12);
    }
    this.#filters[count] = filterAt;
  }

  static of(identity: SegmentIdentity, blocks: readonly IndexedBlock[]): SearchIndex {
    const filterBytes = blocks.reduce((sum, { filter }) => sum + (filter?.length ?? 0), 0);
    const bytes = new Uint8Array(HEADER_BYTES + blocks.length * BLOCK_BYTES + filterBytes + CRC_BYTES);
    writeInt32(bytes, 0, MAGIC);
    writeInt32(bytes, 4, VERSION);
    writeInt64(bytes, 8, identity.baseOffset);
    writeInt64(bytes, 16, identity.endOffset);
    writeInt32(bytes, 24, identity.sizeBytes);
    writeInt32(bytes, 28, identity.lastPosition);
    bytes.set(identity.lastHeader, 32);
    writeInt32(bytes, HEADER_BYTES - 4, blocks.length);
    let filterAt = HEADER_BYTES + blocks.length * BLOCK_BYTES;
    for (const [index, { endOffset, sizeBytes, filter }] of blocks.entries()) {
      const at = HEADER_BYTES + index * BLOCK_BYTES;
      writeInt64(bytes, at, endOffset);
      writeInt32(bytes, at + 8, sizeBytes);
      writeInt32(bytes, at + 12, filter?.length ?? 0);
      if (filter !== undefined) bytes.set(filter, filterAt);
      filterAt += filter?.length ?? 0;
    }
    writeInt32(bytes, bytes.length - CRC_BYTES, crc32c(bytes, 0, bytes.length - CRC_BYTES));
    return new SearchIndex(bytes, identity, blocks.length);
  }

  /**
   * Parses an index file. Returns undefined if it is damaged or has another version. The index keeps a
   * reference to `bytes`.
   */
  static parse(bytes: Uint8Array): SearchIndex | undefined {
    const crcAt = bytes.length - CRC_BYTES;
    if (crcAt < HEADER_BYTES || readInt32(bytes, 0) !== MAGIC || readInt32(bytes, 4) !== VERSION) {
      return undefined;
    }
    const count = readUint32(bytes, HEADER_BYTES - 4);
    if (count > MAX_BLOCKS || HEADER_BYTES + count * BLOCK_BYTES > crcAt) return undefined;
    if (readUint32(bytes, crcAt) !== crc32c(bytes, 0, crcAt)) return undefined;
    const identity = {
      baseOffset: readInt64(bytes, 8),
      endOffset: readInt64(bytes, 16),
      sizeBytes: readUint32(bytes, 24),
      lastPosition: readUint32(bytes, 28),
      lastHeader: bytes.subarray(32, 32 + BATCH_HEADER_BYTES),
    };
    const index = new SearchIndex(bytes, identity, count);
    return index.#isValid(crcAt) ? index : undefined;
  }

  #isValid(endAt: number): boolean {
    let before = this.identity.baseOffset;
    for (let block = 0; block < this.#endOffsets.length; block++) {
      const endOffset = this.#endOffsets[block]!;
      const filterBytes = this.#filters[block + 1]! - this.#filters[block]!;
      if (endOffset <= before || (filterBytes !== 0 && !isFilterSize(filterBytes))) return false;
      before = endOffset;
    }
    return before === this.identity.endOffset && this.#filters.at(-1) === endAt;
  }

  /** The size of the index in memory. */
  get sizeBytes(): number {
    return this.bytes.length + this.#endOffsets.length * 16;
  }

  /** The first blocks that may contain a record with all `terms`. */
  candidates({ from, upTo, maxBytes }: CandidateRange, terms: readonly TermHash[]): SearchCandidates {
    const count = this.#endOffsets.length;
    let block = this.#blockAt(from);
    let offset: number = from;
    let skippedBytes = 0;
    for (; block < count && offset < upTo && !this.#mayMatch(block, terms); block++) {
      const startOffset = this.#startOf(block);
      const endOffset = this.#endOffsets[block]!;
      const next = Math.min(endOffset, upTo);
      skippedBytes += (this.#sizes[block]! * (next - offset)) / (endOffset - startOffset);
      offset = next;
    }
    let sizeBytes = 0;
    for (; block < count && offset < upTo && this.#mayMatch(block, terms); block++) {
      if (sizeBytes > 0 && sizeBytes + this.#sizes[block]! > maxBytes) break;
      sizeBytes += this.#sizes[block]!;
    }
    return { offset: offset as Offset, sizeBytes, skippedBytes: Math.round(skippedBytes) };
  }

  #startOf(block: number): number {
    return block === 0 ? this.identity.baseOffset : this.#endOffsets[block - 1]!;
  }

  #blockAt(offset: number): number {
    let low = 0;
    let high = this.#endOffsets.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#endOffsets[middle]! <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #mayMatch(block: number, terms: readonly TermHash[]): boolean {
    const at = this.#filters[block]!;
    const length = this.#filters[block + 1]! - at;
    return length === 0 || terms.every((term) => bloomMayContain(this.bytes, at, length, term));
  }
}
