// Builds the search index of a closed segment from its log file. Contract: batches whose records cannot be
// read, for example because they are too large, are in blocks without a filter, so that searches read them
// and report the error.

import type { DiskFile } from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  batchIsControl,
  batchLastOffset,
  RecordCursor,
  type Codecs,
  type HeaderVisitor,
} from '@tidemark/record';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { BloomFilterBuilder } from './bloom-filter.ts';
import { MAX_BLOCKS, maxFilterBytes, SearchIndex, type IndexedBlock } from './search-index.ts';
import { TermHasher } from './term-hash.ts';

export interface IndexingOptions {
  readonly codecs: Codecs;
  /** Limits the share of the event loop's time. */
  readonly pace: {
    /** Called when the work begins or continues after a read. */
    begin(): void;
    /** Called every few thousand records. Resolves when the work may continue. */
    keep(): Promise<void>;
  };
}

/**
 * Target size of the batches that share one Bloom filter. With smaller blocks, a search reads less of the log
 * to find a record. With larger blocks, it has fewer filters to check.
 */
const BLOCK_BYTES = 256 * 1024;
const RECORDS_PER_STEP = 2_000;

/** Returns undefined if `isWanted` has become false, or if a batch has an invalid length, offset or CRC. */
export async function buildSearchIndex(
  file: DiskFile,
  segment: Segment,
  endOffset: number,
  options: IndexingOptions,
  isWanted: () => boolean,
): Promise<SearchIndex | undefined> {
  const { baseOffset, sizeBytes } = segment;
  const { pace } = options;
  const scanner = new BatchScanner(file, sizeBytes, { checkCrc: true });
  const blocks = new BlockBuilder(sizeBytes, options);
  let lastPosition = 0;
  let lastHeader = new Uint8Array(BATCH_HEADER_BYTES);
  let step = scanner.next();
  for (; step === 'fill' || step === 'batch'; step = scanner.next()) {
    if (step === 'fill') {
      await scanner.fill();
      if (!isWanted()) return undefined;
      pace.begin();
      continue;
    }
    const batch = scanner.bytes.subarray(scanner.at, scanner.at + scanner.sizeBytes);
    lastPosition = scanner.position;
    lastHeader = batch.slice(0, BATCH_HEADER_BYTES);
    blocks.begin(batch);
    while (blocks.addRecords(RECORDS_PER_STEP)) await pace.keep();
    await pace.keep();
  }
  if (step === 'corrupt') return undefined;
  const identity = { baseOffset, endOffset, sizeBytes, lastPosition, lastHeader };
  return SearchIndex.of(identity, blocks.finish(endOffset));
}

class BlockBuilder {
  readonly #blocks: IndexedBlock[] = [];
  readonly #filter = new BloomFilterBuilder();
  readonly #hasher = new TermHasher();
  readonly #cursor: RecordCursor;
  /** Bytes of filters per byte of the log. */
  readonly #density: number;
  /** The total size of the batches in the current block. */
  #sizeBytes = 0;
  #endOffset = 0;
  #isUnknown = false;

  constructor(segmentBytes: number, { codecs }: IndexingOptions) {
    // The scanner has already verified the CRC of each batch.
    this.#cursor = new RecordCursor({ codecs, checkCrcs: false });
    this.#density = Math.min(1, maxFilterBytes(segmentBytes) / segmentBytes);
  }

  /**
   * Adds a batch to the current block, or starts a new block with it. The caller must then call `addRecords`
   * until that returns false.
   */
  begin(batch: Uint8Array): void {
    const hasManyTerms = this.#filter.isFull && this.#blocks.length < MAX_BLOCKS / 2;
    const isFull = hasManyTerms || this.#sizeBytes + batch.length > BLOCK_BYTES;
    if (isFull && this.#sizeBytes > 0) this.#endBlock(this.#endOffset);
    this.#sizeBytes += batch.length;
    this.#endOffset = batchLastOffset(batch) + 1;
    // Control batches, such as transaction markers, add no terms, because searches skip them.
    this.#cursor.load(batchIsControl(batch) ? batch.subarray(0, 0) : batch);
  }

  /**
   * Adds the keys and headers of up to `count` records of the current batch to the filter. Returns false at
   * the end of the batch.
   */
  addRecords(count: number): boolean {
    for (let left = count; left > 0; left--) {
      if (!this.#cursor.next()) {
        if (this.#cursor.failure !== undefined) this.#isUnknown = true;
        return false;
      }
      const key = this.#cursor.key();
      if (key !== null) {
        this.#hasher.key(key);
        this.#filter.add(this.#hasher);
      }
      this.#cursor.visitHeaders(this, addHeader);
    }
    return true;
  }

  addHeader(
    bytes: Uint8Array,
    nameAt: number,
    nameLength: number,
    valueAt: number,
    valueLength: number,
  ): void {
    this.#hasher.header(bytes, nameAt, nameLength, valueAt, valueLength);
    this.#filter.add(this.#hasher);
  }

  finish(endOffset: number): readonly IndexedBlock[] {
    this.#endBlock(endOffset);
    return this.#blocks;
  }

  #endBlock(endOffset: number): void {
    const filter = this.#filter.take(this.#sizeBytes * this.#density);
    this.#blocks.push({
      endOffset,
      sizeBytes: this.#sizeBytes,
      filter: this.#isUnknown ? undefined : filter,
    });
    this.#sizeBytes = 0;
    this.#isUnknown = false;
  }
}

const addHeader: HeaderVisitor<BlockBuilder> = (blocks, bytes, nameAt, nameLength, valueAt, valueLength) => {
  if (valueLength >= 0) blocks.addHeader(bytes, nameAt, nameLength, valueAt, valueLength);
};
