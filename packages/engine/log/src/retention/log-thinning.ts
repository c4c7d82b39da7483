// Ordinary retention only moves the log start offset, so it stops at the first record that must be kept.
// Thinning removes the expired records after that record that are no longer needed, and leaves offset gaps.
//
// Contract: thinning changes only closed segments below the last stable offset and the durable recovery
// point. In a compacted log, it removes only records that a later record has replaced. Otherwise an old value
// that is kept could become the latest value of its key again.

import type { Offset } from '@tidemark/core';
import type { LogWriter } from '../append/log-writer.ts';
import type { CleanableRange } from '../compaction/cleanable-range.ts';
import type { LogCompaction } from '../compaction/log-compaction.ts';
import type { LogPrefix } from '../compaction/segment-rewriter.ts';
import { isCompacted } from '../log-config.ts';
import type { LogContext } from '../log-context.ts';
import type { LogMaintenance } from '../log-maintenance.ts';
import { lastStableOffset, type LogState } from '../log-state.ts';
import type { LogRetention } from './log-retention.ts';
import { ThinningPass } from './thinning-pass.ts';
import { countWorthThinning, type ThinningSets } from './thinning-plan.ts';

export interface ThinningRequest extends ThinningSets {
  /** The wall clock. */
  readonly nowMs: number;
  readonly highWatermark: Offset;
  /**
   * Records below this offset remain in the object store, so thinning removes only their local copy. Default:
   * 0.
   */
  readonly offloadedEnd?: number;
}

export interface CompactionRequest extends Pick<ThinningRequest, 'highWatermark' | 'needed' | 'nowMs'> {
  /**
   * The `visitedEnd` that the previous call of `compact` has returned, or 0. Segments below it do not trigger
   * another pass.
   */
  readonly visitedEnd: number;
}

interface LogParts {
  readonly writer: LogWriter;
  readonly maintenance: LogMaintenance;
  readonly retention: LogRetention;
  readonly compaction: LogCompaction;
  readonly cleanablePart: (
    nowMs: number,
    endOffset: Offset,
    visitedEnd: number,
  ) => Promise<CleanableRange | undefined>;
}

export class LogThinning {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #parts: LogParts;
  #pauses = 0;
  /** Identifies the call of `run` or `compact` that may still replace segments. */
  #current: ThinningRequest | CompactionRequest | undefined;
  #pass: Promise<unknown> | undefined;
  #passes = { count: 0, endOffset: 0 };
  #offloadedEnd: number;

