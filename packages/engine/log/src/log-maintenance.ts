// The operations on the files of a log besides appends and reads: checkpoints, truncation and closing.
// Contract: they run one at a time, also with those that other parts pass to `run`. A closed log no longer
// touches its directory.

import { Mutex } from '@tidemark/async';
import { DiskError, type Offset, type ProducerId, TidemarkError } from '@tidemark/core';
import type { LogWriter } from './append/log-writer.ts';
import { isCausedByFullDisk, isCausedByOpenFailure, storageError } from './disk/disk-failure.ts';
import { logClosedFailure, type LogContext } from './log-context.ts';
import type { LogFiles } from './log-files.ts';
import type { LogState } from './log-state.ts';
import { readProducerSnapshot, type ProducerSnapshot } from './producer/producer-snapshot.ts';
import { truncateFully, truncateLog } from './recovery/truncation.ts';

/**
 * When a log is closed, its indexes and producer state are saved only if it has grown by this multiple of
 * `checkpointBytes`, because a shutdown has a deadline. The records are always synced.
 */
const CLOSING_FACTOR = 16;

export interface LogStart {
  /** The first appended batch may begin as low as this offset if it contains the log start offset. */
  readonly firstBatchOffset?: Offset;
  /**
   * The initial producer state, from `LogProducers.snapshotAtStart` of a replica with the same log start
   * offset. Like a snapshot file, it is ignored if it is damaged.
   */
  readonly producers?: Uint8Array | undefined;
}

/** Work that runs beside the maintenance, and must end before the log is closed. */
export interface BackgroundWork {
  idle(): Promise<void>;
  cancelTimers(): void;
}

export class LogMaintenance {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #writer: LogWriter;
  readonly #files: LogFiles;
  readonly #onClosed: () => void;
  readonly #mutex = new Mutex();
  #isDiscarded = false;
  /**
   * Callbacks for compaction and search indexing. Both run concurrently with other maintenance, and take its
   * mutex only to replace files.
   */
  readonly host = {
    isClosed: (): boolean => this.#writer.admission.isClosed || this.#writer.admission.isTruncating,
    exclusively: <T>(work: () => Promise<T>): Promise<T> => this.run(work),
  };

  constructor(
    context: LogContext,
    state: LogState,
    writer: LogWriter,
    files: LogFiles,
    onClosed: () => void,
  ) {
    this.#context = context;
    this.#state = state;
    this.#writer = writer;
    this.#files = files;
    this.#onClosed = onClosed;
  }

  /** Whether the log is closing or its folder is offline. */
  get isStopped(): boolean {
    return this.#context.offline !== undefined || this.#writer.admission.isClosed;
  }

