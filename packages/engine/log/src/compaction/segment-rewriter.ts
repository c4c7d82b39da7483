// Reads closed segments and replaces them with smaller ones, for one pass of compaction or thinning.
// Contract: it stays within `log.cleaner.io.max.bytes.per.second`, and never rewrites a batch with an invalid
// CRC. It writes nothing for a segment that neither changes nor is merged.

import { sleep, TokenBucket } from '@tidemark/async';
import { TidemarkError, type DiskFile } from '@tidemark/core';
import type { BatchHeader } from '@tidemark/record';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { findAbortedTransactions } from '../producer/aborted-transaction-search.ts';
import { BatchCleaner, type CleanedBatch } from './batch-cleaner.ts';
import { CleanedSegment, replacementFor } from './cleaned-segment.ts';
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
  readonly #startedMs: number;
  #isInterrupted = false;

  constructor(host: CleaningHost) {
    const { context } = host;
    this.#host = host;
    this.#context = context;
    this.#state = host.state;
    this.#startedMs = context.clock.monotonicMs();
    this.#ioQuota.setRate(context.cleaner.ioBytesPerSecond, this.#startedMs);
    this.batches = new BatchCleaner(context);
  }

  /**
   * Whether the pass must stop. This stays true even if the pass is wanted again, because batches may have
   * been skipped. No batch is read and no segment is replaced afterwards.
   */
  get isInterrupted(): boolean {
    return (this.#isInterrupted ||= !this.#host.isWanted());
  }

  get elapsedMs(): number {
    return this.#context.clock.monotonicMs() - this.#startedMs;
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
    const into = replacementFor(this.#state, group);
    let cleaned = group.length > 1 ? await CleanedSegment.begin(this.#context, into, group) : undefined;
    let unchangedBytes = 0;
    const write = (kept: CleanedBatch): Promise<void> | undefined =>
      kept === undefined || cleaned!.add(kept) ? undefined : this.#write(cleaned!, kept);
    // A single segment gets a new file only at its first change. The batches before that are read again.
    const beginWith = async (kept: CleanedBatch): Promise<void> => {
      cleaned = await CleanedSegment.begin(this.#context, into, group);
      await this.eachBatch(group[0]!, write, () => into.sizeBytes === unchangedBytes);
      await write(kept);
    };
    const add = (batch: Uint8Array, kept: CleanedBatch): Promise<void> | undefined => {
      if (cleaned !== undefined) return write(kept);
      if (kept !== batch) return beginWith(kept);
      unchangedBytes += batch.length;
      return undefined;
    };
    let isSynced = false;
    try {
      for (const { segment, endOffset } of grouped) {
        await this.enter(rules.transactions, segment, endOffset);
        await this.eachBatch(segment, (batch) => {
          const kept = rules.clean(batch, into);
          return kept instanceof Promise ? kept.then((later) => add(batch, later)) : add(batch, kept);
        });
        if (this.isInterrupted) return undefined;
      }
      if (cleaned === undefined) return group;
      await cleaned.finish();
      isSynced = true;
      return (await this.#host.swap(group, into, rules.purgedEnd())) ? [into] : undefined;
    } finally {
      if (!isSynced) await cleaned?.abandon();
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

  /**
   * Calls `visit` for each batch, until `isDone` or the pass is interrupted. The bytes are valid until the
   * next call.
   */
  async eachBatch(
    segment: Segment,
    visit: (batch: Uint8Array) => Promise<void> | undefined,
    isDone = (): boolean => false,
  ): Promise<void> {
    if (isDone() || this.isInterrupted) return;
    const held = await this.#context.files.hold(segment.path);
    try {
      await this.#scan(segment, held.file, visit, isDone);
    } finally {
      await held.release();
    }
  }

  async #scan(
    segment: Segment,
    file: DiskFile,
    visit: (batch: Uint8Array) => Promise<void> | undefined,
    isDone: () => boolean,
  ): Promise<void> {
    const scanner = new BatchScanner(file, segment.sizeBytes, {
      checkCrc: true,
      expectedOffset: segment.baseOffset,
    });
    while (!isDone() && !this.isInterrupted) {
      const step = scanner.next();
      if (step === 'end') return;
      if (step === 'corrupt') {
        const where = `${segment.path} at byte ${scanner.position}`;
        throw new TidemarkError('CORRUPT_MESSAGE', `The batch in ${where} is damaged: ${scanner.fault}.`);
      }
      if (step === 'fill') {
        await scanner.fill();
        await this.throttle(scanner.filledBytes);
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
    await this.throttle(Math.min(before, 1024 * 1024));
  }

  /** Waits until the bytes that were read or written are within `log.cleaner.io.max.bytes.per.second`. */
  async throttle(bytes: number): Promise<void> {
    const { clock } = this.#context;
    this.#ioQuota.charge(bytes, clock.monotonicMs());
    for (;;) {
      const waitMs = this.#ioQuota.waitMs(clock.monotonicMs());
      if (waitMs === 0 || this.isInterrupted) return;
      await sleep(clock, Math.min(waitMs, THROTTLE_CHECK_MS));
    }
  }
}
