// The stored state of one share partition, as its leader uses it. It loads the state once, and then carries
// out the appends and checkpoints that `StateWrites` decides on.
//
// Contract: every call settles. After a failed write, or when the state was replaced, `end` is called, and
// the owner must call `close`.

import type { Sleeper } from '@tidemark/async';
import {
  DeadlineTimer,
  failure,
  isFailure,
  type Failure,
  type ShardTime,
  type Timer,
  type TopicId,
} from '@tidemark/core';
import {
  applyStateChange,
  mergeChanges,
  SharePartition,
  stateChangeOnLoad,
  StateWrites,
  type Acknowledgement,
  type Reopening,
  type ShareSeek,
  type ShareStateChange,
  type SharePartitionSettings,
  type ShareSnapshot,
} from '@tidemark/queue';
import { JobJournal } from '../job-events/job-journal.ts';
import type { JobSelection } from '../scan/job-selection.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';
import { StoreWaiters, TOO_LATE, type StoreWaiter } from './store-waiters.ts';

export interface ShareStateStoreOptions extends Pick<
  SharePartitionLeaderOptions,
  | 'cancelled'
  | 'clock'
  | 'codecs'
  | 'eventLogs'
  | 'id'
  | 'leading'
  | 'onFatal'
  | 'partition'
  | 'revoked'
  | 'states'
  | 'writeTimeoutMs'
> {
  readonly sleeper: Sleeper;
  readonly time: () => ShardTime;
  readonly settings: () => SharePartitionSettings;
  readonly selection: () => JobSelection;
  /**
   * Called when record states change without a call by the owner, as when a transaction that completes a job
   * ends.
   */
  readonly onChange: () => void;
  /** Called when the state in memory has become outdated and must not be used any more. */
  readonly end: (why: Failure) => void;
}

export interface StoreOptions {
  /**
   * Lets the write wait up to `LINGER_MS` to be batched with another caller's write. Ignored if a client or a
   * flow may be waiting for the pending job events.
   */
  readonly mayLinger?: boolean;
}

/** Maximum time for which a change that no client waits for is delayed, to be batched with the next write. */
const LINGER_MS = 10;

/**
 * Error for requests that arrive while the state has to be reloaded. It uses this code because Kafka's
 * clients retry it.
 */
export const RELOADING = failure('NOT_LEADER_OR_FOLLOWER', 'the state of the share group is loaded again');

/** While this many bytes of results and reports wait for the event log, further ones are rejected. */
const MAX_UNWRITTEN_BYTES = 32 * 1024 * 1024;
const CANCELLING = failure('OFFSET_NOT_AVAILABLE', 'the record is being cancelled: try again');
const BEHIND = failure('THROTTLING_QUOTA_EXCEEDED', 'the event log of the queue is behind: try again');

export class ShareStateStore {
  /** Writer of the queue's event log. Undefined if the group is not a queue. */
  readonly journal: JobJournal | undefined;
  readonly eventLogId: TopicId | undefined;
  readonly #options: ShareStateStoreOptions;
  #records: SharePartition | undefined;
  /** The snapshot that was loaded. Its batches are dropped, because later writes need only its epochs. */
  #state: ShareSnapshot | undefined;
  readonly #waiters: StoreWaiters;
  #writes: StateWrites<StoreWaiter> | undefined;
  /**
   * Starts the write at the end of the event loop's turn, so that the acknowledgements and the new locks of
   * one request share a write.
   */
  #turnTimer: Timer | undefined;
  readonly #dueTimer: DeadlineTimer;
  /** Unlocked records whose cancellation is being stored. */
  readonly #cancelling = new Set<number>();
  #unwrittenBytes = 0;
  /** The event log offset from which the next leader would replay, according to the stored checkpoint. */
  #eventOffset = 0;
  /**
   * An offset up to which the event log is known to be committed. The next append advances the journal to it,
   * which shortens the next leader's replay.
   */
  #committedOffset = 0;
  #closed: Failure | undefined;

  constructor(options: ShareStateStoreOptions) {
    this.#options = options;
    this.#waiters = new StoreWaiters(options.clock);
    this.#dueTimer = new DeadlineTimer(options.clock, () => this.#beginWrites());
    const topicId = options.eventLogs.logOf(options.id.groupId);
    this.eventLogId = topicId;
    this.journal =
      topicId &&
      new JobJournal({ ...options, logs: options.eventLogs, topicId, onLost: () => options.end(RELOADING) });
  }

  get isStoring(): boolean {
    return !this.#waiters.isEmpty;
  }

