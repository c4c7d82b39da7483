// Decides when the changes of a share partition are written, and which callers each write answers.
//
// Every change takes two steps. An append puts it into the queue's event log, which makes it durable. A later
// checkpoint copies it to `__share_group_state`. A group that is not a queue has no event log, so its appends
// do nothing, and its callers wait for the checkpoint.
//
// Contract: one append and one checkpoint can run at a time. If either fails, the owner calls `close`. Each
// waiter is returned exactly once: in an append, in a checkpoint, or by `close`.

import { invariant, type ShardTime } from '@tidemark/core';
import type { JobOutcome } from '../events/job-outcomes.ts';
import type { SharePartition } from '../share-partition.ts';
import { rewindStateChange } from '../share-seek.ts';
import { redeliveryStateChange } from './loaded-state.ts';
import { mergeChanges, type ShareStateChange } from './share-state.ts';

/** A request to deliver records again, from a redelivery or a backward seek. */
export interface Reopening {
  /** The offsets of the finished records to deliver again. */
  readonly offsets: readonly number[];
  /** If set, all records from this offset on become available as if they had never been delivered. */
  readonly rewindOffset?: number | undefined;
}

export interface StateAppend<Waiter> {
  readonly outcomes: readonly JobOutcome[];
  readonly change: ShareStateChange | undefined;
  /** Set if the next checkpoint rewinds the group to this offset, which revokes the locks from there on. */
  readonly rewindOffset: number | undefined;
  readonly waiters: readonly Waiter[];
}

export interface StateCheckpoint<Waiter> {
  /** The change to write, or undefined if the stored checkpoint is up to date. */
  readonly change: ShareStateChange | undefined;
  /**
   * Whether this checkpoint makes finished records available again. The state in memory is then outdated, so
   * no write follows and the owner must reload the state.
   */
  readonly isLast: boolean;
  readonly waiters: readonly Waiter[];
}

/** A checkpoint is due after this time or this growth of the event log. That limits a new leader's replay. */
export const CHECKPOINT_AFTER = { ms: 5_000, offsets: 5_000 } as const;
/**
 * When this many changes wait for a checkpoint, they are merged into one. That bounds their memory while
 * checkpoints are stalled.
 */
const MAX_UNMERGED_CHANGES = 1_024;

export class StateWrites<Waiter> {
  readonly #records: SharePartition;
  readonly #hasLog: boolean;
  /**
   * In the phase `reopening`, records are being made available again. No further append begins, and a final
   * checkpoint follows.
   */
  #phase: 'open' | 'reopening' | 'closed' = 'open';
  #requested = noRequests<Waiter>();
  #reopening: (Reopening & { readonly waiters: readonly Waiter[] }) | undefined;
  /**
   * The change and the waiters that the append in flight hands to the next checkpoint. Undefined if no append
   * is in flight.
   */
  #appending:
    | { readonly change: ShareStateChange; readonly hasChanged: boolean; readonly waiters: Waiter[] }
    | undefined;
  #appended = nothingAppended<Waiter>();
  #isCheckpointing = false;
  /** The `eventOffset` of the latest change that was passed on to a checkpoint. */
  #eventOffset: number | undefined;

  /**
   * @param eventOffset The event log offset in the stored checkpoint, or undefined for a group without an
   * event log.
   */
  constructor(records: SharePartition, eventOffset: number | undefined) {
    this.#records = records;
    this.#hasLog = eventOffset !== undefined;
    this.#eventOffset = eventOffset;
  }

  /** When to call `beginAppend`, in monotonic ms. */
  get appendDueMs(): number {
    const isBusy = this.#appending !== undefined || (this.#isCheckpointing && !this.#hasLog);
    return isBusy || this.#phase !== 'open' ? Infinity : this.#requested.dueMs;
  }

  /** When to call `beginCheckpoint`, in monotonic ms. */
  get checkpointDueMs(): number {
    return this.#isCheckpointing || this.#phase === 'closed' ? Infinity : this.#appended.dueMs;
  }

  /**
   * The pending request to deliver records again. It waits until no transaction pins a job, so the owner must
   * allow no new pins meanwhile, or the request could starve.
   */
  get reopening(): Reopening | undefined {
    return this.#reopening;
  }

  /**
   * Requests that all changes so far become durable before `waiter` is answered. The write may be delayed
   * until `dueMs`, to batch it with later changes.
   */
  store(waiter: Waiter, dueMs: number): void {
    this.#request(dueMs)[this.#hasLog ? 'append' : 'checkpoint'].push(waiter);
  }

  /**
   * Requests that all changes so far are checkpointed in `__share_group_state` before `waiter` is answered.
   */
  checkpoint(waiter: Waiter, nowMs: number): void {
    this.#request(nowMs).checkpoint.push(waiter);
  }