  /** Runs `work` under the maintenance mutex. Converts disk errors to KAFKA_STORAGE_ERROR. */
  run<T>(work: () => Promise<T>): Promise<T> {
    return this.#mutex.run(async () => {
      try {
        return await work();
      } catch (error) {
        throw storageError(error);
      }
    });
  }

  /** Writes the files of rolled segments in the background. */
  finishRolled(): void {
    void this.run(async () => {
      // By the time this runs, the directory may be gone or belong to another log of the same name.
      const isGone = this.#isDiscarded || this.#state.isReleased;
      if (this.#context.offline !== undefined || isGone) return;
      await this.#files.attempt('The indexes of rolled segments', () => this.#files.finishRolled());
    });
  }

  async inheritProducers(endProducerId: ProducerId): Promise<void> {
    if (endProducerId === 0 || this.#state.nextOffset > 0) return;
    await this.run(async () => {
      this.#state.producers.forgottenAt(0).add(0, endProducerId - 1);
      await this.#files.attempt('The producer state', () => this.#files.saveInitialProducers());
    });
  }

  truncateTo(offset: Offset): Promise<Offset> {
    return this.#exclusively(offset, async () => {
      if (offset < this.#state.logStartOffset) await this.#restartAt(offset);
      else if (offset < this.#state.nextOffset) await truncateLog(this.#context, this.#state, offset);
      else this.#state.epochs.truncateFromEnd(offset);
      await this.#restoreStartProducers();
    });
  }

  truncateFullyAndStartAt(
    offset: Offset,
    { firstBatchOffset = offset, producers }: LogStart,
  ): Promise<Offset> {
    return this.#exclusively(-1, async () => {
      await this.#restartAt(offset, firstBatchOffset, producers);
      await this.#files.attempt('The producer state', () =>
        this.#startWith(producers && readProducerSnapshot(producers)),
      );
    });
  }

  restoreStartProducers(): Promise<void> {
    return this.run(() => this.#restoreStartProducers());
  }

  async #restoreStartProducers(): Promise<void> {
    const { segments, producers, startProducers, nextOffset } = this.#state;
    if (segments.sizeBytes > 0 || producers.size > 0 || this.isStopped) return;
    try {
      await this.#startWith(await startProducers.load(nextOffset));
    } catch (error) {
      // A missing permission affects only this log, so it must not take the folder offline.
      if (!isCausedByOpenFailure(error)) this.#context.handleDiskError(error);
      this.#context.warn(
        `The producers of the deleted records of ${this.#state.name} may be forgotten.`,
        error,
      );
    }
  }

  /**
   * Saves the producer state for `offset`, or removes that of an earlier restart, and then empties the log.
   */
  async #restartAt(offset: Offset, firstBatchOffset = offset, producers?: Uint8Array): Promise<void> {
    const { startProducers } = this.#state;
    await this.#files.attempt('The producer state', () =>
      producers === undefined ? startProducers.remove() : startProducers.save(offset, producers),
    );
    this.#assertUsable();
    try {
      await truncateFully(this.#context, this.#state, offset, firstBatchOffset);
    } catch (error) {
      if (producers === undefined || !isCausedByFullDisk(error) || this.isStopped) throw error;
      // The producer state may have taken the last free space, and only the truncation frees more.
      await this.#restartAt(offset, firstBatchOffset);
    }
  }

  /** Makes the snapshot the producer state of the empty log. */
  async #startWith(snapshot: ProducerSnapshot | undefined): Promise<void> {
    if (snapshot === undefined) return;
    this.#state.producers.restore(snapshot, this.#state.nextOffset);
    await this.#files.saveInitialProducers();
  }

  async checkActiveSegment(): Promise<void> {
    const { segments, truncations } = this.#state;
    // Skip the check during a truncation, because a full truncation leaves the log without segments for a
    // moment.
    if (this.#writer.admission.isTruncating) return;
    const { active } = segments;
    if (!active.isCreated) return;
    await this.#files.attempt('The active segment', async () => {
      if ((await this.#context.disk.stat(active.path)) !== undefined) return;
      const isStable = !this.#writer.admission.isClosed && !this.#writer.admission.isTruncating;
      if (!isStable || segments.active !== active || this.#state.truncations !== truncations) return;
      this.#context.goOffline(new DiskError('ENOENT', active.path, 'append to the removed file'));
    });
  }

  async checkpoint(): Promise<void> {
    await this.run(async () => {
      if (this.isStopped) return;
      const { offset, syncedOffset } = this.#end();
      const checkpoint = this.#files.capture(this.#context.checkpointBytes);
      try {
        await this.#writer.sync.through(offset);
      } catch (error) {
        if (!(error instanceof TidemarkError)) throw error;
        this.#context.warn(`The checkpoint of ${this.#state.name} was skipped.`, error);
        return;
      }
      this.#context.raiseFlushedOffset(this.#state.name, syncedOffset);
      if (checkpoint === undefined) return;
      const done = await this.#files.attempt('The checkpoint', () => this.#files.checkpoint(checkpoint));
      if (done) this.#context.raiseRecoveryPoint(this.#state.name, syncedOffset);
    });
  }

  async close(background: BackgroundWork): Promise<void> {
    const { admission, sync } = this.#writer;
    if (admission.isClosed) return;
    admission.isClosed = true;
    await background.idle();
    await this.run(async () => {
      try {
        await this.#writer.idle();
        if (this.#context.offline === undefined) await this.#settle();
      } finally {
        await sync.idle();
        await this.#release(background);
      }
    });
  }

  async discard(background: BackgroundWork): Promise<void> {
    this.#writer.admission.isClosed = true;
    this.#isDiscarded = true;
    await background.idle();
    await this.run(async () => {
      try {
        await this.#writer.idle();
        if (this.#context.offline === undefined) await this.#writer.journaled.voidAll();
      } finally {
        await this.#writer.sync.idle();
        await this.#release(background);
      }
    });
  }

  async #settle(): Promise<void> {
    // The next log of this name knows nothing of the entries, so it could not void them.
    await this.#writer.journaled.voidAll();
    const { name, directory, segments } = this.#state;
    const { offset, syncedOffset } = this.#end();
    const checkpoint = this.#files.capture(this.#context.checkpointBytes * CLOSING_FACTOR);
    await this.#writer.sync.through(offset);
    // Sync the directory if necessary, because a segment file may have been created without any record that
    // would cause a sync. After a clean shutdown, recovery assumes that all directory entries are durable.
    await this.#writer.sync.idle();
    if (this.#state.isDirectoryDirty && this.#context.offline === undefined)
      await this.#context.disk.syncDirectory(directory);
    this.#context.raiseFlushedOffset(name, syncedOffset);
    if (checkpoint === undefined) return;
    segments.active.finishTimeIndex();
    await this.#files.checkpoint(checkpoint);
    this.#context.raiseRecoveryPoint(name, syncedOffset);
  }

  /** The end of all appends so far, and the offset to record once they are synced. */
  #end(): { readonly offset: number; readonly syncedOffset: number } {
    const { nextOffset, segments } = this.#state;
    // For an empty log, record the segment's base offset as synced rather than the log end. A follower's
    // first batch may begin below the log end, and if a crash tears that batch, recovery must not take it for
    // synced data.
    return {
      offset: nextOffset,
      syncedOffset: segments.sizeBytes === 0 ? segments.active.baseOffset : nextOffset,
    };
  }

  #assertUsable(): void {
    if (this.#state.isReleased) throw TidemarkError.from(logClosedFailure(this.#state.name));
    if (this.#context.offline !== undefined) throw TidemarkError.from(this.#context.offline);
  }

  /**
   * Runs a truncation without concurrent operations. Appends are rejected while it waits for its turn,
   * because the log end will change. It may remove the records from `keptEnd` on.
   */
  #exclusively(keptEnd: number, work: () => Promise<void>): Promise<Offset> {
    this.#writer.admission.truncations += 1;
    return this.run(async () => {
      try {
        this.#assertUsable();
        await this.#writer.idle();
        // A replay would bring back what is cut, and what stays may be durable only in the journal.
        if (keptEnd < this.#state.nextOffset) await this.#writer.journaled.voidAll();
        await this.#writer.sync.hold();
        // Check again, because the write or sync that was just awaited may have failed. The disk contents are
        // then unknown, so the log must not be truncated.
        this.#assertUsable();
        await work();
        // Saving the producer state may have taken the folder offline, after which nothing may be written.
        this.#assertUsable();
      } finally {
        this.#writer.truncated();
        this.#writer.admission.truncations -= 1;
      }
      await this.#files.attempt('The leader epochs', () => this.#files.saveEpochs());
      await this.#files.saveManifest();
      this.#writer.applyFlushPolicy();
      return this.#state.writtenOffset as Offset;
    });
  }

  async #release(background: BackgroundWork): Promise<void> {
    this.#writer.cancelFlushTimer();
    background.cancelTimers();
    this.#state.isReleased = true;
    this.#state.truncations += 1;
    this.#state.tail.clear();
    for (const segment of this.#state.segments.all()) {
      const { file } = segment;
      segment.file = undefined;
      await file?.release();
      await this.#context.indexes.retire(segment);
      await this.#context.files.forget(segment.path);
    }
    this.#context.producerBudget.remove(this.#state.producers);
    this.#onClosed();
  }
}
