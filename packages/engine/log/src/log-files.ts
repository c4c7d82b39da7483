// Writes the partition's files besides the log itself in the background: leader epochs, indexes, producer
// snapshots and the manifest. Contract: `checkpoint` persists everything that recovery needs to start at the
// given offset: log, indexes, epochs and producer state.

import { invariant, TidemarkError } from '@tidemark/core';
import type { RollSnapshot } from './append/commit-queue.ts';
import { replaceFile } from './disk/atomic-file.ts';
import { encodeEpochCheckpoint } from './disk/checkpoint-file.ts';
import type { LogContext } from './log-context.ts';
import type { LogState } from './log-state.ts';
import { rebuildProducers } from './producer/producer-rebuild.ts';
import { encodeProducerSnapshot } from './producer/producer-snapshot.ts';
import { ProducerState } from './producer/producer-state.ts';
import { listSnapshots, removeStraySnapshots, writeSnapshot } from './producer/snapshot-files.ts';
import { LEADER_EPOCH_FILE } from './disk/segment-files.ts';
import { openForWriting } from './segment/segment-opening.ts';
import type { Segment } from './segment/segment.ts';

/** The end of a log at some time. */
interface LogPosition {
  readonly segment: Segment;
  readonly sizeBytes: number;
  /** The value of `LogState.truncations` at that time, which reveals later truncations and segment swaps. */
  readonly truncations: number;
}

/** The state that a checkpoint saves once the log is synced up to `offset`. */
export interface Checkpoint {
  readonly offset: number;
  readonly producers: Uint8Array;
  readonly position: LogPosition;
}

export class LogFiles {
  readonly #context: LogContext;
  readonly #state: LogState;
  /**
   * Snapshots captured when a segment rolled, written once the log below them is synced. Limited by the
   * number of rolls between two syncs.
   */
  #rollSnapshots: RollSnapshot[] = [];
  #snapshotOffset = -1;
  /**
   * The log position up to which the indexes, epochs and producer snapshot are saved. Undefined if one of
   * these files is missing, or outdated for another reason than appends.
   */
  #saved: LogPosition | undefined;

  /**
   * `unsavedBytes` is the size of the batches at the log end that no checkpoint covers. See
   * `RecoveredLog.unsavedBytes`.
   */
  constructor(context: LogContext, state: LogState, unsavedBytes: number | undefined) {
    this.#context = context;
    this.#state = state;
    const end = this.#endPosition();
    this.#saved =
      unsavedBytes === undefined ? undefined : { ...end, sizeBytes: end.sizeBytes - unsavedBytes };
  }

  rolled(snapshots: readonly RollSnapshot[]): void {
    this.#rollSnapshots.push(...snapshots);
  }

  get hasRolled(): boolean {
    return this.#rollSnapshots.length > 0;
  }