  /**
   * Requests that finished records be delivered again. This change is written only to the checkpoint, never
   * to the event log. Retention deletes the records that the checkpoint calls finished, so it would not
   * protect a record that only the event log had reopened.
   */
  reopen(waiter: Waiter, { offsets, rewindOffset }: Reopening, nowMs: number): void {
    const earlier = this.#reopening;
    this.#request(nowMs);
    this.#reopening = {
      offsets: [...(earlier?.offsets ?? []), ...offsets],
      rewindOffset: rewindOffset ?? earlier?.rewindOffset,
      waiters: [...(earlier?.waiters ?? []), waiter],
    };
  }

  /**
   * Takes the pending outcomes and changes for the next append.
   *
   * `pinnedFrom` is the event log offset from which the next leader must replay to find the pinned jobs (jobs
   * that an open transaction is completing), or undefined if there are none. The owner calls `store` when a
   * pin ends.
   */
  beginAppend(time: ShardTime, pinnedFrom: number | undefined): StateAppend<Waiter> {
    invariant(this.appendDueMs <= time.nowMs, 'an append begins only when it is due');
    const records = this.#records;
    const { append: waiters, checkpoint } = this.#requested;
    this.#requested = noRequests();
    const outcomes = records.takeOutcomes();
    const taken = records.takeChanges(time);
    const { startOffset, completeCount } = taken ?? records.completion;
    const change = { startOffset, completeCount, batches: taken?.batches ?? [], eventOffset: pinnedFrom };
    // Reopen records only when no job is pinned. Otherwise, the next leader would replay the events from
    // `pinnedFrom` on, and old completion events would finish the reopened records again.
    const reopening = pinnedFrom === undefined ? this.#reopening : undefined;
    if (reopening === undefined)
      this.#appending = { change, hasChanged: taken !== undefined, waiters: checkpoint };
    else {
      this.#phase = 'reopening';
      this.#reopening = undefined;
      this.#appending = {
        change: reopened(records, change, reopening),
        hasChanged: true,
        waiters: [...checkpoint, ...reopening.waiters],
      };
    }
    return { outcomes, change: taken && change, rewindOffset: reopening?.rewindOffset, waiters };
  }

  /**
   * Reports that the append in flight is committed. `endOffset` is the event log offset after all appends so
   * far, or undefined for a group without an event log.
   */
  endAppend(endOffset: number | undefined, nowMs: number): void {
    invariant(this.#appending !== undefined, 'only a running append ends');
    invariant((endOffset !== undefined) === this.#hasLog, 'only the appends of a queue have an offset');
    const { change, hasChanged, waiters } = this.#appending;
    const appended = this.#appended;
    this.#appending = undefined;
    const eventOffset = endOffset && Math.min(endOffset, change.eventOffset ?? Infinity);
    const { startOffset, formerStartOffset, completeCount, batches } = change;
    if (hasChanged || eventOffset !== this.#eventOffset) {
      this.#eventOffset = eventOffset;
      if (
        appended.changes.push({ startOffset, formerStartOffset, completeCount, batches, eventOffset }) >=
        MAX_UNMERGED_CHANGES
      )
        appended.changes = [mergeChanges(appended.changes)!];
      appended.dueMs = Math.min(appended.dueMs, nowMs + CHECKPOINT_AFTER.ms);
      appended.firstOffset = Math.min(appended.firstOffset, endOffset ?? Infinity);
    }
    for (const waiter of waiters) appended.waiters.push(waiter);
    if (waiters.length > 0 || (endOffset ?? 0) - appended.firstOffset >= CHECKPOINT_AFTER.offsets)
      appended.dueMs = nowMs;
  }

  /**
   * Takes the changes for the next checkpoint. Only changes whose append is committed are included, so a
   * checkpoint is never ahead of the event log.
   */
  beginCheckpoint(nowMs: number): StateCheckpoint<Waiter> {
    invariant(this.checkpointDueMs <= nowMs, 'a checkpoint begins only when it is due');
    const { changes, waiters } = this.#appended;
    this.#appended = nothingAppended();
    this.#isCheckpointing = true;
    const change = mergeChanges(changes);
    const isLast = this.#phase === 'reopening' && this.#appending === undefined;
    invariant(
      isLast || change === undefined || change.startOffset >= changes[0]!.startOffset,
      'only the last checkpoint moves the start offset back',
    );
    return { change, isLast, waiters };
  }

  endCheckpoint(): void {
    invariant(this.#isCheckpointing, 'only a running checkpoint ends');
    this.#isCheckpointing = false;
  }

  /**
   * Stops all further writes. Returns the waiters that no write in flight will answer, so that the owner can
   * fail them.
   */
  close(): readonly Waiter[] {
    invariant(this.#phase !== 'closed', 'the writes are closed once');
    this.#phase = 'closed';
    const { append, checkpoint } = this.#requested;
    const others = [this.#reopening, this.#appending, this.#appended].flatMap((each) => each?.waiters ?? []);
    return [...append, ...checkpoint, ...others];
  }

  #request(dueMs: number): Requested<Waiter> {
    invariant(this.#phase !== 'closed', 'no write is requested after close');
    this.#requested.dueMs = Math.min(this.#requested.dueMs, dueMs);
    return this.#requested;
  }
}

/**
 * The waiters whose changes go into the next append, grouped by whether the append or the following
 * checkpoint answers them.
 */
interface Requested<Waiter> {
  dueMs: number;
  readonly append: Waiter[];
  readonly checkpoint: Waiter[];
}

/** The changes that are appended but not yet checkpointed, and the waiters for their checkpoint. */
interface Appended<Waiter> {
  dueMs: number;
  /**
   * The end offset of the event log after the first of `changes`. The growth of the log is measured from
   * here.
   */
  firstOffset: number;
  changes: ShareStateChange[];
  readonly waiters: Waiter[];
}

const noRequests = <Waiter>(): Requested<Waiter> => ({ dueMs: Infinity, append: [], checkpoint: [] });
const nothingAppended = <Waiter>(): Appended<Waiter> => ({
  dueMs: Infinity,
  firstOffset: Infinity,
  changes: [],
  waiters: [],
});

function reopened(
  { window, endOffset }: SharePartition,
  change: ShareStateChange,
  { offsets, rewindOffset = Infinity }: Reopening,
): ShareStateChange {
  const redelivered = redeliveryStateChange(change, window.finishedOf(offsets));
  return rewindOffset < endOffset ? rewindStateChange(redelivered, rewindOffset, endOffset) : redelivered;
}
