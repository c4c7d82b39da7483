// One cleaning of one log. First maps each key of the dirty part to its last offset, as far as memory allows.
// Then rewrites all segments up to there without the records that were replaced by later ones (Kafka's
// Cleaner).
//
// Contract:
// - Offsets and order do not change. The last value of each key is kept.
// - A tombstone is kept until its delete horizon has passed, and then for as long as other replicas may need
//   it (`PurgeTracker.delayMs`). The same applies to a marker.
// - Records of aborted transactions are removed. A marker is kept while batches of its transaction are left,
//   and for `delete.retention.ms` after that, so that a reader that has read some of them also reads the
//   marker.
// - The last batch of each producer and the last batch of the cleaned part are kept, possibly without
//   records. Without the latter, a follower might never reach the log end.
// - Segments are replaced from oldest to newest, so that deleted values are removed before their tombstones.
// - The log stays dirty from the first held record on. So no later tombstone goes before a held value, and a
//   later pass removes that value when it is no longer held.
// - A batch with an invalid CRC is never rewritten.

import { NO_LIMIT } from '@tidemark/config';
import {
  batchEndTxnMarker,
  batchHasDeleteHorizon,
  hasStoredRecordIds,
  toEmptyBatch,
  isScheduledBatch,
  readBatchHeader,
  type BatchHeader,
} from '@tidemark/record';
import type { LogState } from '../log-state.ts';
import type { Segment } from '../segment/segment.ts';
import type { BatchCleaner, CleanedBatch } from './batch-cleaner.ts';
import type { CleanableRange } from './cleanable-range.ts';
import { CleanedTransactions } from './cleaned-transactions.ts';
import { isInRecordIdWindow } from './held-record-ids.ts';
import { OffsetMap } from './offset-map.ts';
import { groupSegments, type GroupedSegment } from './segment-groups.ts';
import { SegmentRewriter, type CleaningHost } from './segment-rewriter.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

export interface CleaningResult {
  /** False if interrupted. Nothing is lost and the next pass starts at the same offset. */
  readonly isComplete: boolean;
  readonly keys: number;
  readonly segmentsBefore: number;
  readonly segmentsAfter: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /**
   * End of the range whose keys the pass has collected. Only records below this offset have caused older
   * records with the same key to be removed.
   */
  readonly mappedEnd: number;
  /** Everything below this offset is clean. */
  readonly firstDirtyOffset: number;
}

export class CleaningPass {
  readonly #rewriter: SegmentRewriter;
  readonly #state: LogState;
  readonly #part: CleanableRange;
  readonly #nowMs: number;
  readonly #keys: OffsetMap;
  readonly #batches: BatchCleaner;
  readonly #transactions = new CleanedTransactions();
  /** The map contains all records of the dirty part below this offset. */
  #mappedEnd: number;
  /**
   * End of the last batch of the current group from which a tombstone or marker was removed; undefined if
   * there is none.
   */
  #purgedEnd: number | undefined;
  #delayedBatches = 0;

  constructor(host: CleaningHost, part: CleanableRange, nowMs: number) {
    const { context } = host;
    this.#rewriter = new SegmentRewriter(host);
    this.#state = host.state;
    this.#part = part;
    this.#nowMs = nowMs;
    this.#keys = new OffsetMap(context.cleaner.dedupeBufferBytes);
    this.#batches = this.#rewriter.batches;
    this.#mappedEnd = part.endOffset;
  }

