// The stored state of one share partition, as its leader uses it: loaded once, and then changed by one write at a time.
//
// Contract: every call settles. After a failed write, or when the state was replaced, `end` is called, and the owner must call `close`.

import type { Sleeper } from '@tidemark/async';
import { DeadlineTimer, failure, isFailure, type Failure, type ShardTime, type Timer } from '@tidemark/core';
import {
  rewindStateChange,
  SharePartition,
  type Acknowledgement,
  type ShareSeek,
  type SharePartitionSettings,
  type ShareSnapshot,
} from '@tidemark/queue';
import { applyStateChange, redeliveryStateChange, stateChangeOnLoad } from './loaded-state.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';

export interface ShareStateStoreOptions extends Pick<
  SharePartitionLeaderOptions,
  'cancelled' | 'clock' | 'id' | 'leading' | 'onFatal' | 'partition' | 'revoked' | 'states' | 'writeTimeoutMs'
> {
  readonly sleeper: Sleeper;
  readonly time: () => ShardTime;
  readonly settings: () => SharePartitionSettings;
  /** The state in memory must not be used any more. */
  readonly end: (why: Failure) => void;
}

interface Waiter {
  readonly respond: (outcome: Failure | undefined) => void;
  /** Monotonic. */
  readonly deadlineMs: number;
}

/** How long changes that no client waits for can wait for the next write, in ms. */
const LINGER_MS = 10;

/** Kafka's clients repeat a request after this error. */
const RELOADING = failure('NOT_LEADER_OR_FOLLOWER', 'the state of the share group is loaded again');
const TOO_LATE = failure(
  'REQUEST_TIMED_OUT',
  'the state of the share group could not be read or stored within share.coordinator.write.timeout.ms',
);

export class ShareStateStore {
  readonly #options: ShareStateStoreOptions;
  #records: SharePartition | undefined;
  /** Without batches: writes need only the epochs. */
  #state: ShareSnapshot | undefined;
  /** Responses that wait until the state is stored, the oldest first. */
  readonly #waiters: Waiter[] = [];
  readonly #timeouts: DeadlineTimer;
  #linger: Timer | undefined;
  /** Another write is to begin as soon as possible. */
  #isDue = false;
  #isWriting = false;
  /** The number of waiters whose changes are being written. */
  #writtenCount = 0;
  /** Offsets of finished records that are to be delivered again. */
  readonly #redelivered: number[] = [];
  /** The records from this offset on are to be delivered as if they were new. */
  #rewindOffset = Infinity;
  #closed: Failure | undefined;

  constructor(options: ShareStateStoreOptions) {
    this.#options = options;
    this.#timeouts = new DeadlineTimer(options.clock, () => this.#failLateWaiters());
  }

  get isStoring(): boolean {
    return this.#waiters.length > 0;
  }

  /** Call this once. */
  async load(): Promise<SharePartition | Failure> {
    const { id, partition, leading, states, sleeper, settings, time } = this.#options;
    const state = await states.read(id, leading.leaderEpoch, sleeper);
    if (this.#closed !== undefined) return this.#closed;
    if (isFailure(state)) return state;
    this.#state = { ...state, batches: [], pages: undefined } as ShareSnapshot;
    const change = stateChangeOnLoad(state, partition.highWatermark, partition.log.logEndOffset);
    const failed = change && (await states.write(id, state, change, sleeper));
    const cancelled = failed ?? (this.#options.cancelled && (await this.#options.cancelled())) ?? [];
    if (isFailure(cancelled)) return cancelled;
    const records = new SharePartition(applyStateChange(state, change), settings(), time());
    this.#records = records;
    records.logStartMoved(partition.log.logStartOffset);
    for (const { firstOffset, lastOffset } of cancelled) {
      records.cancel(firstOffset, Math.min(lastOffset, partition.log.logEndOffset - 1));
    }
    if (cancelled.length > 0) void this.stored();
    return records;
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
   * Resolves when everything that has changed so far is stored. After REQUEST_TIMED_OUT the outcome is unknown. With `mayLinger`, the write begins
   * with that of another caller, or after `LINGER_MS`.
   */
  stored(mayLinger = false): Promise<Failure | undefined> {
    if (this.#closed !== undefined) return Promise.resolve(this.#closed);
    const { clock, writeTimeoutMs } = this.#options;
    const deadlineMs = clock.monotonicMs() + writeTimeoutMs;
    this.#timeouts.setAt(deadlineMs);
    if (!mayLinger) this.#writeSoon();
    else if (!this.#isDue) this.#linger ??= clock.setTimer(LINGER_MS, () => this.#writeSoon());
    return new Promise((respond) => this.#waiters.push({ respond, deadlineMs }));
  }

  /** Stores finished records as available, after which the state has to be loaded again. See `SharePartition.checkRedelivery` for the errors. */
  redeliver(offsets: readonly number[]): Promise<Failure | undefined> {
    const records = this.#records!;
    const error = this.#closed ?? records.checkRedelivery([...this.#redelivered, ...offsets]);
    if (error !== undefined) return Promise.resolve(error);
    this.#redelivered.push(...records.finishedOf(offsets));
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
    this.#isDue = false;
    this.#linger?.cancel();
    // The outcome of a write in progress is still of use.
    for (const { respond } of this.#waiters.splice(this.#writtenCount)) respond(why);
    if (this.#waiters.length === 0) this.#timeouts.cancel();
  }

  #revoke(locked: ReturnType<SharePartition['locked']>): void {
    const { revoked, clock, settings } = this.#options;
    revoked.add(locked, clock.monotonicMs() + settings().lockMs);
  }

  #writeSoon(): void {
    const { clock, onFatal } = this.#options;
    this.#linger?.cancel();
    this.#linger = undefined;
    this.#isDue = true;
    if (this.#isWriting) return;
    this.#isWriting = true;
    // At the end of the event loop's turn, so that the acknowledgements and the delivery of a request are written together.
    clock.setTimer(0, () => void this.#store().catch(onFatal));
  }

  #failLateWaiters(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const { respond, deadlineMs } of this.#waiters) {
      if (deadlineMs <= nowMs) respond(TOO_LATE);
      else this.#timeouts.setAt(deadlineMs);
    }
  }

  /** Writes changes one after the other. Changes that arrive during a write are written together. */
  async #store(): Promise<void> {
    const { id, states, sleeper, time, end } = this.#options;
    while (this.#isDue) {
      this.#isDue = false;
      const records = this.#records!;
      let change = records.takeChanges(time());
      const redelivered = records.finishedOf(this.#redelivered.splice(0));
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
      this.#writtenCount = this.#waiters.length;
      const failed = change && (await states.write(id, this.#state!, change, sleeper));
      if (failed !== undefined) end(failed);
      for (const { respond } of this.#waiters.splice(0, this.#writtenCount)) respond(failed && this.#closed);
      this.#writtenCount = 0;
      if (redelivered.length > 0 || rewinds) end(RELOADING);
    }
    this.#isWriting = false;
    if (this.#closed !== undefined) this.#timeouts.cancel();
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
