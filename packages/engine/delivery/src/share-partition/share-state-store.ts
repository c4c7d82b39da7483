// The stored state of one share partition, as its leader uses it: loaded once, and then changed by one write at a time.
//
// Contract: every call settles. In a queue, the stored state never gets ahead of the event log. After a failed write, or when the state was replaced, `end` is called, and the owner must call `close`.

import type { Sleeper } from '@tidemark/async';
import { failure, isFailure, type Failure, type ShardTime, type Timer, type TopicId } from '@tidemark/core';
import {
  rewindStateChange,
  SharePartition,
  type Acknowledgement,
  type JobOutcome,
  type ShareSeek,
  type ShareStateChange,
  type SharePartitionSettings,
  type ShareSnapshot,
} from '@tidemark/queue';
import { DeferredCompletions } from '../job-events/deferred-completions.ts';
import { JobJournal } from '../job-events/job-journal.ts';
import type { JobSelection } from '../scan/job-selection.ts';
import { applyStateChange, redeliveryStateChange, stateChangeOnLoad } from './loaded-state.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';
import { StoreWaiters, TOO_LATE } from './store-waiters.ts';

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
  /** The records have changed without a call of the owner. */
  readonly onChange: () => void;
  /** The state in memory must not be used any more. */
  readonly end: (why: Failure) => void;
}

export interface StoreOptions {
  /** The write begins with that of another caller, or after `LINGER_MS`. */
  readonly mayLinger?: boolean;
  /** For completed jobs of a queue, it is enough that they are in its event log. */
  readonly mayDefer?: boolean;
}

/** How long changes that no client waits for can wait for the next write, in ms. */
const LINGER_MS = 10;

/** Kafka's clients repeat a request after this error. */
export const RELOADING = failure('NOT_LEADER_OR_FOLLOWER', 'the state of the share group is loaded again');

/** While this many bytes of results and reports wait for the event log, further ones are rejected. */
const MAX_UNWRITTEN_BYTES = 32 * 1024 * 1024;
const CANCELLING = failure('OFFSET_NOT_AVAILABLE', 'the record is being cancelled: try again');
const BEHIND = failure('THROTTLING_QUOTA_EXCEEDED', 'the event log of the queue is behind: try again');

export class ShareStateStore {
  /** Undefined unless the group is a queue. */
  readonly journal: JobJournal | undefined;
  readonly eventLogId: TopicId | undefined;
  readonly #options: ShareStateStoreOptions;
  #records: SharePartition | undefined;
  /** Without batches: writes need only the epochs. */
  #state: ShareSnapshot | undefined;
  readonly #waiters: StoreWaiters;
  #linger: Timer | undefined;
  /** What the next write, which is to begin as soon as possible, has to store. The state comes with its events. */
  #due: 'state' | 'events' | undefined;
  #isWriting = false;
  /** Offsets of finished records that are to be delivered again. */
  readonly #redelivered: number[] = [];
  /** The records from this offset on are to be delivered as if they were new. */
  #rewindOffset = Infinity;
  /** Unlocked records whose cancellation is being stored. */
  readonly #cancelling = new Set<number>();
  readonly #deferred = new DeferredCompletions();
  /** A waiter of the next write needs the finished records in the state, and not only in the event log. */
  #needsEverything = false;
  #unwrittenBytes = 0;
  /** The stored `eventOffset`, and the one that the next write has to reach. */
  #eventOffset = 0;
  #checkpointOffset: number | undefined;
  #closed: Failure | undefined;

  constructor(options: ShareStateStoreOptions) {
    this.#options = options;
    this.#waiters = new StoreWaiters(options.clock, options.writeTimeoutMs);
    const topicId = options.eventLogs.logOf(options.id.groupId);
    this.eventLogId = topicId;
    this.journal =
      topicId &&
      new JobJournal({ ...options, logs: options.eventLogs, topicId, onLost: () => options.end(RELOADING) });
  }

  get isStoring(): boolean {
    return !this.#waiters.isEmpty;
  }

