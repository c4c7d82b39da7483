// One cleaning of one log. First maps each key of the dirty part to its last offset, as far as memory allows. Then rewrites all segments up
// to there without the records that were replaced by later ones (Kafka's Cleaner).
//
// Contract:
// - Offsets and order do not change. The last value of each key is kept.
// - A tombstone is kept until its delete horizon has passed, and then for as long as other replicas may need it (`PurgeTracker.delayMs`). The same
//   applies to a marker.
// - Records of aborted transactions are removed. A marker is kept while batches of its transaction are left, and for `delete.retention.ms`
//   after that, so that a reader that has read some of them also reads the marker.
// - The last batch of each producer and the last batch of the cleaned part are kept, possibly without records. Without the latter, a
//   follower might never reach the log end.
// - Segments are replaced from oldest to newest, so that deleted values are removed before their tombstones.
// - A batch with an invalid CRC is never rewritten.

import { sleep, TokenBucket } from '@tidemark/async';
import { NO_LIMIT } from '@tidemark/config';
import { TidemarkError, type DiskFile } from '@tidemark/core';
import {
  batchEndTxnMarker,
  batchHasDeleteHorizon,
  hasStoredRecordIds,
  toEmptyBatch,
  isScheduledBatch,
  readBatchHeader,
  type BatchHeader,
} from '@tidemark/record';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { findAbortedTransactions } from '../transaction/aborted-transaction-search.ts';
import { BatchCleaner, type CleanedBatch } from './batch-cleaner.ts';
import type { CleanableRange } from './cleanable-range.ts';
import { CleanedSegment } from './cleaned-segment.ts';
import { CleanedTransactions } from './cleaned-transactions.ts';
import { isInRecordIdWindow } from './held-record-ids.ts';
import { OffsetMap } from './offset-map.ts';
import { groupSegments, type GroupedSegment } from './segment-groups.ts';

/** A throttled cleaning notices within this time that it is no longer wanted, in ms. */
const THROTTLE_CHECK_MS = 250;

const DAY_MS = 24 * 60 * 60 * 1000;

export interface CleaningHost {
  readonly context: LogContext;
  readonly state: LogState;
  /** False once the log was closed, truncated or changed otherwise. The pass then stops, and segments that were already replaced stay. */
  isWanted(): boolean;
  /** Replaces the old segments. Returns false if they no longer exist. `purgedEnd`: see `PurgeTracker.purged`. */
  swap(old: readonly Segment[], cleaned: Segment, purgedEnd: number | undefined): Promise<boolean>;
}

export interface CleaningResult {
  /** False if interrupted. Nothing is lost and the next pass starts at the same offset. */
  readonly isComplete: boolean;
  readonly keys: number;
  readonly segmentsBefore: number;
  readonly segmentsAfter: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /** Everything below this offset is clean. */
  readonly firstDirtyOffset: number;
}

export class CleaningPass {
  readonly #host: CleaningHost;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #part: CleanableRange;
  readonly #nowMs: number;
  readonly #ioQuota = new TokenBucket();
  readonly #keys: OffsetMap;
  readonly #batches: BatchCleaner;
  readonly #transactions = new CleanedTransactions();
  /** The map contains all records of the dirty part below this offset. */
  #mappedEnd: number;
  /** End of the last batch of the current group from which a tombstone or marker was removed; undefined if there is none. */
  #purgedEnd: number | undefined;
  #delayedBatches = 0;

  constructor(host: CleaningHost, part: CleanableRange, nowMs: number) {
    const { context } = host;
    this.#host = host;
    this.#context = context;
    this.#state = host.state;
    this.#part = part;
    this.#nowMs = nowMs;
    this.#ioQuota.setRate(context.cleaner.ioBytesPerSecond, context.clock.monotonicMs());
    this.#keys = new OffsetMap(context.cleaner.dedupeBufferBytes);
    this.#batches = new BatchCleaner(context);
    this.#mappedEnd = part.endOffset;
  }