  async run(): Promise<CleaningResult> {
    const grouped: GroupedSegment[] = [];
    let [bytesBefore, bytesAfter, segmentsAfter] = [0, 0, 0];
    let isComplete = await this.#mapKeys();
    for (const each of await this.#rewriter.measure(this.#part)) {
      if (each.segment.baseOffset >= this.#mappedEnd) break;
      grouped.push(each);
      bytesBefore += each.segment.sizeBytes;
    }
    for (const group of groupSegments(grouped, this.#state.config)) {
      const cleaned = isComplete ? await this.#cleanGroup(group) : undefined;
      isComplete = cleaned !== undefined;
      for (const segment of cleaned ?? []) bytesAfter += segment.sizeBytes;
      segmentsAfter += cleaned?.length ?? 0;
    }
    if (isComplete) this.#state.purges.delayedBatches = this.#delayedBatches;
    return {
      isComplete,
      keys: this.#keys.count,
      segmentsBefore: grouped.length,
      segmentsAfter,
      bytesBefore,
      bytesAfter,
      mappedEnd: this.#mappedEnd,
      firstDirtyOffset: Math.max(
        this.#part.firstDirtyOffset,
        Math.min(this.#mappedEnd, this.#part.held?.first ?? Infinity),
      ),
    };
  }

  /** Maps the keys of the dirty part to their last offsets. Returns false if interrupted. */
  async #mapKeys(): Promise<boolean> {
    const { firstDirtyOffset, segments, endOffset } = this.#part;
    const transactions = new CleanedTransactions();
    for (const [index, segment] of segments.entries()) {
      const segmentEnd = segments[index + 1]?.baseOffset ?? endOffset;
      if (segmentEnd <= firstDirtyOffset) continue;
      if (this.#mappedEnd < endOffset) break;
      await this.#rewriter.enter(transactions, segment, segmentEnd);
      const isRecent = isInRecordIdWindow(segment, this.#state.config, this.#nowMs);
      const isDone = await this.#rewriter.eachBatch(segment, (batch) => {
        const header = readBatchHeader(batch);
        const marker = batchEndTxnMarker(batch);
        if (marker !== undefined) transactions.markerRead(header, marker.type);
        // An aborted value must not replace the committed one before it.
        const isData = !header.isControl || isScheduledBatch(header);
        const isAborted = isData && transactions.batchRead(header);
        const isDirty = this.#mappedEnd === endOffset && header.lastOffset >= firstDirtyOffset;
        if (!isDirty || header.isControl || isAborted) return undefined;
        if (!isRecent || !hasStoredRecordIds(batch, header)) return this.#mapBatch(batch);
        segment.hasRecordIds = true;
        this.#mappedEnd = Math.max(firstDirtyOffset, header.baseOffset);
        return undefined;
      });
      if (!isDone) return false;
    }
    return true;
  }

  #mapBatch(batch: Uint8Array): Promise<void> | undefined {
    let isFull = false;
    return this.#batches.forEach(batch, ({ bytes, keyAt, keyLength, offset }) => {
      if (isFull || offset < this.#part.firstDirtyOffset) return;
      // A key that exceeds the whole memory limit is not tracked, and its records are always kept.
      if (keyLength < 0 || !this.#keys.takes(keyLength)) return;
      if (this.#keys.put(bytes, keyAt, keyLength, offset)) return;
      isFull = true;
      this.#mappedEnd = offset;
    });
  }

  /** Returns the segments that replace the group, or undefined if interrupted. */
  #cleanGroup(group: readonly GroupedSegment[]): Promise<readonly Segment[] | undefined> {
    this.#purgedEnd = undefined;
    return this.#rewriter.rewrite(group, {
      transactions: this.#transactions,
      clean: (batch, into) => this.#clean(batch, into),
      purgedEnd: () => this.#purgedEnd,
    });
  }

  /**
   * Returns the batch unchanged, a smaller batch, or undefined if it can be removed. `into` is the new
   * segment.
   */
  #clean(batch: Uint8Array, into: Segment): CleanedBatch | Promise<CleanedBatch> {
    const header = readBatchHeader(batch);
    const isScheduled = isScheduledBatch(header);
    if (header.isControl && !isScheduled) return this.#cleanMarker(batch, header, into);
    if (this.#transactions.batchRead(header)) return this.#withoutRecords(batch, header);
    if (isScheduled) return this.#cleanExpiring(batch, header);
    // Keys of batches above `#mappedEnd` are not in the map. No delete horizon is set either, because the
    // values deleted by these tombstones are not removed yet.
    if (header.lastOffset >= this.#mappedEnd) return batch;
    const { deleteRetentionMs = DAY_MS } = this.#state.config;
    // Tombstones in the dirty part are never removed, and get a new delete horizon. Any horizon that they
    // already have was copied from a leader. This log still contains the values that they delete, and
    // consumers that read those values need the tombstones.
    const isDirty = header.lastOffset >= this.#part.firstDirtyOffset;
    const mayPurge = !isDirty && this.#mayPurge(header);
    const kept = this.#batches.compact(batch, {
      deleteHorizonMs: this.#nowMs + deleteRetentionMs,
      renewsHorizon: isDirty,
      isKept: ({ bytes, keyAt, keyLength, offset, isTombstone }) => {
        if (this.#part.held?.has(offset) === true) return true;
        if (keyLength < 0) return false;
        if (!this.#keys.takes(keyLength)) return true;
        if (offset < this.#keys.get(bytes, keyAt, keyLength)) return false;
        if (!isTombstone || !mayPurge) return true;
        this.#purgedEnd = header.lastOffset + 1;
        return false;
      },
    });
    if (kept instanceof Promise) return kept.then((later) => later ?? this.#withoutRecords(batch, header));
    return kept ?? this.#withoutRecords(batch, header);
  }

  #cleanMarker(batch: Uint8Array, header: BatchHeader, into: Segment): CleanedBatch | Promise<CleanedBatch> {
    if (header.recordCount === 0) return this.#withoutRecords(batch, header);
    const marker = batchEndTxnMarker(batch);
    if (marker === undefined) return batch;
    const { isUnneeded, aborted } = this.#transactions.markerRead(header, marker.type);
    if (aborted !== undefined) into.aborted.add(aborted);
    return isUnneeded ? this.#cleanExpiring(batch, header) : batch;
  }

  /**
   * Cleans a control batch that is no longer needed: the first pass sets its delete horizon, and a pass after
   * `delete.retention.ms` removes it. This also applies to scheduled records, because the owner of the log
   * allows them to be cleaned only after they were copied to `__schedules`.
   */
  #cleanExpiring(batch: Uint8Array, header: BatchHeader): CleanedBatch | Promise<CleanedBatch> {
    const { deleteRetentionMs = DAY_MS } = this.#state.config;
    if (header.recordCount === 0) return this.#withoutRecords(batch, header);
    if (deleteRetentionMs === NO_LIMIT) return batch;
    if (batchHasDeleteHorizon(header)) {
      if (!this.#mayPurge(header)) return batch;
      this.#purgedEnd = header.lastOffset + 1;
      return this.#withoutRecords(batch, header);
    }
    return this.#batches.compact(batch, {
      deleteHorizonMs: this.#nowMs + deleteRetentionMs,
      isExpiring: true,
      isKept: () => true,
    });
  }

  /** Whether neither readers nor other replicas need the tombstones or the marker of this batch any more. */
  #mayPurge(header: BatchHeader): boolean {
    const { config, purges } = this.#state;
    if (config.deleteRetentionMs === NO_LIMIT || !batchHasDeleteHorizon(header)) return false;
    if (this.#nowMs >= header.baseTimestamp + purges.delayMs()) return true;
    if (this.#nowMs >= header.baseTimestamp) this.#delayedBatches += 1;
    return false;
  }

  /**
   * Handles a batch of which no record is kept. Returns an empty batch if the header is still needed, because
   * it is the last batch of the cleaned range or of its producer. Otherwise returns undefined, which removes
   * the batch.
   */
  #withoutRecords(batch: Uint8Array, header: BatchHeader): Uint8Array | undefined {
    if (header.lastOffset !== this.#part.endOffset - 1 && !this.#rewriter.isLastOfProducer(header))
      return undefined;
    return header.recordCount === 0 ? batch : toEmptyBatch(batch);
  }
}