  /** Drops snapshots above the truncation offset. */
  truncated(offset: number): void {
    this.#rollSnapshots = this.#rollSnapshots.filter((snapshot) => snapshot.offset <= offset);
    if (this.#snapshotOffset > offset) this.#snapshotOffset = -1;
  }

  /**
   * Writes the indexes and snapshots of rolled and synced segments, then releases their memory and file
   * handles.
   */
  async finishRolled(): Promise<void> {
    await this.#finishRolled();
    await this.#state.manifest.save(this.#state);
  }

  /**
   * Call this after the log start offset has moved, or the manifest was withdrawn. On a full disk, the next
   * checkpoint saves it.
   */
  async saveManifest(): Promise<void> {
    await this.attempt('The manifest', () => this.#state.manifest.save(this.#state));
  }

  async #finishRolled(): Promise<void> {
    const { segments, syncedOffset, nextOffset } = this.#state;
    const { disk } = this.#context;
    for (const [index, segment] of segments.all().entries()) {
      const endOffset = segments.endOffsetOf(index, nextOffset);
      // A segment is final only once a record after it is synced. Until then, a failed write can revert the
      // roll and make the segment active again.
      if (segment === segments.active || endOffset >= syncedOffset) break;
      if (!hasUnsaved(segment)) continue;
      await this.#persist(segment, endOffset, true);
      await this.#letGo(segment);
    }
    const due = this.#rollSnapshots.filter(({ offset }) => offset <= syncedOffset);
    for (const { offset, bytes } of due) {
      await writeSnapshot(disk, this.#state.directory, offset, bytes);
      this.#rollSnapshots = this.#rollSnapshots.filter((snapshot) => snapshot.offset !== offset);
    }
  }

  /** Everything below the offset must be synced. Resolves when the checkpoint is durable. */
  async checkpoint({ offset, producers, position }: Checkpoint): Promise<void> {
    const { disk } = this.#context;
    const { name, segments, directory, syncedOffset } = this.#state;
    invariant(offset <= syncedOffset, 'a checkpoint is synced', { name, offset, syncedOffset });
    // There is nothing to save before the first segment file exists. Recovery would create a new log and
    // ignore the other files.
    if (segments.count === 1 && !segments.active.isCreated) return;
    await this.#finishRolled();
    for (const [index, segment] of segments.all().entries()) {
      if (!hasUnsaved(segment) || !segment.isCreated || segment.baseOffset > offset) continue;
      const endOffset = segments.endOffsetOf(index, Infinity);
      await this.#persist(segment, Math.min(offset, endOffset), endOffset <= offset);
    }
    await this.saveEpochs();
    await this.#state.manifest.save(this.#state);
    if (offset !== this.#snapshotOffset) {
      await writeSnapshot(disk, directory, offset, producers);
      this.#snapshotOffset = offset;
      const bases = new Set(segments.all().map(({ baseOffset }) => baseOffset));
      await removeStraySnapshots(disk, directory, (stray) => bases.has(stray));
    }
    this.#saved = position;
  }

  /**
   * Persists the producer state that an empty log starts with. Creates the segment's file, without which
   * recovery ignores snapshots.
   */
  async saveInitialProducers(): Promise<void> {
    const { segments, producers, directory, nextOffset } = this.#state;
    if (producers.size === 0 && !producers.forgottenAt(nextOffset).ranges?.length) return;
    const { active } = segments;
    const saved = this.#saved;
    this.#saved = undefined;
    const bytes = encodeProducerSnapshot(producers.snapshot(nextOffset));
    await this.#context.space.withReserve(async () => {
      await openForWriting(active, this.#state, this.#context);
      await writeSnapshot(this.#context.disk, directory, active.baseOffset, bytes);
    });
    this.#saved = saved;
  }

  /**
   * Makes sure that a producer snapshot exists at `offset`, where a segment begins or will begin. Call this
   * before the log start offset moves to or beyond `offset`, because recovery drops the earlier segments and
   * cannot rebuild the producer state from them. The snapshot that was captured when the segment rolled may
   * not be written yet, or may have been lost in a crash.
   *
   * Resolves with the offset below which segments can be removed. That is `offset`, unless the disk is full.
   * A damaged batch does not prevent the deletion.
   */
  async saveProducersBelow(offset: number): Promise<number> {
    const { disk, space, maxProducerIds } = this.#context;
    const { name, segments, directory } = this.#state;
    if (this.#state.producers.size === 0 || offset === segments.first.baseOffset) return offset;
    let savedOffset = segments.first.baseOffset;
    try {
      const saved = new Set(await listSnapshots(disk, directory));
      if (saved.has(offset)) return offset;
      // If the new snapshot cannot be written, fall back to the latest snapshot at a segment's base offset.
      // Recovery may begin at the start of the first segment, and then cannot use a snapshot inside it.
      const bases = segments.all().map(({ baseOffset }) => baseOffset);
      savedOffset = bases.findLast((base) => base < offset && saved.has(base)) ?? savedOffset;
      const producers = new ProducerState(maxProducerIds);
      await rebuildProducers(this.#context, { directory, segments, producers }, offset);
      const bytes = encodeProducerSnapshot(producers.snapshot(offset));
      await space.withReserve(() => writeSnapshot(disk, directory, offset, bytes));
      return offset;
    } catch (error) {
      const isDamaged = error instanceof TidemarkError;
      if (!isDamaged && this.#context.handleDiskError(error) === 'offline') throw error;
      const outcome = isDamaged ? 'are forgotten after a restart' : 'cannot be saved, so the records stay';
      this.#context.warn(`The producers of the records to delete from ${name} ${outcome}.`, error);
      return isDamaged ? offset : savedOffset;
    }
  }

  /**
   * Captures the current state for `checkpoint`. Returns undefined if the only unsaved change is fewer than
   * `minBytes` appended to the active segment. Replaying these bytes when the log is opened is cheaper than
   * writing and syncing five files.
   */
  capture(minBytes: number): Checkpoint | undefined {
    const { nextOffset, producers } = this.#state;
    const position = this.#endPosition();
    if (this.#unsavedBytes(position) < minBytes) return undefined;
    return {
      offset: nextOffset,
      producers: encodeProducerSnapshot(producers.snapshot(nextOffset)),
      position,
    };
  }

  /**
   * Call this after producers have expired. Without a new snapshot, recovery would find them again in the end
   * of the log.
   */
  outdateProducers(): void {
    this.#saved = undefined;
    this.#snapshotOffset = -1;
  }

  /**
   * Returns the number of bytes appended to the active segment since the last checkpoint. Returns Infinity if
   * anything else has changed, such as a roll or a truncation.
   */
  #unsavedBytes({ segment, sizeBytes, truncations }: LogPosition): number {
    const { segments, manifest } = this.#state;
    const saved = this.#saved;
    if (saved?.segment !== segment || saved.truncations !== truncations) return Infinity;
    if (this.hasRolled || segments.all().some((each) => each !== segment && hasUnsaved(each)))
      return Infinity;
    return manifest.describes(this.#state) ? sizeBytes - saved.sizeBytes : Infinity;
  }

  #endPosition(): LogPosition {
    const { segments, truncations } = this.#state;
    return { segment: segments.active, sizeBytes: segments.active.sizeBytes, truncations };
  }

  async saveEpochs(): Promise<void> {
    const { epochs, directory } = this.#state;
    if (!epochs.isDirty) return;
    epochs.isDirty = false;
    try {
      const bytes = encodeEpochCheckpoint(epochs.entries);
      await replaceFile(this.#context.disk, directory, LEADER_EPOCH_FILE, bytes);
    } catch (error) {
      epochs.isDirty = true;
      throw error;
    }
  }

  /**
   * Runs work that can be postponed. Reports errors and returns false if the disk is full. Other disk errors
   * take the folder offline.
   */
  async attempt(what: string, work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.#context.handleDiskError(error);
      this.#context.warn(`${what} of ${this.#state.name} could not be written and will be retried.`, error);
      return false;
    }
  }

  /**
   * Writes the segment's index entries below `endOffset`, and records their checksums for the manifest.
   * `isComplete` means that the segment was rolled and ends at `endOffset`.
   */
  async #persist(segment: Segment, endOffset: number, isComplete: boolean): Promise<void> {
    const { disk } = this.#context;
    const { baseOffset, directory } = segment;
    const sizeBytes = isComplete ? segment.sizeBytes : undefined;
    const indexes = await segment.indexes?.persist(disk, directory, endOffset);
    const aborted = await segment.aborted.persist(disk, endOffset);
    segment.stored = {
      baseOffset,
      endOffset,
      sizeBytes,
      indexes: indexes ?? segment.stored?.indexes,
      aborted,
    };
  }

  async #letGo(segment: Segment): Promise<void> {
    segment.indexes = undefined;
    segment.aborted.release();
    const { file } = segment;
    segment.file = undefined;
    await file?.release();
  }
}

/** Whether the segment has indexes in memory that its files may lack. */
const hasUnsaved = ({ indexes, aborted }: Segment): boolean => indexes !== undefined || aborted.isRebuilt;
