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

/** Records that are to be delivered again. */
export interface Reopening {
  /** The offsets of finished records. */
  readonly offsets: readonly number[];
  /** The records from this offset on lose their history. */
  readonly rewindOffset?: number | undefined;
}

export interface StateAppend<Waiter> {
  readonly outcomes: readonly JobOutcome[];
  readonly change: ShareStateChange | undefined;
  /** The next checkpoint ends the locks from this offset on. */
  readonly rewindOffset: number | undefined;
  readonly waiters: readonly Waiter[];
}

export interface StateCheckpoint<Waiter> {
  /** Undefined if the stored checkpoint is up to date. */
  readonly change: ShareStateChange | undefined;
  /** The checkpoint reopens records, so the owner has to load the state again. */
  readonly isLast: boolean;
  readonly waiters: readonly Waiter[];
}

/** A checkpoint is due after this time or this growth of the event log. That limits a new leader's replay. */
export const CHECKPOINT_AFTER = { ms: 5_000, offsets: 5_000 } as const;
/** This many changes are merged into one, so that a stalled checkpoint takes no more memory than the state. */
const MAX_UNMERGED_CHANGES = 1_024;

export class StateWrites<Waiter> {
  readonly #records: SharePartition;
  readonly #hasLog: boolean;
  /** After `reopening`, only the last checkpoint follows. */
  #phase: 'open' | 'reopening' | 'closed' = 'open';
  #requested = noRequests<Waiter>();
  #reopening: (Reopening & { readonly waiters: readonly Waiter[] }) | undefined;
  /** What the running append passes on to the next checkpoint. */
  #appending:
    | { readonly change: ShareStateChange; readonly hasChanged: boolean; readonly waiters: Waiter[] }
    | undefined;
  #appended = nothingAppended<Waiter>();
  #isCheckpointing = false;
  /** The `eventOffset` of the latest change that was passed on to a checkpoint. */
  #eventOffset: number | undefined;

  /** `eventOffset` is that of the stored checkpoint, or undefined for a group without an event log. */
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

  /** The records that wait to be reopened. No job may be pinned meanwhile, or they could wait for ever. */
  get reopening(): Reopening | undefined {
    return this.#reopening;
  }

  /** `waiter` needs all changes so far to be durable. Their write can wait for others until `dueMs`. */
  store(waiter: Waiter, dueMs: number): void {
    this.#request(dueMs)[this.#hasLog ? 'append' : 'checkpoint'].push(waiter);
  }

  /** `waiter` needs all changes so far in the checkpoint. */
  checkpoint(waiter: Waiter, nowMs: number): void {
    this.#request(nowMs).checkpoint.push(waiter);
  }

  /**
   * Only a checkpoint reopens records. Retention deletes the records that the checkpoint calls finished, so
   * the event log must never contradict it.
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
   * The next leader finds the pinned jobs in the events from `pinnedFrom` on. It is undefined if no job is
   * pinned. The owner calls `store` when a pin ends.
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
    // A reopening waits for the pins, because a replay from `pinnedFrom` on would finish its records again.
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

  /** The append is committed. The event log, if there is one, has all appends before `endOffset`. */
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

  /** A checkpoint has only changes whose append is committed, so it is never ahead of the event log. */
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

  /** Returns the waiters that no running write will answer. */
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

/** The callers whose changes the next append takes, by the step that answers them. */
interface Requested<Waiter> {
  dueMs: number;
  readonly append: Waiter[];
  readonly checkpoint: Waiter[];
}

/** What the next checkpoint takes. */
interface Appended<Waiter> {
  dueMs: number;
  /** The end of the event log after the first of the changes. */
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