  /** Call this once. */
  async load(): Promise<SharePartition | Failure> {
    const { id, partition, leading, states, sleeper, settings, time } = this.#options;
    const state = await states.read(id, leading.leaderEpoch, sleeper);
    if (this.#closed !== undefined) return this.#closed;
    if (isFailure(state)) return state;
    this.#state = { ...state, batches: [], pages: undefined, eventOffset: undefined } as ShareSnapshot;
    const change = stateChangeOnLoad(state, partition.highWatermark, partition.log.logEndOffset);
    const failed = change && (await states.write(id, state, change, sleeper));
    const cancelled = failed ?? (this.#options.cancelled && (await this.#options.cancelled())) ?? [];
    if (isFailure(cancelled)) return cancelled;
    const records = new SharePartition(applyStateChange(state, change), settings(), time());
    this.#records = records;
    records.logStartMoved(partition.log.logStartOffset);
    const unreplayed = this.journal && (await this.#replay(this.journal, state.eventOffset));
    if (unreplayed !== undefined) return unreplayed;
    for (const { firstOffset, lastOffset } of cancelled) {
      records.cancel(firstOffset, Math.min(lastOffset, partition.log.logEndOffset - 1));
    }
    if (cancelled.length > 0 || this.journal !== undefined) void this.stored();
    return records;
  }

  async #replay(journal: JobJournal, eventOffset: number | undefined): Promise<Failure | undefined> {
    const { id, states, sleeper } = this.#options;
    const { completion } = this.#records!;
    const failed = await journal.load(this.#records!, eventOffset);
    if (failed !== undefined) return this.#closed ?? { ...failed, error: RELOADING.error };
    this.#eventOffset = Math.min(eventOffset ?? Infinity, journal.endOffset);
    if (this.#eventOffset === eventOffset) return undefined;
    // The next leader must find the first event.
    return states.write(
      id,
      this.#state!,
      { ...completion, batches: [], eventOffset: this.#eventOffset },
      sleeper,
    );
  }

  /** Stores that the events before this committed offset are applied, except those of pinned jobs. Returns the stored offset. */
  async checkpoint(offset: number): Promise<number | Failure> {
    this.#checkpointOffset = Math.max(offset, this.#checkpointOffset ?? 0);
    return (await this.stored()) ?? this.#eventOffset;
  }

  /** While `cancel` runs, a worker that has lost the lock of the record cannot get it back, and so cannot complete it. */
  async withoutLateResults<T>(offset: number, cancel: () => Promise<T>): Promise<T> {
    this.#cancelling.add(offset);
    const result = await cancel();
    this.#cancelling.delete(offset);
    return result;
  }

  /** Counts the results and reports of acknowledgements that are about to be applied, or returns why they have to wait. */
  admit(acknowledgements: readonly Acknowledgement[]): Failure | undefined {
    let bytes = 0;
    for (const { firstOffset, lastOffset, result, stack, progress, logs, transaction } of acknowledgements) {
      for (const offset of this.#cancelling)
        if (offset >= firstOffset && offset <= lastOffset) return CANCELLING;
      if (transaction !== undefined && this.#movesBack) return RELOADING;
      bytes += (result?.length ?? 0) + (stack?.length ?? 0) + (progress?.length ?? 0);
      for (const line of logs ?? []) bytes += 16 + line.length;
    }
    if (bytes > 0 && this.#unwrittenBytes >= MAX_UNWRITTEN_BYTES) return BEHIND;
    this.#unwrittenBytes += bytes;
    if (this.#unwrittenBytes >= MAX_UNWRITTEN_BYTES) this.#writeSoon('events');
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

  /** Resolves when everything that has changed so far is stored. After REQUEST_TIMED_OUT the outcome is unknown. */
  stored({ mayLinger = false, mayDefer = false }: StoreOptions = {}): Promise<Failure | undefined> {
    if (this.#closed !== undefined) return Promise.resolve(this.#closed);
    this.#needsEverything ||= !mayDefer;
    if (mayLinger) this.#writeLater();
    else this.#writeSoon('state');
    return this.#waiters.add('state');
  }

  /**
   * Like `stored`, for a caller that has only completed jobs. They need only their events, so the state waits for the next delivery, or for
   * `LINGER_MS`. After the last running job, the caller waits for it too, so that the offsets of an idle queue are exact.
   */
  completionsStored(mayLinger: boolean): Promise<Failure | undefined> {
    const records = this.#records!;
    const isIdle = records.status.locked === 0;
    if (
      this.#closed !== undefined ||
      this.journal === undefined ||
      !records.hasOutcomes ||
      (isIdle && !mayLinger)
    )
      return this.stored({ mayLinger: mayLinger && isIdle, mayDefer: true });
    this.#writeSoon('events');
    return this.#waiters.add(isIdle ? 'both' : 'events');
  }

  /** Stores finished records as available, after which the state has to be loaded again. See `RecordWindow.checkRedelivery` for the errors. */
  redeliver(offsets: readonly number[]): Promise<Failure | undefined> {
    const records = this.#records!;
    const error = this.#closed ?? records.window.checkRedelivery([...this.#redelivered, ...offsets]);
    if (error !== undefined) return Promise.resolve(error);
    this.#redelivered.push(...records.window.finishedOf(offsets));
    return this.stored();
  }

  /**
   * Moves the group, and resolves when that is stored. The state has to be loaded again if records are to be delivered again. Fails with
   * OFFSET_OUT_OF_RANGE after the end of the log, and with the errors of `SharePartition.skip`. No read may be in progress.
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
    if (skipFrom === undefined) this.#rewindOffset = Math.max(offset, partition.log.logStartOffset);
    return this.stored();
  }

  /** See `RevokedLocks`. */
  withoutRevoked(member: string, acknowledgements: readonly Acknowledgement[]): readonly Acknowledgement[] {
    const { revoked, clock } = this.#options;
    if (!revoked.prune(clock.monotonicMs())) return acknowledgements;
    return revoked.filter(member, acknowledgements, (offset, deliveryCount) => {
      const held = this.#records!.describe(offset);
      return held.member === member && held.deliveryCount === (deliveryCount ?? held.deliveryCount);
    });
  }

  /** Resolves with the outcome of a read, or with REQUEST_TIMED_OUT. */
  inTime(read: Promise<Failure | undefined>): Promise<Failure | undefined> {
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
    this.#due = undefined;
    this.#linger?.cancel();
    this.#waiters.close(why);
  }

  #revoke(locked: ReturnType<SharePartition['locked']>): void {
    const { revoked, clock, settings } = this.#options;
    revoked.add(locked, clock.monotonicMs() + settings().lockMs);
  }

  #writeLater(): void {
    if (this.#due !== 'state' && this.#closed === undefined)
      this.#linger ??= this.#options.clock.setTimer(LINGER_MS, () => this.#writeSoon('state'));
  }

  #writeSoon(what: 'state' | 'events'): void {
    const { clock, onFatal } = this.#options;
    if (what === 'state') {
      this.#linger?.cancel();
      this.#linger = undefined;
    }
    if (this.#due !== 'state') this.#due = what;
    if (this.#isWriting) return;
    this.#isWriting = true;
    // At the end of the event loop's turn, so that the acknowledgements and the delivery of a request are written together.
    clock.setTimer(0, () => void this.#store().catch(onFatal));
  }

  /** Writes changes one after the other. Changes that arrive during a write are written together. */
  async #store(): Promise<void> {
    const { id, states, sleeper, time, end } = this.#options;
    const { journal } = this;
    while (this.#due !== undefined) {
      const records = this.#records!;
      if (this.#due === 'events' && journal !== undefined) {
        await this.#writeEvents(journal);
        continue;
      }
      // The next leader replays from the event of a pinned job on, and would so finish again what is to be delivered again.
      if (this.#movesBack && journal !== undefined && journal.pinnedFrom < Infinity) {
        const failed = await journal.write(records.takeOutcomes());
        if (failed === undefined) await journal.pinsEnded();
        else end(RELOADING);
        continue;
      }
      this.#due = undefined;
      const outcomes = records.takeOutcomes();
      // The last results of a queue are stored at once, so that its offsets are exact when it is idle.
      const mayDefer = !this.#needsEverything && outcomes.length > 0 && records.status.locked > 0;
      this.#needsEverything = false;
      let change = records.takeChanges(time());
      const isSplit =
        journal !== undefined && mayDefer && change !== undefined && this.#deferred.allows(outcomes);
      if (journal !== undefined && !isSplit) change = this.#deferred.whole(change);
      const redelivered = records.window.finishedOf(this.#redelivered.splice(0));
      if (redelivered.length > 0) {
        change = redeliveryStateChange(change ?? { ...records.completion, batches: [] }, redelivered);
      }
      const rewinds = this.#rewindOffset < records.endOffset;
      if (rewinds) {
        this.#revoke(records.locked(this.#rewindOffset, Infinity));
        change = rewindStateChange(
          change ?? { ...records.completion, batches: [] },
          this.#rewindOffset,
          records.endOffset,
        );
      }
      this.#rewindOffset = Infinity;
      this.#waiters.begin();
      const failed = await (journal === undefined
        ? change && states.write(id, this.#state!, change, sleeper)
        : isSplit
          ? this.#writeBesideEvents(journal, outcomes, change!)
          : this.#writeWithEvents(journal, outcomes, change));
      if (failed !== undefined) end(failed);
      this.#waiters.finish(failed === undefined ? 'state' : this.#closed!);
      if (redelivered.length > 0 || rewinds) end(RELOADING);
    }
    this.#isWriting = false;
  }

  async #writeEvents(journal: JobJournal): Promise<void> {
    const records = this.#records!;
    const outcomes = records.takeOutcomes();
    this.#deferred.hold(records.takeChanges(this.#options.time()));
    this.#due = undefined;
    this.#unwrittenBytes = 0;
    this.#waiters.begin();
    const failed = await journal.write(outcomes);
    if (failed !== undefined) this.#options.end(RELOADING);
    this.#waiters.finish(failed === undefined ? 'events' : this.#closed!);
    this.#writeLater();
  }

  /** Must be called in the turn in which `change` was taken. */
  async #writeWithEvents(
    journal: JobJournal,
    outcomes: readonly JobOutcome[],
    change: ShareStateChange | undefined,
  ): Promise<Failure | undefined> {
    const { id, states, sleeper } = this.#options;
    const records = this.#records!;
    const written =
      change ?? (this.#checkpointOffset === undefined ? undefined : { ...records.completion, batches: [] });
    if (this.#checkpointOffset !== undefined) journal.advanceTo(this.#checkpointOffset);
    this.#checkpointOffset = undefined;
    this.#unwrittenBytes = 0;
    const { pinnedFrom } = journal;
    // The instance that replaces this one may have loaded the state in the meantime.
    if (outcomes.length > 0 && ((await journal.write(outcomes)) ?? this.#closed) !== undefined)
      return RELOADING;
    if (written === undefined) return undefined;
    const eventOffset = Math.min(pinnedFrom, journal.endOffset);
    const failed = await states.write(id, this.#state!, { ...written, eventOffset }, sleeper);
    if (failed === undefined) this.#eventOffset = eventOffset;
    return failed;
  }

  /** See `DeferredCompletions`. Must be called in the turn in which `change` was taken. */
  async #writeBesideEvents(
    journal: JobJournal,
    outcomes: readonly JobOutcome[],
    change: ShareStateChange,
  ): Promise<Failure | undefined> {
    const { id, states, sleeper } = this.#options;
    const eventOffset = Math.min(journal.endOffset, journal.pinnedFrom);
    this.#unwrittenBytes = 0;
    const [unwritten, failed] = await Promise.all([
      journal.write(outcomes),
      states.write(id, this.#state!, { ...this.#deferred.split(change), eventOffset }, sleeper),
    ]);
    if (failed !== undefined || unwritten !== undefined) return failed ?? RELOADING;
    this.#eventOffset = eventOffset;
    this.#writeLater();
    return undefined;
  }

  get #movesBack(): boolean {
    return this.#redelivered.length > 0 || this.#rewindOffset < Infinity;
  }
}

function checkSeekOffset(
  { highWatermark, log }: ShareStateStoreOptions['partition'],
  offset: number,
): Failure | undefined {
  if (offset <= highWatermark) return undefined;
  // The high watermark of a new leader can lag behind that of the previous one.
  const error = offset <= log.logEndOffset ? 'OFFSET_NOT_AVAILABLE' : 'OFFSET_OUT_OF_RANGE';
  return failure(error, `offset ${offset} is after the end of the partition, ${highWatermark}`);
}
