// Rewrites the first segments of a log without the records that are not needed.
//
// Contract:
// - Offsets, order and leader epochs do not change. A marker stays while a batch of its transaction does.
// - Segments are replaced from oldest to newest, so a control record never goes before the records that it
//   ends.
// - The last batch of each new segment stays, possibly without records. So no gap opens between two segments,
//   and recovery can tell from the new segment which old ones it replaces.

import { NO_LIMIT } from '@tidemark/config';
import type { OffsetSet } from '@tidemark/core';
import {
  batchEndTxnMarker,
  isScheduledBatch,
  readBatchHeader,
  toBlankBatch,
  toEmptyBatch,
  type BatchHeader,
} from '@tidemark/record';
import type { CleanedBatch } from '../compaction/batch-cleaner.ts';
import { CleanedTransactions } from '../compaction/cleaned-transactions.ts';
import { groupSegments } from '../compaction/segment-groups.ts';
import { SegmentRewriter, type CleaningHost, type LogPrefix } from '../compaction/segment-rewriter.ts';
import type { LogState } from '../log-state.ts';
import type { Segment } from '../segment/segment.ts';

export class ThinningPass {
  readonly #state: LogState;
  readonly #needed: OffsetSet;
  readonly #rewriter: SegmentRewriter;
  /**
   * Tracks transactions. Only data batches that are kept are passed to it, so a marker becomes unneeded when
   * all batches of its transaction are removed.
   */
  readonly #transactions = new CleanedTransactions();
  #groupEnd = 0;
  /** The end of the last control batch that was removed from the current group. */
  #purgedEnd: number | undefined;
  #lastEpoch: number | undefined;

  constructor(host: CleaningHost, needed: OffsetSet) {
    this.#state = host.state;
    this.#needed = needed;
    this.#rewriter = new SegmentRewriter(host);
  }

  /**
   * Resolves with the offset up to which the log was thinned. After an interruption, it is below the end of
   * `part`.
   */
  async run(part: LogPrefix): Promise<number> {
    let thinnedEnd = 0;
    for (const group of groupSegments(await this.#rewriter.measure(part), this.#state.config)) {
      this.#groupEnd = group.at(-1)!.endOffset;
      this.#purgedEnd = undefined;
      const replacement = await this.#rewriter.rewrite(group, {
        transactions: this.#transactions,
        clean: (batch, into) => this.#thin(batch, into),
        purgedEnd: () => this.#purgedEnd,
      });
      if (replacement === undefined) break;
      thinnedEnd = this.#groupEnd;
    }
    return thinnedEnd;
  }

  #thin(batch: Uint8Array, into: Segment): CleanedBatch | Promise<CleanedBatch> {
    const header = readBatchHeader(batch);
    const { baseOffset, lastOffset, isControl, partitionLeaderEpoch } = header;
    // Keep the last batch of the new segment and the first batch of each leader epoch, if only as an empty
    // batch. A replica that copies this log learns from that first batch where the epoch begins.
    const isBoundary = lastOffset === this.#groupEnd - 1 || partitionLeaderEpoch !== this.#lastEpoch;
    this.#lastEpoch = partitionLeaderEpoch;
    const neededCount = this.#needed.count(baseOffset, lastOffset + 1);
    if (isControl && !isScheduledBatch(header)) {
      if (this.#keepsMarker(batch, header, into) || neededCount > 0) return batch;
      this.#purgedEnd = lastOffset + 1;
    } else if (neededCount > 0 || this.#rewriter.isLastOfProducer(header)) {
      this.#transactions.batchRead(header);
      return this.#neededRecords(batch, header, neededCount);
    }
    if (!isBoundary) return undefined;
    return header.recordCount === 0 && header.producerId < 0 ? batch : toBlankBatch(batch);
  }

  /**
   * Whether the batch is a transaction marker that must be kept, because its transaction still has batches or
   * it carries the producer's latest epoch. Also indexes a kept aborted transaction in `into`. Returns false
   * for other control batches.
   */
  #keepsMarker(batch: Uint8Array, header: BatchHeader, into: Segment): boolean {
    const marker = batchEndTxnMarker(batch);
    if (marker === undefined) return false;
    const { isUnneeded, aborted } = this.#transactions.markerRead(header, marker.type);
    if (aborted !== undefined) into.aborted.add(aborted);
    return !isUnneeded || this.#rewriter.isLastOfProducer(header);
  }

  #neededRecords(
    batch: Uint8Array,
    header: BatchHeader,
    neededCount: number,
  ): Uint8Array | Promise<Uint8Array> {
    if (header.recordCount === 0 || neededCount > header.lastOffset - header.baseOffset) return batch;
    if (neededCount === 0) return toEmptyBatch(batch);
    if (header.isControl) return batch;
    const kept = this.#rewriter.batches.compact(batch, {
      deleteHorizonMs: NO_LIMIT,
      isKept: ({ offset }) => this.#needed.has(offset),
    });
    return kept instanceof Promise
      ? kept.then((later) => later ?? toEmptyBatch(batch))
      : (kept ?? toEmptyBatch(batch));
  }
}
