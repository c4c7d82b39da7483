// Cleans one log: runs a pass, replaces the segments, saves the first dirty offset and handles errors.
// Contract: a failed disk takes the folder offline. A full disk stops the pass and leaves the log unchanged.
// A log with data that cannot be cleaned is reported once and skipped until it is reopened, as in Kafka.

import { DiskError, failure, TidemarkError, type Failure } from '@tidemark/core';
import { storageError } from '../disk/disk-failure.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import type { Segment } from '../segment/segment.ts';
import type { CleanableRange } from './cleanable-range.ts';
import { cleanRange, type CleaningResult } from './cleaning-pass.ts';
import type { CleaningHost, LogPrefix } from './segment-rewriter.ts';
import { swapInCleanedSegment } from './segment-swap.ts';

/** With this share, the keys of a cleaning usually fit into memory. */
const MIN_SHARE = 1 / 128;

export type CleaningReport =
  | ({ readonly type: 'cleaned' | 'interrupted'; readonly name: string } & CleaningResult)
  | FailedPass;

type FailedPass =
  /** `postponed`: the disk is full. `overtaken`: the segments were removed in the meantime. */
  | { readonly type: 'postponed' | 'overtaken'; readonly name: string }
  | { readonly type: 'uncleanable'; readonly name: string; readonly failure: Failure };

type Pass<T> = (host: CleaningHost) => Promise<T>;

interface CleaningOptions {
  readonly isAllowed?: () => boolean;
  readonly memoryBytes?: number | undefined;
}

export interface CompactionHost {
  /** Whether the log is closed or being truncated. */
  isClosed(): boolean;
  /** Runs `work` without other concurrent maintenance. */
  exclusively<T>(work: () => Promise<T>): Promise<T>;
  removeLater(paths: readonly string[]): void;
  /** Writes the indexes of segments that have them only in memory, and the manifest. */
  finishIndexes(): Promise<void>;
}

export class LogCompaction {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #host: CompactionHost;
  #running: Promise<unknown> | undefined;
  #uncleanable: Failure | undefined;
  /**
   * The part of the usual number of dirty records that the next cleaning takes. Each cleaning that does not
   * complete halves it. Otherwise retention could interrupt the long search of a large log every time.
   */
  #share = 1;

  constructor(context: LogContext, state: LogState, host: CompactionHost) {
    this.#context = context;
    this.#state = state;
    this.#host = host;
  }

  get uncleanable(): Failure | undefined {
    return this.#uncleanable;
  }