  /**
   * Loads the checkpoint, replays a queue's event log on top of it, and applies stored cancellations. Call
   * this once.
   */
  async load(): Promise<SharePartition | Failure> {
    const { id, partition, leading, states, sleeper, settings, time } = this.#options;
    const state = await states.read(id, leading.leaderEpoch, sleeper);
    if (this.#closed !== undefined) return this.#closed;
    if (isFailure(state)) return state;
    this.#state = { ...state, batches: [], pages: undefined, eventOffset: undefined } as ShareSnapshot;
    const { journal } = this;
    const [{ highWatermark }, { logEndOffset }] = [partition, partition.log];
    const logged = journal && (await journal.open(state));
    if (isFailure(logged)) return { ...logged, error: RELOADING.error };
    const recovered = applyStateChange(state, logged?.change);
    // The log end offset alone does not reveal lost records:
    // 1. An unclean election or a restore loses the end of the log.
    // 2. Producers append new records at the same offsets.
    // 3. A member makes this leader load the state, which still describes the lost records.
    //
    // So the state is trusted only up to the end of the leader epoch in which it was written.
    const writerEpoch = Math.max(state.writerEpoch ?? -1, logged?.writerEpoch ?? -1);
    const keptEndOffset = Math.min(logEndOffset, partition.log.keptEndOffset(writerEpoch));
    const correction = stateChangeOnLoad(recovered, highWatermark, keptEndOffset);
    const failed = await this.#storeLoaded(state, logged?.change, correction);
    const cancelled = failed ?? (this.#options.cancelled && (await this.#options.cancelled())) ?? [];
    if (isFailure(cancelled)) return cancelled;
    const records = new SharePartition(applyStateChange(recovered, correction), settings(), time());
    this.#records = records;
    this.#writes = new StateWrites(records, journal && this.#eventOffset);
    records.logStartMoved(partition.log.logStartOffset);
    journal?.replay(records, logged!.events);
    for (const { firstOffset, lastOffset } of cancelled) {
      records.cancel(firstOffset, Math.min(lastOffset, partition.log.logEndOffset - 1));
    }
    if (cancelled.length > 0 || this.journal !== undefined) void this.stored();
    return records;
  }

  /**
   * Writes the recovered state as a checkpoint, including the event log offset from which the next leader
   * must replay this leader's appends.
   */
  async #storeLoaded(
    state: ShareSnapshot,
    logged: ShareStateChange | undefined,
    correction: ShareStateChange | undefined,
  ): Promise<Failure | undefined> {
    const { journal } = this;
    const change = mergeChanges([logged, correction]);
    if (journal === undefined) return change && this.#writeCheckpoint(change);
    // After an unclean election or a restore, the event log can end before the offset in the checkpoint.
    const eventOffset = Math.min((logged ?? state).eventOffset ?? Infinity, journal.endOffset);
    this.#eventOffset = eventOffset;
    if (change === undefined && eventOffset === state.eventOffset) return undefined;
    // Append the correction to the event log, too. While an open transaction pins a job, the replay offset
    // cannot advance, so the next leader reapplies the old state records and must find the correction after
    // them.
    if (
      logged &&
      correction &&
      (await journal.write([], { ...correction, eventOffset }, this.#options.time()))
    )
      return RELOADING;
    const { startOffset, completeCount } = change ?? state;
    return this.#writeCheckpoint({ startOffset, completeCount, batches: change?.batches ?? [], eventOffset });
  }

  /**
   * Like `checkpointed`, for a caller that knows the event log to be committed up to `offset`. Returns the
   * offset from which the next leader would replay. The result is below `offset` only while an open
   * transaction is completing a job.
   */
  async checkpoint(offset: number): Promise<number | Failure> {
    this.#committedOffset = Math.max(offset, this.#committedOffset);
    return (await this.checkpointed()) ?? this.#eventOffset;
  }

  /**
   * Runs `cancel`, and rejects acknowledgements of the record meanwhile. Otherwise a worker whose lock has
   * expired could complete the record with a late result while it is being cancelled.
   */
  async withoutLateResults<T>(offset: number, cancel: () => Promise<T>): Promise<T> {
    this.#cancelling.add(offset);
    const result = await cancel();
    this.#cancelling.delete(offset);
    return result;
  }

  /**
   * Admission check before acknowledgements are applied, which adds their payloads to the unwritten bytes.
   * Returns a retriable error if a record is being cancelled, a transaction meets a pending reload, or the
   * event log is too far behind.
   */
  admit(acknowledgements: readonly Acknowledgement[]): Failure | undefined {
    let bytes = 0;
    for (const { firstOffset, lastOffset, result, stack, progress, logs, transaction } of acknowledgements) {
      for (const offset of this.#cancelling)
        if (offset >= firstOffset && offset <= lastOffset) return CANCELLING;
      if (transaction !== undefined && this.#writes!.reopening !== undefined) return RELOADING;
      bytes += (result?.length ?? 0) + (stack?.length ?? 0) + (progress?.length ?? 0);
      for (const line of logs ?? []) bytes += 16 + line.length;
    }
    if (bytes > 0 && this.#unwrittenBytes >= MAX_UNWRITTEN_BYTES) return BEHIND;
    this.#unwrittenBytes += bytes;
    if (this.#unwrittenBytes >= MAX_UNWRITTEN_BYTES) void this.stored();
    return undefined;
  }

  /** Fails if an operator has changed the offsets of the group since the state was loaded. */
  async check(): Promise<Failure | undefined> {
    const { id, states, sleeper, end } = this.#options;
    const state = await states.committed(id, sleeper);
    const known = this.#state!;
    const isSame =
      !isFailure(state) &&
      state.stateEpoch === known.stateEpoch &&
      state.createTimestampMs === known.createTimestampMs;
    if (!isSame) end(isFailure(state) ? state : failure('FENCED_STATE_EPOCH'));
    return this.#closed;
  }

  /**
   * Resolves when everything that has changed so far is stored. After REQUEST_TIMED_OUT the outcome is
   * unknown.
   */
  stored(options?: StoreOptions): Promise<Failure | undefined> {
    const lingers =
      options?.mayLinger === true && !(this.#records!.hasOutcomes && this.journal?.isAwaited === true);
    return this.#request((waiter, nowMs) => this.#writes!.store(waiter, nowMs + (lingers ? LINGER_MS : 0)));
  }

  /**
   * Like `stored`, but for a queue it also waits for a checkpoint in `__share_group_state`, not only for the
   * event log.
   */
  checkpointed(): Promise<Failure | undefined> {
    return this.#request((waiter, nowMs) => this.#writes!.checkpoint(waiter, nowMs));
  }

  /**
   * Stores finished records as available, after which the state has to be loaded again. See
   * `RecordWindow.checkRedelivery` for the errors.
   */
  redeliver(offsets: readonly number[]): Promise<Failure | undefined> {
    const records = this.#records!;
    const error =
      this.#closed ??
      records.window.checkRedelivery([...(this.#writes!.reopening?.offsets ?? []), ...offsets]);
    if (error !== undefined) return Promise.resolve(error);
    const finished = records.window.finishedOf(offsets);
    return finished.length === 0 ? this.checkpointed() : this.#reopen({ offsets: finished });
  }

  /**
   * Moves the group, and resolves when that is stored. The state has to be loaded again if records are to be
   * delivered again. Fails with OFFSET_OUT_OF_RANGE after the end of the log, and with the errors of
   * `SharePartition.skip`. No read may be in progress.
   */
  async seek(seek: ShareSeek): Promise<Failure | undefined> {
    const { partition, settings } = this.#options;
    const { offset, skipFrom, keepsLocked } = seek;
    const records = this.#records!;
    records.settings = settings();
    const locked = keepsLocked ? [] : records.locked(skipFrom ?? 0, offset);
    const error = this.#closed ?? checkSeekOffset(partition, offset) ?? records.skip(seek);
    if (error !== undefined) return error;
    this.#revoke(locked);
    const rewindOffset = Math.max(offset, partition.log.logStartOffset);
    // An earlier backward seek may not be persisted yet. This seek must then go through `#reopen` too, to
    // replace the earlier target offset.
    const reopens = rewindOffset < records.endOffset || this.#writes!.reopening !== undefined;
    return skipFrom === undefined && reopens
      ? this.#reopen({ offsets: [], rewindOffset })
      : this.checkpointed();
  }

  /** Removes the acknowledgements of deliveries whose locks a seek has revoked. See `RevokedLocks`. */
  withoutRevoked(member: string, acknowledgements: readonly Acknowledgement[]): readonly Acknowledgement[] {
    const { revoked, clock } = this.#options;
    if (!revoked.prune(clock.monotonicMs())) return acknowledgements;
    return revoked.filter(member, acknowledgements, (offset, deliveryCount) => {
      const held = this.#records!.describe(offset);
      return held.member === member && held.deliveryCount === (deliveryCount ?? held.deliveryCount);
    });
  }

  /** Resolves with the outcome of a read, or with REQUEST_TIMED_OUT. */
  withWriteTimeout(read: Promise<Failure | undefined>): Promise<Failure | undefined> {
    const { clock, writeTimeoutMs } = this.#options;
    return new Promise((resolve) => {
      const timer = clock.setTimer(writeTimeoutMs, () => resolve(TOO_LATE));
      void read.then((outcome) => {
        timer.cancel();
        resolve(outcome);
      });
    });
  }

  close(why: Failure): void {
    this.#closed = why;
    this.#turnTimer?.cancel();
    this.#dueTimer.cancel();
    this.#waiters.close(this.#writes?.close() ?? [], why);
  }

  #revoke(locked: ReturnType<SharePartition['locked']>): void {
    const { revoked, clock, settings } = this.#options;
    revoked.add(locked, clock.monotonicMs() + settings().lockMs);
  }

  #reopen(reopening: Reopening): Promise<Failure | undefined> {
    return this.#request((waiter, nowMs) => this.#writes!.reopen(waiter, reopening, nowMs));
  }

  #request(register: (waiter: StoreWaiter, nowMs: number) => void): Promise<Failure | undefined> {
    if (this.#closed !== undefined) return Promise.resolve(this.#closed);
    const { clock, writeTimeoutMs } = this.#options;
    const nowMs = clock.monotonicMs();
    return new Promise((waiter) => {
      this.#waiters.add(waiter, nowMs + writeTimeoutMs);
      register(waiter, nowMs);
      const { appendDueMs } = this.#writes!;
      if (appendDueMs > nowMs) this.#dueTimer.setAt(appendDueMs);
      else this.#turnTimer ??= clock.setTimer(0, this.#onTurnEnd);
    });
  }

  readonly #onTurnEnd = (): void => {
    this.#turnTimer = undefined;
    this.#beginWrites();
  };

  #beginWrites(time = this.#options.time()): void {
    const { onFatal } = this.#options;
    const writes = this.#writes!;
    if (writes.checkpointDueMs <= time.nowMs) this.#checkpoint(writes, time).catch(onFatal);
    if (writes.appendDueMs <= time.nowMs) this.#append(writes, time).catch(onFatal);
    this.#dueTimer.setAt(Math.min(writes.appendDueMs, writes.checkpointDueMs));
  }

  async #append(writes: StateWrites<StoreWaiter>, time: ShardTime): Promise<void> {
    const { journal } = this;
    const { outcomes, change, rewindOffset, waiters } = writes.beginAppend(time, journal?.pinnedFrom);
    if (rewindOffset !== undefined) this.#revoke(this.#records!.locked(rewindOffset, Infinity));
    journal?.advanceTo(this.#committedOffset);
    this.#committedOffset = this.#unwrittenBytes = 0;
    const failed = journal && (await journal.write(outcomes, change, time));
    const endTime = journal === undefined ? time : this.#options.time();
    if (failed === undefined) writes.endAppend(journal?.endOffset, endTime.nowMs);
    else this.#options.end(RELOADING);
    this.#waiters.answer(waiters, failed && this.#closed);
    this.#beginWrites(endTime);
  }

  async #checkpoint(writes: StateWrites<StoreWaiter>, { nowMs }: ShardTime): Promise<void> {
    const { change, isLast, waiters } = writes.beginCheckpoint(nowMs);
    const failed = change && (await this.#writeCheckpoint(change));
    if (failed !== undefined || isLast) this.#options.end(failed ?? RELOADING);
    else writes.endCheckpoint();
    this.#waiters.answer(waiters, failed && this.#closed);
    this.#beginWrites();
  }

  async #writeCheckpoint(change: ShareStateChange): Promise<Failure | undefined> {
    const { id, states, sleeper } = this.#options;
    // A closed store must not write, because its replacement may already have loaded the state and would miss
    // the change.
    const failed = this.#closed ?? (await states.write(id, this.#state!, change, sleeper));
    if (failed === undefined) this.#eventOffset = change.eventOffset ?? 0;
    return failed;
  }
}

function checkSeekOffset(
  { highWatermark, log }: ShareStateStoreOptions['partition'],
  offset: number,
): Failure | undefined {
  if (offset <= highWatermark) return undefined;
  // An offset within the log gets a retriable error, because a new leader's high watermark can lag behind the
  // previous leader's.
  const error = offset <= log.logEndOffset ? 'OFFSET_NOT_AVAILABLE' : 'OFFSET_OUT_OF_RANGE';
  return failure(error, `offset ${offset} is after the end of the partition, ${highWatermark}`);
}