  async run(): Promise<CleaningResult> {
    const grouped: GroupedSegment[] = [];
    let [bytesBefore, bytesAfter, segmentsAfter] = [0, 0, 0];
    let isComplete = await this.#mapKeys();
    for (const each of await this.#segments()) {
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
      firstDirtyOffset: this.#mappedEnd,
    };
  }

  async #segments(): Promise<GroupedSegment[]> {
    const { segments, endOffset } = this.#part;
    const all: GroupedSegment[] = [];
    for (const [index, segment] of segments.entries()) {
      const end = segments[index + 1]?.baseOffset ?? endOffset;
      const { offsets, times } = await this.#context.indexes.load(segment, end);
      const indexBytes = Math.max(
        offsets.count * offsets.entries.entryBytes,
        times.count * times.entries.entryBytes,
      );
      all.push({ segment, endOffset: end, indexBytes });
    }
    return all;
  }

  /** Maps the keys of the dirty part to their last offsets. Returns false if interrupted. */
  async #mapKeys(): Promise<boolean> {
    const { firstDirtyOffset, segments, endOffset } = this.#part;
    const transactions = new CleanedTransactions();
    for (const [index, segment] of segments.entries()) {
      const segmentEnd = segments[index + 1]?.baseOffset ?? endOffset;
      if (segmentEnd <= firstDirtyOffset) continue;
      if (this.#mappedEnd < endOffset) break;
      await this.#enter(transactions, segment, segmentEnd);
      const isRecent = isInRecordIdWindow(segment, this.#state.config, this.#nowMs);
      const isDone = await this.#eachBatch(segment, (batch) => {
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

  /** Finds the aborted transactions of the segment, before its batches are read. */
  async #enter(transactions: CleanedTransactions, segment: Segment, endOffset: number): Promise<void> {
    const range = { from: segment.baseOffset, upTo: endOffset };
    transactions.enter(await findAbortedTransactions(this.#context, this.#state, range));
  }

  /** Returns the segments that replace the group, or undefined if interrupted. */
  async #cleanGroup(grouped: readonly GroupedSegment[]): Promise<readonly Segment[] | undefined> {
    const group = grouped.map(({ segment }) => segment);
    const cleaned = await CleanedSegment.begin(this.#context, this.#state, group);
    let isSynced = false;
    this.#purgedEnd = undefined;
    try {
      let isChanged = group.length > 1;
      const add = (batch: Uint8Array, kept: CleanedBatch): Promise<void> | undefined => {
        if (kept !== batch) isChanged = true;
        return kept === undefined || cleaned.add(kept) ? undefined : this.#write(cleaned, kept);
      };
      for (const { segment, endOffset } of grouped) {
        await this.#enter(this.#transactions, segment, endOffset);
        const isDone = await this.#eachBatch(segment, (batch) => {
          const kept = this.#clean(batch, cleaned.segment);
          return kept instanceof Promise ? kept.then((later) => add(batch, later)) : add(batch, kept);
        });
        if (!isDone) return undefined;
      }
      if (!isChanged) return group;
      await cleaned.finish();
      isSynced = true;
      const { segment } = cleaned;
      return (await this.#host.swap(group, segment, this.#purgedEnd)) ? [segment] : undefined;
    } finally {
      if (!isSynced) await cleaned.abandon();
    }
  }

  async #write(cleaned: CleanedSegment, batch: Uint8Array): Promise<void> {
    const before = cleaned.segment.sizeBytes;
    await cleaned.flush(batch);
    await this.#throttle(Math.min(before, 1024 * 1024));
  }

  /** Waits until the bytes that were read or written are within `log.cleaner.io.max.bytes.per.second`. */
  async #throttle(bytes: number): Promise<void> {
    const { clock } = this.#context;
    this.#ioQuota.charge(bytes, clock.monotonicMs());
    for (;;) {
      const waitMs = this.#ioQuota.waitMs(clock.monotonicMs());
      if (waitMs === 0 || !this.#host.isWanted()) return;
      await sleep(clock, Math.min(waitMs, THROTTLE_CHECK_MS));
    }
  }

  /** Returns the batch unchanged, a smaller batch, or undefined if it can be removed. `into` is the new segment. */
  #clean(batch: Uint8Array, into: Segment): CleanedBatch | Promise<CleanedBatch> {
    const header = readBatchHeader(batch);
    const isScheduled = isScheduledBatch(header);
    if (header.isControl && !isScheduled) return this.#cleanMarker(batch, header, into);
    if (this.#transactions.batchRead(header)) return this.#withoutRecords(batch, header);
    if (isScheduled) return this.#cleanExpiring(batch, header);
    // Keys of batches above `#mappedEnd` are not in the map. No delete horizon is set either, because the values deleted by these
    // tombstones are not removed yet.
    if (header.lastOffset >= this.#mappedEnd) return batch;
    const { deleteRetentionMs = DAY_MS } = this.#state.config;
    // A horizon in the dirty part was copied from a leader. This log still has the deleted values, and their readers need the tombstone.
    const isDirty = header.lastOffset >= this.#part.firstDirtyOffset;
    const mayPurge = !isDirty && this.#mayPurge(header);
    const kept = this.#batches.compact(batch, {
      deleteHorizonMs: this.#nowMs + deleteRetentionMs,
      renewsHorizon: isDirty,
      isKept: ({ bytes, keyAt, keyLength, offset, isTombstone }) => {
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

  /** Keeps a control batch for `delete.retention.ms`. The owner of the log lets scheduled records be cleaned only when `__schedules` has them. */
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

  /** Returns undefined if the batch can be removed completely. */
  #withoutRecords(batch: Uint8Array, header: BatchHeader): Uint8Array | undefined {
    if (header.lastOffset !== this.#part.endOffset - 1 && !this.#isLastOfProducer(header)) return undefined;
    return header.recordCount === 0 ? batch : toEmptyBatch(batch);
  }

  /** Whether a follower needs this batch to know the latest epoch and sequence of the producer. */
  #isLastOfProducer({ producerId, producerEpoch, isControl, lastOffset }: BatchHeader): boolean {
    const { producers, flushedOffset } = this.#state;
    const entry = producerId < 0 ? undefined : producers.entry(producerId);
    if (entry === undefined) return false;
    // Batches that are not synced can still be reverted.
    const last = entry.batches.findLast((batch) => batch.lastOffset < flushedOffset);
    // The marker has begun a new epoch.
    if (entry.transactionEpoch > (last?.epoch ?? -1)) {
      return isControl && producerEpoch === entry.transactionEpoch;
    }
    return last?.lastOffset === lastOffset;
  }

  /** Calls `visit` for each batch. The bytes are valid until the next call. Returns false if interrupted. */
  async #eachBatch(
    segment: Segment,
    visit: (batch: Uint8Array) => Promise<void> | undefined,
  ): Promise<boolean> {
    const held = await this.#context.files.hold(segment.path);
    try {
      return await this.#scan(segment, held.file, visit);
    } finally {
      await held.release();
    }
  }

  async #scan(
    segment: Segment,
    file: DiskFile,
    visit: (batch: Uint8Array) => Promise<void> | undefined,
  ): Promise<boolean> {
    const scanner = new BatchScanner(file, segment.sizeBytes, {
      checkCrc: true,
      expectedOffset: segment.baseOffset,
    });
    for (;;) {
      if (!this.#host.isWanted()) return false;
      const step = scanner.next();
      if (step === 'end') return true;
      if (step === 'corrupt') {
        const where = `${segment.path} at byte ${scanner.position}`;
        throw new TidemarkError('CORRUPT_MESSAGE', `The batch in ${where} is damaged: ${scanner.fault}.`);
      }
      if (step === 'fill') {
        await scanner.fill();
        await this.#throttle(scanner.filledBytes);
      } else {
        const writing = visit(scanner.bytes.subarray(scanner.at, scanner.at + scanner.sizeBytes));
        if (writing !== undefined) await writing;
        if (this.#batches.pause !== undefined) await this.#batches.pause;
      }
    }
  }
}
