// The asynchronous part of an append: one gathered write at a time, while later appends collect for the next
// one. Contract: a group is written completely or not at all. If the disk is full, the log is reverted to its
// state before the group and the partial write is truncated. Any other error takes the folder offline, and
// nothing more is written.

import { invariant } from '@tidemark/core';
import { DISK_FULL_MESSAGE, storageError } from '../disk/disk-failure.ts';
import { writeFully } from '../disk/write-fully.ts';
import { isOffline, type LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { openForWriting } from '../segment/segment-opening.ts';
import type { Segment } from '../segment/segment.ts';
import type { AppendAdmission } from './admission.ts';
import type { CommitQueue, WriteGroup } from './commit-queue.ts';

export interface CommitEvents {
  /** Returns true if the group was put into the buffer of its segment's file, which replaces the write. */
  buffer(group: WriteGroup): boolean;
  /** Called when a group is in that buffer or in the page cache, while its bytes are still valid. */
  persist(group: WriteGroup): void;
  /** Called after `persist`, when the group has left the queue. */
  onWritten(): void;
  /** Called when all queued appends from `nextOffset` on were reverted. */
  onRolledBack(nextOffset: number, error: Error): void;
}

export class CommitLoop {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #queue: CommitQueue;
  readonly #admission: AppendAdmission;
  readonly #events: CommitEvents;
  #running: Promise<void> | undefined;

  constructor(
    context: LogContext,
    state: LogState,
    queue: CommitQueue,
    admission: AppendAdmission,
    events: CommitEvents,
  ) {
    this.#context = context;
    this.#state = state;
    this.#queue = queue;
    this.#admission = admission;
    this.#events = events;
  }

  kick(): void {
    this.#running ??= this.#run();
  }

  /** Resolves when nothing is queued or in flight. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Rejects all pending appends without disk access, because the folder is offline. */
  abandon(error: Error): void {
    const groups = this.#queue.takeAll();
    if (groups.length > 0) this.#rollBack(groups, error);
    for (const group of groups) group.written.reject(error);
  }

  async #run(): Promise<void> {
    // Lets other appends of this event loop turn join the first write.
    await Promise.resolve();
    for (let group = this.#queue.take(); group !== undefined; group = this.#queue.take()) {
      if (isOffline(this.#context)) break;
      if (group.mayBuffer && this.#events.buffer(group)) {
        this.#written(group);
        continue;
      }
      try {
        // Recovery ends the log at a gap, so no bytes may stay in memory before a new segment.
        if (group.snapshots.length > 0) await group.mark.segment.file?.file.flush();
        for (const { segment, parts, position } of group.runs) {
          // An open file needs no await.
          const { file } = segment.file ?? (await openForWriting(segment, this.#state, this.#context));
          if (parts.length > 0) await writeFully(file, parts, position);
        }
      } catch (error) {
        await this.#failed(error);
        continue;
      }
      // The folder went offline in the meantime, which has already rejected the group.
      if (isOffline(this.#context)) break;
      this.#written(group);
    }
    this.#running = undefined;
  }

  #written(group: WriteGroup): void {
    const state = this.#state;
    invariant(group.baseOffset === state.writtenOffset, 'groups are written in order');
    state.writtenOffset = group.endOffset;
    for (const append of group.appends) {
      if (!append.isCached) state.tail.clear();
      else state.tail.add(append.bytes, append.baseOffset, append.endOffset, append.isOwned);
    }
    this.#events.persist(group);
    this.#queue.settle();
    this.#context.pendingBytes -= group.sizeBytes;
    invariant(this.#context.pendingBytes >= 0, 'pending bytes are released once');
    this.#admission.wrote();
    this.#events.onWritten();
    group.written.resolve();
  }

  async #failed(error: unknown): Promise<void> {
    // Going offline has already rejected the group in flight and all queued ones.
    if (this.#context.handleDiskError(error) === 'offline') return;
    const rejection = storageError(error);
    const groups = this.#queue.takeAll();
    if (this.#admission.onTruncating()) this.#context.warn(DISK_FULL_MESSAGE, error);
    const discarded = this.#rollBack(groups, rejection);
    // Capture the active segment now, because retention may roll the log before the partial write is
    // truncated.
    const { active } = this.#state.segments;
    try {
      await this.#truncate(discarded, active);
    } catch (cutError) {
      this.#context.goOffline(cutError);
    }
    this.#admission.full();
    for (const group of groups) group.written.reject(rejection);
  }

  /** Reverts the state in memory to before the first group. Returns the segments that no longer exist. */
  #rollBack(groups: readonly WriteGroup[], error: Error): Segment[] {
    const first = groups[0]!;
    const { segments, producers, epochs } = this.#state;
    const kept = segments.all().indexOf(first.mark.segment);
    invariant(kept >= 0, 'the segment of a pending write is in the log');
    invariant(first.baseOffset === this.#state.writtenOffset, 'only unwritten appends are reverted');
    const discarded = segments.removeAfter(kept);
    first.mark.segment.restore(first.mark);
    producers.rollback(first.baseOffset);
    epochs.truncateFromEnd(first.baseOffset);
    // `truncateFromEnd` also removes an epoch that began at this offset and had no records yet. Restore that
    // epoch, because it is still the leader's current one.
    if (first.epochBefore !== undefined) epochs.assign(first.epochBefore.epoch, first.baseOffset);
    this.#state.nextOffset = first.baseOffset;
    for (const group of groups) this.#context.pendingBytes -= group.sizeBytes;
    this.#events.onRolledBack(first.baseOffset, error);
    return discarded;
  }

  async #truncate(discarded: readonly Segment[], active: Segment): Promise<void> {
    const { disk, files } = this.#context;
    for (const segment of discarded.toReversed()) {
      if (!segment.isCreated) continue;
      await segment.file?.release();
      segment.file = undefined;
      await files.forget(segment.path);
      await disk.removeFile(segment.path);
      this.#state.isDirectoryDirty = true;
    }
    if (active.isCreated) {
      active.file ??= await files.hold(active.path);
      await active.file.file.truncate(active.sizeBytes);
    }
  }
}
