// Decides which part of a log retention, DeleteRecords and compaction may work on, and rolls the active
// segment for them. Contract: retention and compaction stop at the last stable offset, DeleteRecords at the
// acknowledgeable end. `PartitionLog` documents the methods.

import { failure, type Failure, type Offset } from '@tidemark/core';
import type { LogWriter } from './append/log-writer.ts';
import { findCleanableRange, firstDirtyOffsetOf, type CleanableRange } from './compaction/cleanable-range.ts';
import { LogCompaction } from './compaction/log-compaction.ts';
import { hasRetention, isCompacted, maxSegmentMs } from './log-config.ts';
import { logClosedFailure, type LogContext } from './log-context.ts';
import type { LogFiles } from './log-files.ts';
import type { BackgroundWork, LogMaintenance } from './log-maintenance.ts';
import { lastStableOffset, type LogState } from './log-state.ts';
import type { TimeLookup } from './read/time-lookup.ts';
import { LogRetention, NOTHING_EXPIRED, type ExpiredSegments } from './retention/log-retention.ts';
import { LogThinning } from './retention/log-thinning.ts';
import type { RetentionLimits } from './retention/retention.ts';
import { sizeFrom } from './segment/size-from.ts';

interface LogParts {
  readonly writer: LogWriter;
  readonly maintenance: LogMaintenance;
  readonly times: TimeLookup;
  readonly files: LogFiles;
}

export class LogCleanup implements BackgroundWork {
  readonly compaction: LogCompaction;
  readonly thinning: LogThinning;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #writer: LogWriter;
  readonly #maintenance: LogMaintenance;
  readonly #times: TimeLookup;
  readonly #files: LogFiles;
  readonly #retention: LogRetention;

  constructor(context: LogContext, state: LogState, { writer, maintenance, times, files }: LogParts) {
    this.#context = context;
    this.#state = state;
    this.#writer = writer;
    this.#maintenance = maintenance;
    this.#times = times;
    this.#files = files;
    this.#retention = new LogRetention(context, state, times, files);
    this.compaction = new LogCompaction(context, state, {
      ...maintenance.host,
      removeLater: (paths) => this.#retention.removeLater(paths),
      finishIndexes: async () => {
        await files.attempt('The indexes of cleaned segments', () => files.finishRolled());
      },
    });
    const parts = { writer, maintenance, retention: this.#retention, compaction: this.compaction };
    this.thinning = new LogThinning(context, state, {
      ...parts,
      cleanablePart: this.cleanablePart.bind(this),
    });
  }

  idle(): Promise<void> {
    return this.compaction.idle();
  }

  cancelTimers(): void {
    this.#retention.cancel();
  }

  deleteRecordsBefore(
    offset: Offset,
  ): Promise<{ readonly ok: true; readonly logStartOffset: Offset } | Failure> {
    return this.#maintenance.run(async () => {
      if (this.#state.isReleased) return logClosedFailure(this.#state.name);
      if (offset > this.#writer.acknowledgeable) {
        const message = `Offset ${offset} is above the end of ${this.#state.name}, ${this.#writer.acknowledgeable}.`;
        return failure('OFFSET_OUT_OF_RANGE', message);
      }
      await this.#retention.startAt(offset);
      return { ok: true, logStartOffset: this.#state.logStartOffset as Offset };
    });
  }

  async runRetention(nowMs: number, highWatermark: Offset, keptFrom: () => number): Promise<number> {
    const { config } = this.#state;
    if (hasRetention(config) && this.#state.segments.hasUnknown)
      await this.#times.learnUntimed(nowMs - config.retentionMs);
    return this.#maintenance.run(async () => {
      if (this.#maintenance.isStopped) return 0;
      // Producers expire by the monotonic clock. A jump of the wall clock could otherwise expire an active
      // producer, whose skipped or repeated records would then go undetected.
      const monotonicMs = this.#context.clock.monotonicMs();
      if (this.#state.producers.expire(monotonicMs, this.#state.config.producerIdExpirationMs))
        this.#files.outdateProducers();
      // Retention stops at the last stable offset. Kafka stops at the high watermark, and so can delete part
      // of a transaction that is committed later.
      const stable = lastStableOffset(this.#state, highWatermark);
      const limit = Math.min(stable, this.#writer.acknowledgeable, this.#state.flushedOffset);
      if (await this.#retention.isActiveExpired(nowMs, limit)) {
        await this.#writer.journaled.syncSegments();
        await this.#writer.rollIdle();
      }
      return this.#retention.run(
        nowMs,
        Math.min(limit, this.#state.syncedOffset),
        () => this.#writer.queue.revertible,
        keptFrom,
      );
    });
  }

  async expiredSegments(
    nowMs: number,
    endOffset: Offset,
    limits?: RetentionLimits,
  ): Promise<ExpiredSegments> {
    const { config, segments } = this.#state;
    if (!hasRetention(config)) return NOTHING_EXPIRED;
    if (segments.hasUnknown) await this.#times.learnUntimed(nowMs - config.retentionMs);
    return this.#maintenance.run(async () => {
      if (this.#maintenance.isStopped) return NOTHING_EXPIRED;
      return this.#retention.expiredSegments(nowMs, lastStableOffset(this.#state, endOffset), limits);
    });
  }

  async prepareCleaning(): Promise<void> {
    if (this.#context.isStopping) return;
    const needsCheckpoint = await this.#maintenance.run(async () => {
      if (this.#maintenance.isStopped) return false;
      const { name, segments, nextOffset } = this.#state;
      const dirty = sizeFrom(segments, firstDirtyOffsetOf(this.#context, this.#state), nextOffset);
      if (dirty.estimatedBytes <= segments.active.sizeBytes) await this.#writer.roll();
      return (await this.#context.durableRecoveryPoint(name)) < segments.active.baseOffset;
    });
    if (needsCheckpoint) await this.#maintenance.checkpoint();
  }

  async cleanablePart(
    nowMs: number,
    highWatermark: Offset,
    visitedEnd = 0,
  ): Promise<CleanableRange | undefined> {
    const { minCompactionLagMs = 0 } = this.#state.config;
    const mayWait = isCompacted(this.#state.config) && minCompactionLagMs > 0;
    if (mayWait && this.#state.segments.hasUnknown) {
      const firstDirtyOffset = this.#context.firstDirtyOffset(this.#state.name);
      await this.#times.learnUntimed(nowMs - minCompactionLagMs, firstDirtyOffset);
    }
    return this.#maintenance.run(async () => {
      const { config } = this.#state;
      if (this.#maintenance.isStopped) return undefined;
      if (!isCompacted(config) || this.compaction.uncleanable !== undefined) return undefined;
      // Roll an active segment that has exceeded its maximum age. Normally the next append does that, but in
      // an idle log the segment would stay active and never be compacted. Kafka does not roll in this case.
      const { active } = this.#state.segments;
      if (active.sizeBytes > 0 && active.ageMs(nowMs) > maxSegmentMs(config)) await this.#writer.rollIdle();
      const limit = Math.min(lastStableOffset(this.#state, highWatermark), this.#writer.acknowledgeable);
      return findCleanableRange(this.#context, this.#state, this.#times, limit, nowMs, visitedEnd);
    });
  }
}
