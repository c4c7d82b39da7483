// One cleaning of one log. It counts the records (cleaning-plan.ts), finds the replaced ones
// (replaced-records.ts), and rewrites each segment that changes once.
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
import { confirmedTime } from '@tidemark/core';
import {
  batchEndTxnMarker,
  batchHasDeleteHorizon,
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
import { planCleaning, type CleaningPlan } from './cleaning-plan.ts';
import { isInRecordIdWindow } from './held-record-ids.ts';
import { maxWindowRecords, ReplacedRecords } from './replaced-records.ts';
import { groupSegments, type GroupedSegment } from './segment-groups.ts';
import { SegmentRewriter, type CleaningHost } from './segment-rewriter.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

export interface CleaningResult {
  /** False if interrupted. Nothing is lost and the next pass starts at the same offset. */
  readonly isComplete: boolean;
  /** How often the keys were read in the search for replaced records. */
  readonly scans: number;
  /** The bytes of hashes that the search wrote to temporary files. */
  readonly spilledBytes: number;
  /** The memory that was reserved for that search. */
  readonly memoryBytes: number;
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

/**
 * Cleans `part`, or as much of it as one window of dirty records. `share`, from 0 to 1, lowers that limit.
 * The search for replaced records takes up to `memoryBytes`.
 */
export async function cleanRange(
  host: CleaningHost,
  part: CleanableRange,
  nowMs: number,
  { share, memoryBytes }: { readonly share: number; readonly memoryBytes: number },
): Promise<CleaningResult> {
  const rewriter = new SegmentRewriter(host);
  const windowRecords = maxWindowRecords(memoryBytes);
  const plan = await planCleaning(rewriter, part, {
    memoryBytes,
    windowRecords,
    dirtyRecords: share * windowRecords,
    holdsRecordIds: (segment) => isInRecordIdWindow(segment, host.state.config, host.context.clock, nowMs),
  });
  return new CleaningPass(host, rewriter, part, plan, nowMs).run();
}

class CleaningPass {
  readonly #rewriter: SegmentRewriter;
  readonly #state: LogState;
  readonly #part: CleanableRange;
  readonly #nowMs: number;
  readonly #confirmedMs: number;
  readonly #replaced: ReplacedRecords;
  readonly #batches: BatchCleaner;
  readonly #transactions = new CleanedTransactions();
  readonly #mappedEnd: number;
  /**
   * End of the last batch of the current group from which a tombstone or marker was removed; undefined if
   * there is none.
   */
  #purgedEnd: number | undefined;
  #delayedBatches = 0;

  constructor(
    host: CleaningHost,
    rewriter: SegmentRewriter,
    part: CleanableRange,
    plan: CleaningPlan,
    nowMs: number,
  ) {
    this.#rewriter = rewriter;
    this.#state = host.state;
    this.#part = part;
    this.#nowMs = nowMs;
    this.#confirmedMs = confirmedTime(host.context.clock, nowMs);
    this.#replaced = new ReplacedRecords(host, rewriter, part, plan);
    this.#batches = this.#rewriter.batches;
    this.#mappedEnd = plan.mappedEnd;
  }

  async run(): Promise<CleaningResult> {
    const grouped: GroupedSegment[] = [];
    let [bytesBefore, bytesAfter, segmentsAfter] = [0, 0, 0];
    let isComplete = !this.#rewriter.isInterrupted;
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
      scans: this.#replaced.scans,
      spilledBytes: this.#replaced.spilledBytes,
      memoryBytes: this.#replaced.memoryBytes,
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

  /** Returns the segments that replace the group, or undefined if interrupted. */
  #cleanGroup(group: readonly GroupedSegment[]): Promise<readonly Segment[] | undefined> {
    this.#purgedEnd = undefined;
    return this.#rewriter.rewrite(group, {
      transactions: this.#transactions,
      clean: (batch, into) => {
        const header = readBatchHeader(batch);
        const searching = this.#replaced.enter(header);
        if (searching === undefined) return this.#clean(batch, header, into);
        return searching.then(() =>
          this.#rewriter.isInterrupted ? batch : this.#clean(batch, header, into),
        );
      },
      purgedEnd: () => this.#purgedEnd,
    });
  }

  /**
   * Returns the batch unchanged, a smaller batch, or undefined if it can be removed. `into` is the new
   * segment.
   */
  #clean(batch: Uint8Array, header: BatchHeader, into: Segment): CleanedBatch | Promise<CleanedBatch> {
    const isScheduled = isScheduledBatch(header);
    if (header.isControl && !isScheduled) return this.#cleanMarker(batch, header, into);
    if (this.#transactions.batchRead(header)) return this.#withoutRecords(batch, header);
    if (isScheduled) return this.#cleanExpiring(batch, header);
    // Keys of batches above `#mappedEnd` were not searched. No delete horizon is set either, because the
    // values deleted by these tombstones are not removed yet.
    if (header.lastOffset >= this.#mappedEnd) return batch;
    // Tombstones in the dirty part are never removed, and get a new delete horizon. Any horizon that they
    // already have was copied from a leader. This log still contains the values that they delete, and
    // consumers that read those values need the tombstones.
    const isDirty = header.lastOffset >= this.#part.firstDirtyOffset;
    const mayPurge = !isDirty && this.#mayPurge(header);
    let index = 0;
    const kept = this.#batches.compact(batch, {
      deleteHorizonMs: this.#deleteHorizonMs(),
      renewsHorizon: isDirty,
      isKept: ({ keyLength, offset, isTombstone }) => {
        const isReplaced = this.#replaced.has(index++);
        if (this.#part.held?.has(offset) === true) return true;
        if (keyLength < 0 || isReplaced) return false;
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
    if (header.recordCount === 0) return this.#withoutRecords(batch, header);
    if (this.#state.config.deleteRetentionMs === NO_LIMIT) return batch;
    if (batchHasDeleteHorizon(header)) {
      if (!this.#mayPurge(header)) return batch;
      this.#purgedEnd = header.lastOffset + 1;
      return this.#withoutRecords(batch, header);
    }
    return this.#batches.compact(batch, {
      deleteHorizonMs: this.#deleteHorizonMs(),
      isExpiring: true,
      isKept: () => true,
    });
  }

  /**
   * The horizon moves with each second of the cleaning. Readers can see deleted values until their segments
   * are replaced, so a long search must not use up their time to reach the tombstones.
   */
  #deleteHorizonMs(): number {
    const { deleteRetentionMs = DAY_MS } = this.#state.config;
    return this.#nowMs + 1_000 * Math.floor(this.#rewriter.elapsedMs / 1_000) + deleteRetentionMs;
  }

  /** Whether neither readers nor other replicas need the tombstones or the marker of this batch any more. */
  #mayPurge(header: BatchHeader): boolean {
    const { config, purges } = this.#state;
    if (config.deleteRetentionMs === NO_LIMIT || !batchHasDeleteHorizon(header)) return false;
    if (this.#confirmedMs >= header.baseTimestamp + purges.delayMs()) return true;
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
