// Connects the stages of an append, and decides when the log is synced. Contract: the acknowledgeable end is
// the flushed offset with `flush.policy=ack` and the written offset with `os`. It decreases only through
// truncation.

import { NO_LIMIT } from '@tidemark/config';
import { type Failure, invariant, type Offset, TidemarkError, type Timer } from '@tidemark/core';
import type { LogContext } from '../log-context.ts';
import type { LogFiles } from '../log-files.ts';
import type { LogState } from '../log-state.ts';
import { AppendAdmission } from './admission.ts';
import { Appender } from './appender.ts';
import { CommitLoop } from './commit-loop.ts';
import { CommitQueue, type WriteGroup } from './commit-queue.ts';
import { JournaledWrites } from './journaled-writes.ts';
import { SyncLoop } from './sync-loop.ts';

export class LogWriter {
  readonly admission: AppendAdmission;
  readonly queue: CommitQueue;
  readonly appender: Appender;
  readonly sync: SyncLoop;
  readonly journaled: JournaledWrites;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #files: LogFiles;
  readonly #commit: CommitLoop;
  readonly #onRolledSynced: () => void;
  readonly #listeners = new Set<(endOffset: Offset) => void>();
  readonly #writtenListeners = new Set<(endOffset: Offset) => void>();
  #acknowledgeable: number;
  #recordsSinceFlush = 0;
  #flushTimer: Timer | undefined;

  /**
   * `onRolledSynced` is called after a sync if rolled segments are still waiting for their index and producer
   * snapshot files to be written.
   */
  constructor(context: LogContext, state: LogState, files: LogFiles, onRolledSynced: () => void) {
    this.#context = context;
    this.#state = state;
    this.#files = files;
    this.#onRolledSynced = onRolledSynced;
    this.#acknowledgeable = state.flushedOffset;
    this.admission = new AppendAdmission(context, state.name);
    this.queue = new CommitQueue(context.limits.maxWriteBytes);
    this.sync = new SyncLoop(context, state, () => this.#synced());
    this.journaled = new JournaledWrites(context, state, this.sync, () => this.#advance());
    this.#commit = new CommitLoop(context, state, this.queue, this.admission, {
      buffer: (group) => this.journaled.buffer(group),
      persist: (group) => this.#persist(group),
      onWritten: () => this.#written(),
      onRolledBack: (offset, error) => this.#rolledBack(offset, error),
    });
    this.appender = new Appender(context, state, this.queue, this.admission, () => this.#commit.kick());
  }

  get acknowledgeable(): number {
    return this.#acknowledgeable;
  }

  onAcknowledgeable(listener: (endOffset: Offset) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onWritten(listener: (endOffset: Offset) => void): () => void {
    this.#writtenListeners.add(listener);
    return () => this.#writtenListeners.delete(listener);
  }

  /** Resolves when no write is queued or in flight. */
  idle(): Promise<void> {
    return this.#commit.idle();
  }

  configChanged(): void {
    if (!this.admission.isClosed) this.applyFlushPolicy();
  }

  /** Syncs what is written if the policy requires it, and advances the acknowledgeable end. */
  applyFlushPolicy(): void {
    if (this.#state.config.flushPolicy === 'ack') this.sync.request();
    this.#advance();
  }

  /**
   * Call this when a truncation has ended, also if it has failed. Resumes the syncs that `sync.hold` has
   * paused.
   */
  truncated(): void {
    const { nextOffset } = this.#state;
    this.#acknowledgeable = Math.min(this.#acknowledgeable, nextOffset);
    this.#rolledBack(nextOffset, new TidemarkError('KAFKA_STORAGE_ERROR', 'The log was truncated.'));
    this.sync.release();
  }

  /**
   * Starts a new segment behind the queued appends. If that write fails, the commit loop reports the error
   * and reverts the roll.
   */
  async roll(): Promise<void> {
    await Promise.allSettled([this.appender.roll()]);
  }

  /** Starts a new segment without an append. Skipped while appends wait to be written. */
  async rollIdle(): Promise<void> {
    if (this.queue.isEmpty && this.appender.roll() !== undefined) await this.#commit.idle();
  }

  /** Rejects all pending operations. */
  abandon(cause: Failure): void {
    const error = TidemarkError.from(cause);
    this.cancelFlushTimer();
    this.#commit.abandon(error);
    this.sync.rejectAbove(-1, error);
  }

  cancelFlushTimer(): void {
    this.#flushTimer?.cancel();
    this.#flushTimer = undefined;
  }

  #persist(group: WriteGroup): void {
    const { config } = this.#state;
    const { snapshots, baseOffset, endOffset } = group;
    this.#files.rolled(snapshots);
    this.#recordsSinceFlush += endOffset - baseOffset;
    if (config.flushPolicy === 'ack') {
      if (!this.journaled.add(group)) this.sync.request();
    } else if (snapshots.length > 0 || this.#recordsSinceFlush >= config.flushMessages) {
      // As in Kafka, a rolled segment is flushed in the background.
      this.sync.request();
    } else this.#startFlushTimer();
    this.sync.wrote();
  }

  #written(): void {
    for (const listener of this.#writtenListeners) listener(this.#state.writtenOffset as Offset);
    this.#advance();
  }

  #startFlushTimer(): void {
    const { flushMs } = this.#state.config;
    if (flushMs === NO_LIMIT) return;
    this.#flushTimer ??= this.#context.clock.setTimer(flushMs, () => {
      this.#flushTimer = undefined;
      this.sync.request();
    });
  }

  #synced(): void {
    const { config, flushedOffset, writtenOffset } = this.#state;
    this.cancelFlushTimer();
    // Records that were written while the sync was running are not covered by it, so they count towards the
    // next sync.
    this.#recordsSinceFlush = writtenOffset - flushedOffset;
    if (this.#recordsSinceFlush > 0 && config.flushPolicy === 'os') this.#startFlushTimer();
    this.#advance();
    if (this.#files.hasRolled) this.#onRolledSynced();
  }

  #rolledBack(nextOffset: number, error: Error): void {
    this.#files.truncated(nextOffset);
    this.journaled.rolledBack();
    this.sync.rejectAbove(nextOffset, error);
  }

  #advance(): void {
    this.journaled.advance();
    const { config, flushedOffset, writtenOffset, nextOffset } = this.#state;
    invariant(flushedOffset <= writtenOffset && writtenOffset <= nextOffset, 'flushed <= written <= next');
    // After a change to `os`, the last writes under `ack` may not have reached the operating system yet.
    const awaitsFlush = config.flushPolicy === 'ack' || this.journaled.hasVolatileWrites;
    const end = awaitsFlush ? flushedOffset : writtenOffset;
    if (end <= this.#acknowledgeable) return;
    this.#acknowledgeable = end;
    for (const listener of this.#listeners) listener(end as Offset);
  }
}