  /** Resolves when no pass is running. A pass that is no longer wanted stops soon. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  clean(part: CleanableRange, nowMs: number, options: CleaningOptions): Promise<CleaningReport> {
    const { isAllowed, memoryBytes = this.#context.cleaner.dedupeBufferBytes } = options;
    return this.runPass(
      part,
      async (host): Promise<CleaningReport> => {
        await this.#begin(part.firstDirtyOffset, host.isWanted);
        if (part.held !== undefined) await this.#beginBehindHeld(part.endOffset, host.isWanted);
        const share = this.#share;
        this.#share = Math.max(MIN_SHARE, share / 2);
        const result = await cleanRange(host, part, nowMs, { share, memoryBytes });
        if (result.isComplete) this.#share = Math.min(1, share * 2);
        if (result.isComplete) await this.#finish(result.firstDirtyOffset, host.isWanted);
        return { type: result.isComplete ? 'cleaned' : 'interrupted', name: this.#state.name, ...result };
      },
      isAllowed,
    );
  }

  /** Lets `pass` replace the segments of `part`, after any running pass, and only while `isAllowed`. */
  async runPass<T>(part: LogPrefix, pass: Pass<T>, isAllowed = (): boolean => true): Promise<T | FailedPass> {
    while (this.#running !== undefined) await this.#running;
    // A closed log must not touch its files, because the directory may belong to a new log of the same name
    // by now.
    if (this.#state.isReleased) return { type: 'overtaken', name: this.#state.name };
    const cleaning = this.#run(part, pass, isAllowed);
    this.#running = cleaning.then(
      () => undefined,
      () => undefined,
    );
    try {
      return await cleaning;
    } finally {
      this.#running = undefined;
    }
  }

  async #run<T>(part: LogPrefix, pass: Pass<T>, isAllowed: () => boolean): Promise<T | FailedPass> {
    const { segments } = this.#state;
    let { truncations } = this.#state;
    let expected: readonly Segment[] = part.segments;
    const isWanted = (): boolean =>
      isAllowed() &&
      this.#context.offline === undefined &&
      !this.#context.isStopping &&
      !this.#host.isClosed() &&
      this.#state.truncations === truncations &&
      segments.isRun(expected);
    const swap: CleaningHost['swap'] = (old, cleaned, purgedEnd) =>
      this.#host.exclusively(async () => {
        if (!isWanted() || !(await this.#swap(old, cleaned, purgedEnd))) return false;
        ({ truncations } = this.#state);
        expected = expected.flatMap((each) =>
          each === old[0] ? [cleaned] : old.includes(each) ? [] : [each],
        );
        await this.#host.finishIndexes();
        return true;
      });
    const host = { context: this.#context, state: this.#state, isWanted, swap };
    try {
      return await pass(host);
    } catch (error) {
      return this.#failed(error, isWanted());
    }
  }

  /**
   * Replaces the old segments with the cleaned one. A disk error takes the folder offline, because a partial
   * swap leaves memory and disk inconsistent until the folder is reopened.
   */
  async #swap(old: readonly Segment[], cleaned: Segment, purgedEnd: number | undefined): Promise<boolean> {
    try {
      const removed = await swapInCleanedSegment(this.#context, this.#state, old, cleaned, purgedEnd);
      if (removed !== undefined) this.#host.removeLater(removed);
      return removed !== undefined;
    } catch (error) {
      if (error instanceof DiskError) this.#context.goOffline(error);
      throw error;
    }
  }

  /**
   * Before the first compaction of a log, persists a first dirty offset for it. That checkpoint entry tells
   * recovery to accept gaps between the segments.
   */
  async #begin(firstDirtyOffset: number, isWanted: () => boolean): Promise<void> {
    const { name } = this.#state;
    if (this.#context.firstDirtyOffset(name) === undefined) await this.#finish(firstDirtyOffset, isWanted);
  }

  /**
   * Persists the end of the range that is about to be compacted around held records (`CleanableRange.held`),
   * because the first dirty offset does not advance past a held record. After an unclean election, a follower
   * needs this offset to know that it cannot truncate into the range.
   */
  async #beginBehindHeld(endOffset: number, isWanted: () => boolean): Promise<void> {
    await this.#host.exclusively(async () => {
      if (isWanted()) await this.#context.raiseCompactedEnd(this.#state.name, endOffset);
    });
  }

  async #finish(firstDirtyOffset: number, isWanted: () => boolean): Promise<void> {
    await this.#host.exclusively(async () => {
      // Skip the save if the pass was interrupted. A truncation may have lowered the first dirty offset in
      // the meantime.
      if (!isWanted()) return;
      await this.#context.saveFirstDirtyOffset(this.#state.name, firstDirtyOffset);
    });
  }

  #failed(error: unknown, isWanted: boolean): FailedPass {
    const { name } = this.#state;
    const cause = error instanceof TidemarkError ? error.cause : error;
    if (cause instanceof DiskError && cause.code === 'ENOENT' && !isWanted) {
      // Retention or a deletion has removed the segments in the meantime.
      return { type: 'overtaken', name };
    }
    if (cause instanceof DiskError) {
      if (this.#context.handleDiskError(cause) === 'offline') throw storageError(cause);
      this.#context.warn(`The disk is full. ${name} will be compacted when there is space.`, error);
      return { type: 'postponed', name };
    }
    // If the folder is offline, the error says nothing about the contents of this log.
    if (!(error instanceof TidemarkError) || this.#context.offline !== undefined) throw error;
    if (error.error === 'CORRUPT_MESSAGE') this.#state.isDamageSuspected = true;
    this.#uncleanable = failure(error.error, error.detail);
    this.#context.warn(`The log ${name} can no longer be compacted. ${error.detail}`, error);
    return { type: 'uncleanable', name, failure: this.#uncleanable };
  }
}