  constructor(context: LogContext, state: LogState, parts: LogParts) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
    this.#offloadedEnd = context.offloadedEnd(state.name);
  }

  /**
   * Below this offset, a gap in the log can stand for records that exist only in the object store. The offset
   * is persisted locally before such a gap is created, because the broker's cluster metadata can be older
   * than the log on its disk.
   */
  get offloadedEnd(): number {
    return this.#offloadedEnd;
  }

  /** Durably raises {@link offloadedEnd} to `offset`. Rejects if the disk is full or fails. */
  async raiseOffloadedEnd(offset: number): Promise<void> {
    const { name, isReleased } = this.#state;
    if (offset <= this.#offloadedEnd || isReleased) return;
    await this.#context.raiseOffloadedEnd(name, offset);
    // Read the stored offset again, because `clearOffloadedEnd` may have been called during the write.
    this.#offloadedEnd = Math.max(this.#offloadedEnd, Math.min(offset, this.#context.offloadedEnd(name)));
  }

  /** Call this when the records in the object store were deleted on purpose. */
  clearOffloadedEnd(): void {
    this.#context.clearOffloadedEnd(this.#state.name);
    this.#offloadedEnd = 0;
  }

  /**
   * The number of passes since the log was opened, and the highest offset up to which any of them may have
   * removed records. Callers use it to invalidate what they have cached of the log below `endOffset`.
   */
  get passes(): { readonly count: number; readonly endOffset: number } {
    return this.#passes;
  }

  /** The offset up to which `run` would thin the log; 0 if that would free too little. */
  plannedEnd(request: ThinningRequest): Promise<number> {
    const { maintenance, retention, compaction } = this.#parts;
    return maintenance.run(async () => {
      const { config, segments } = this.#state;
      if (maintenance.isStopped || isCompacted(config) || compaction.uncleanable !== undefined) return 0;
      const stableEnd = lastStableOffset(this.#state, request.highWatermark);
      const expiredEnd = (await retention.expiredSegments(request.nowMs, stableEnd)).endOffset;
      const expired = segments
        .all()
        .filter(({ baseOffset }) => baseOffset < expiredEnd)
        .map(({ baseOffset, sizeBytes }, index) => ({
          baseOffset,
          sizeBytes,
          endOffset: segments.endOffsetOf(index, this.#state.nextOffset),
        }))
        .filter(({ endOffset }) => endOffset <= stableEnd);
      return expired[countWorthThinning(expired, request) - 1]?.endOffset ?? 0;
    });
  }

  /**
   * Removes the expired records that are not in `request.needed`, if that frees enough space. Resolves with
   * the offset up to which the log was thinned, or with 0. Calls must not overlap, and `needed` must be
   * computed in the same turn of the event loop as this call. Rejects with KAFKA_STORAGE_ERROR if the disk
   * fails.
   */
  async run(request: ThinningRequest, isWanted = (): boolean => true): Promise<number> {
    if (this.#isBusy || isCompacted(this.#state.config)) return 0;
    this.#current = request;
    const { truncations } = this.#state;
    const isAllowed = (): boolean => this.#current === request && isWanted();
    const endOffset = await this.plannedEnd(request);
    const part = endOffset === 0 ? undefined : await this.#closeSegments(endOffset);
    if (part === undefined || !isAllowed() || this.#state.truncations !== truncations) return 0;
    const pass = this.#parts.compaction.runPass(
      part,
      async (host) => {
        await this.raiseOffloadedEnd(Math.min(part.endOffset, request.offloadedEnd ?? 0));
        return new ThinningPass(host, request.needed).run(part);
      },
      isAllowed,
    );
    const outcome = await this.#track(pass, endOffset);
    return typeof outcome === 'number' ? outcome : 0;
  }

  /**
   * The counterpart of `run` for a compacted log: compacts the log, but keeps the records in
   * `request.needed`. Resolves with undefined if no pass was due or the pass did not complete.
   */
  async compact(
    request: CompactionRequest,
    isWanted = (): boolean => true,
  ): Promise<{ readonly mappedEnd: number; readonly visitedEnd: number } | undefined> {
    if (this.#isBusy) return undefined;
    this.#current = request;
    const { needed, nowMs, highWatermark, visitedEnd } = request;
    const isAllowed = (): boolean => this.#current === request && isWanted();
    // Stop at the offset from which all records are needed. A backup needs all records from its cut offset
    // on, and they must not cause the removal of earlier values with the same keys.
    const limit = Math.min(highWatermark, needed.completeFrom) as Offset;
    const part = await this.#parts.cleanablePart(nowMs, limit, visitedEnd);
    if (part?.isDue !== true || needed.complement().next(needed.first) >= part.endOffset || !isAllowed())
      return undefined;
    const pass = this.#parts.compaction.clean({ ...part, held: needed }, nowMs, { isAllowed });
    const report = await this.#track(pass, part.endOffset);
    return report.type === 'cleaned'
      ? { mappedEnd: report.mappedEnd, visitedEnd: part.endOffset }
      : undefined;
  }

  get #isBusy(): boolean {
    return this.#pauses > 0 || this.#pass !== undefined;
  }

  async #track<T>(pass: Promise<T>, endOffset: number): Promise<T> {
    this.#pass = Promise.allSettled([pass]);
    await this.#pass;
    this.#pass = undefined;
    this.#passes = { count: this.#passes.count + 1, endOffset: Math.max(this.#passes.endOffset, endOffset) };
    return pass;
  }

  /** Interrupts a running pass, and then runs `work`, during which no record is thinned out. */
  async pausedDuring<T>(work: () => Promise<T>): Promise<T> {
    this.#current = undefined;
    this.#pauses += 1;
    try {
      if (this.#pass !== undefined) await this.#pass;
      return await work();
    } finally {
      this.#pauses -= 1;
    }
  }

  /**
   * Rolls and checkpoints the log as far as necessary. Returns the segments below `endOffset` that can be
   * replaced.
   */
  async #closeSegments(endOffset: number): Promise<LogPrefix | undefined> {
    const { writer, maintenance } = this.#parts;
    const { name, segments } = this.#state;
    await maintenance.run(async () => {
      if (!maintenance.isStopped && segments.active.baseOffset < endOffset) await writer.rollIdle();
    });
    await maintenance.checkpoint();
    return maintenance.run(async () => {
      if (maintenance.isStopped) return undefined;
      const limit = Math.min(endOffset, await this.#context.durableRecoveryPoint(name));
      const count = segments.all().findLastIndex((next) => next.isCreated && next.baseOffset <= limit);
      if (count <= 0) return undefined;
      return { segments: segments.slice(0, count), endOffset: segments.at(count)!.baseOffset };
    });
  }
}
