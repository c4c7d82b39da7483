// Reads closed segments and replaces them with smaller ones, for one pass of compaction or thinning.
// Contract: it stays within `log.cleaner.io.max.bytes.per.second`, and never rewrites a batch with an invalid
// CRC.

import { sleep, TokenBucket } from '@tidemark/async';
import { TidemarkError, type DiskFile } from '@tidemark/core';
import type { BatchHeader } from '@tidemark/record';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { findAbortedTransactions } from '../transaction/aborted-transaction-search.ts';
import { BatchCleaner, type CleanedBatch } from './batch-cleaner.ts';
import { CleanedSegment } from './cleaned-segment.ts';
import type { CleanedTransactions } from './cleaned-transactions.ts';
import type { GroupedSegment } from './segment-groups.ts';

/** A throttled cleaning notices within this time that it is no longer wanted, in ms. */
const THROTTLE_CHECK_MS = 250;

export interface CleaningHost {
  readonly context: LogContext;
  readonly state: LogState;
  /**
   * False once the log was closed, truncated or changed otherwise. The pass then stops, and segments that
   * were already replaced stay.
   */
  readonly isWanted: () => boolean;
  /**
   * Replaces the old segments. Returns false if they no longer exist. `purgedEnd`: see `PurgeTracker.purged`.
   */
  swap(old: readonly Segment[], cleaned: Segment, purgedEnd: number | undefined): Promise<boolean>;
}

/** The first segments of a log. */
export interface LogPrefix {
  readonly segments: readonly Segment[];
  readonly endOffset: number;
}

export interface RewriteRules {
  /**
   * The transaction tracker of the pass. The rewriter passes it the aborted transactions of each segment
   * before cleaning that segment's batches.
   */
  readonly transactions: CleanedTransactions;
  /**
   * Returns what remains of `batch`, or undefined to remove it. `into` is the new segment that is being
   * written.
   */
  readonly clean: (batch: Uint8Array, into: Segment) => CleanedBatch | Promise<CleanedBatch>;
  /**
   * Called after the last batch. Returns the end of the last batch from which a tombstone or marker was
   * removed, if any, for `PurgeTracker.purged`.
   */
  readonly purgedEnd: () => number | undefined;
}

export class SegmentRewriter {
  readonly batches: BatchCleaner;
  readonly #host: CleaningHost;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #ioQuota = new TokenBucket();

  constructor(host: CleaningHost) {
    const { context } = host;
    this.#host = host;
    this.#context = context;
    this.#state = host.state;
    this.#ioQuota.setRate(context.cleaner.ioBytesPerSecond, context.clock.monotonicMs());
    this.batches = new BatchCleaner(context);
  }

  /** Returns the segments with the sizes that `groupSegments` needs. */
  async measure({ segments, endOffset }: LogPrefix): Promise<GroupedSegment[]> {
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

  /** Finds the aborted transactions of the segment, before its batches are read. */
  async enter(transactions: CleanedTransactions, segment: Segment, endOffset: number): Promise<void> {
    const range = { from: segment.baseOffset, upTo: endOffset };
    transactions.enter(await findAbortedTransactions(this.#context, this.#state, range));
  }

  /** Returns the segments that replace the group, or undefined if interrupted. */
  async rewrite(
    grouped: readonly GroupedSegment[],
    rules: RewriteRules,
  ): Promise<readonly Segment[] | undefined> {
    const group = grouped.map(({ segment }) => segment);
    const cleaned = await CleanedSegment.begin(this.#context, this.#state, group);
    let isSynced = false;
    try {
      let isChanged = group.length > 1;
      const add = (batch: Uint8Array, kept: CleanedBatch): Promise<void> | undefined => {
        if (kept !== batch) isChanged = true;
        return kept === undefined || cleaned.add(kept) ? undefined : this.#write(cleaned, kept);
      };
      for (const { segment, endOffset } of grouped) {
        await this.enter(rules.transactions, segment, endOffset);
        const isDone = await this.eachBatch(segment, (batch) => {
          const kept = rules.clean(batch, cleaned.segment);
          return kept instanceof Promise ? kept.then((later) => add(batch, later)) : add(batch, kept);
        });
        if (!isDone) return undefined;
      }
      if (!isChanged) return group;
      await cleaned.finish();
      isSynced = true;
      const { segment } = cleaned;
      return (await this.#host.swap(group, segment, rules.purgedEnd())) ? [segment] : undefined;
    } finally {
      if (!isSynced) await cleaned.abandon();
    }
  }

  /** Whether a follower needs this batch to know the latest epoch and sequence of the producer. */
  isLastOfProducer({ producerId, producerEpoch, isControl, lastOffset }: BatchHeader): boolean {
    const { producers, flushedOffset } = this.#state;
    const entry = producerId < 0 ? undefined : producers.entry(producerId);
    if (entry === undefined) return false;
    // Use the producer's last synced batch, because later batches can still be rolled back.
    const last = entry.batches.findLast((batch) => batch.lastOffset < flushedOffset);
    // A transaction marker has raised the producer's epoch after its last data batch, so the marker is the
    // batch to keep.
    if (entry.transactionEpoch > (last?.epoch ?? -1)) {
      return isControl && producerEpoch === entry.transactionEpoch;
    }
    return last?.lastOffset === lastOffset;
  }

  /** Calls `visit` for each batch. The bytes are valid until the next call. Returns false if interrupted. */
  async eachBatch(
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
        if (this.batches.pause !== undefined) await this.batches.pause;
      }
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
}
