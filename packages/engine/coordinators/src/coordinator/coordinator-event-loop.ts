// Passes inputs to a shard one at a time, executes its outputs, and holds back replies until the high
// watermark has passed the records they depend on.
//
// Ordering: the records of an output are collected and replayed within the turn of its input, at their future
// offsets, so that the next input sees them. Only the high watermark shows whether they are committed.
// Collected records are appended as one batch at the end of the event loop turn. While an earlier batch is
// uncommitted, they wait until it is committed or the linger time is over. An input that arrives during
// another one (e.g. the high watermark moves during an append) is queued. Nothing is appended in another
// leader epoch, or if the log does not end where this coordinator left it.

import {
  partitionName,
  coordinatorFailure,
  DeadlineTimer,
  failedReplies,
  failure,
  NO_OUTPUT,
  type ErrorName,
  type Failure,
  type Shard,
  type ShardOutput,
  type ShardTime,
  type ShardTypes,
  type Timer,
  type StateGrowth,
} from '@tidemark/core';
import type { CoordinatedPartitionOptions } from './coordinator-options.ts';
import type { PendingRequests } from './pending-requests.ts';
import { UncommittedWrites, type RevertedWrite } from './uncommitted-writes.ts';

export interface CoordinatorEventLoopOptions<T extends ShardTypes> extends CoordinatedPartitionOptions {
  readonly shard: Shard<T>;
  readonly parked: PendingRequests;
  /** While true, records can be written and the deadlines of the shard apply. */
  readonly isActive: () => boolean;
  /** Called when a deadline of the shard has expired. */
  readonly tick: (time: ShardTime) => ShardOutput<T>;
  readonly tickGrowth: () => StateGrowth;
  /**
   * Called when another writer has appended to the partition. The state in memory no longer matches the log.
   */
  readonly onForeignWrite: (why: Failure) => void;
  /** Called when records from `endOffset` on were replayed but are no longer in the log. */
  readonly onReverted: (endOffset: number) => void;
}

/**
 * What happened to the records that one input produced. 'tooLarge' means that they do not fit into one batch,
 * so a retry with the same records is pointless.
 */
export type ShardInputResult = 'nothing' | 'written' | 'failed' | 'tooLarge';

export class CoordinatorEventLoop<T extends ShardTypes> {
  readonly #options: CoordinatorEventLoopOptions<T>;
  readonly #shard: Shard<T>;
  readonly #parked: PendingRequests;
  readonly #writes: UncommittedWrites<T>;
  readonly #ticks: DeadlineTimer;
  readonly #replyDeadlines: DeadlineTimer;
  /** Deadline for appending records collected while a batch is uncommitted. */
  readonly #linger: DeadlineTimer;
  /** Appends the records collected in this turn of the event loop at its end. */
  #turnEnd: Timer | undefined;
  readonly #inputs: (() => void)[] = [];
  #isBusy = false;

  constructor(options: CoordinatorEventLoopOptions<T>) {
    const { shard, parked, clock, shardClock = clock } = options;
    this.#options = options;
    this.#shard = shard;
    this.#parked = parked;
    this.#writes = new UncommittedWrites(shard, options);
    this.#ticks = new DeadlineTimer(shardClock, () => this.#tick());
    this.#replyDeadlines = new DeadlineTimer(shardClock, () => this.#failLateReplies());
    this.#linger = new DeadlineTimer(clock, () => this.#appendGathered());
  }

  get uncommittedBytes(): number {
    return this.#writes.uncommittedBytes;
  }

  /** End offset of all replayed records. */
  get endOffset(): number {
    return this.#writes.endOffset;
  }

  /** Returns the error if the state of the partition must not grow by `addedBytes`. */
  checkRoom(addedBytes: number, growth: StateGrowth): Failure | undefined {
    const { memory, partition } = this.#options;
    if (addedBytes <= 0) return undefined;
    return memory.check({ topicId: partition.topicId, partition: partition.index }, addedBytes, growth);
  }

  /** Runs the input now, or after the current one. `growth` selects the limit for the state that it adds. */
  input(
    run: (time: ShardTime) => ShardOutput<T>,
    onOutcome?: (outcome: ShardInputResult) => void,
    growth: StateGrowth = 'required',
  ): void {
    this.#inputs.push(() => {
      this.#checkLogEnd();
      const outcome = this.#carryOut(run(this.#time()), onOutcome !== undefined, growth);
      if (this.#options.isActive()) this.#options.held.resize(this.#shard.sizeBytes);
      onOutcome?.(outcome);
    });
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) next();
    } catch (cause) {
      this.#options.onFatal(cause);
    } finally {
      this.#isBusy = false;
    }
  }

  /** Called when everything below `highWatermark` is committed. Sends the replies that depend on it. */
  committed(highWatermark: number): void {
    this.input((time) => {
      const output = this.#shard.committed(highWatermark, time);
      this.#parked.respond(this.#writes.committed(highWatermark));
      if (!this.#writes.isOnItsWay) this.#append();
      return output;
    });
  }

  /**
   * Called when too few replicas are in sync. Records in the log may still be committed later, at an unknown
   * time.
   */
  onUnderMinIsr({ message }: Failure): void {
    this.input(() => {
      const failed = coordinatorFailure('NOT_ENOUGH_REPLICAS_AFTER_APPEND', message);
      this.#parked.respond(failedReplies(this.#writes.inDoubt(), failed));
      return NO_OUTPUT;
    });
  }

  /** The last input. Responds to all waiting requests. */
  resign(): void {
    for (const timer of [this.#ticks, this.#replyDeadlines, this.#linger]) timer.cancel();
    this.#turnEnd?.cancel();
    this.input((time) => {
      this.#respondToAll(time);
      return NO_OUTPUT;
    });
  }

  /** One change of a topic can make the deadlines of all partitions due, so they share the time of a turn. */
  #tick(): void {
    const { background, clock, tick, tickGrowth } = this.#options;
    if (background.pause !== undefined) {
      this.#ticks.setAt(this.#time().nowMs);
      return;
    }
    const startedMs = clock.monotonicMs();
    this.input(tick, undefined, tickGrowth());
    background.spend(startedMs);
  }

  #respondToAll(time: ShardTime): void {
    const failed = failure('NOT_COORDINATOR');
    this.#parked.respond(failedReplies(this.#writes.abandon(), failed));
    this.#parked.respond(this.#shard.resign?.(time).replies ?? []);
    this.#parked.failAll(failed);
  }

  #time(): ShardTime {
    const { clock, shardClock = clock } = this.#options;
    return { nowMs: shardClock.monotonicMs(), timestampMs: clock.wallMs() };
  }

  /**
   * A full disk reverts appends. If the log end changed for any other reason, another writer has appended and
   * the state no longer matches the log.
   */
  #checkLogEnd(): void {
    if (!this.#options.isActive()) return;
    const { nextOffset } = this.#options.partition.log;
    const { logEndOffset } = this.#writes;
    if (nextOffset < logEndOffset) this.#revertTo(nextOffset, 'KAFKA_STORAGE_ERROR');
    else if (nextOffset > logEndOffset) this.#foreignWrite(nextOffset);
  }

  #foreignWrite(nextOffset: number): void {
    const { partition, onForeignWrite } = this.#options;
    const message = `${partitionName(partition.topic, partition.index)} ends at offset ${nextOffset} instead of ${this.#writes.logEndOffset}: it contains records that its coordinator did not write`;
    this.#ticks.cancel();
    onForeignWrite(failure('INVALID_RECORD', message));
    // The shard state is kept as it is. Clients must look up the coordinator again.
    this.#respondToAll(this.#time());
  }

  /** Reverts all records from `endOffset` on, which will never be in the log. */
  #revertTo(endOffset: number, error: ErrorName): void {
    this.#shard.revertTo(endOffset);
    for (const write of this.#writes.cut(endOffset)) this.#writeFailed(write, coordinatorFailure(error));
    this.#options.onReverted(endOffset);
  }

  /** `toWaiting` is the error for the requests that wait in the shard for these records. */
  #writeFailed({ records, replies }: RevertedWrite<T>, failed: Failure, toWaiting = failed): void {
    this.#parked.respond(failedReplies(replies, failed));
    const time = this.#time();
    const output = this.#shard.writeFailed?.(records, toWaiting, time);
    if (output === undefined) return;
    // If the failed records were written because a deadline had expired, that deadline is now due again.
    // Delay the next tick, so that the shard does not retry in a tight loop.
    const earliestMs = time.nowMs + this.#options.limits.retryMs;
    this.#carryOut({ ...output, nextDeadlineMs: Math.max(output.nextDeadlineMs, earliestMs) });
  }

  /**
   * Adds the records of a shard's output to the next batch, and sends or holds back its replies. If
   * `isReported` is true, the caller handles 'tooLarge' by retrying with fewer records, so that outcome is
   * not logged.
   */
  #carryOut(output: ShardOutput<T>, isReported = false, growth: StateGrowth = 'required'): ShardInputResult {
    const { records, replies, nextDeadlineMs } = output;
    const { commitTimeout, isActive, onError } = this.#options;
    this.#ticks.setAt(isActive() ? nextDeadlineMs : Infinity);
    if (records.length === 0) {
      this.#parked.respond(replies);
      return 'nothing';
    }
    const time = this.#time();
    const encoded = isActive() ? this.#writes.encode(records, time.timestampMs) : failure('NOT_COORDINATOR');
    // If the records do not fit into the collected batch, append that batch first. If that append fails,
    // these records fail too, because they may depend on it.
    const failed = encoded.ok ? (this.#writes.fits(encoded) ? undefined : this.#append()) : encoded;
    if (!encoded.ok || failed !== undefined) {
      const cause = failed!;
      const isTooLarge = cause.error === 'MESSAGE_TOO_LARGE';
      if (isTooLarge && !isReported) onError(cause, 'writing the records of a request');
      this.#writeFailed(output, coordinatorFailure(cause.error));
      return isTooLarge ? 'tooLarge' : 'failed';
    }
    if (!this.#replay(output, growth)) return 'failed';
    const replyDeadlineMs = time.nowMs + commitTimeout.ms;
    this.#writes.gather(encoded, output, replyDeadlineMs);
    if (replies.length > 0) this.#replyDeadlines.setAt(replyDeadlineMs);
    this.#appendSoon();
    return 'written';
  }

  /**
   * Applies the records of an output. Reverts them and returns false if the state that they add does not fit.
   */
  #replay(output: ShardOutput<T>, growth: StateGrowth): boolean {
    const { records } = output;
    const baseOffset = this.#writes.endOffset;
    const beforeBytes = this.#shard.sizeBytes;
    for (let at = 0; at < records.length; at++) this.#shard.replay(records[at]!, baseOffset + at);
    const full = this.checkRoom(this.#shard.sizeBytes - beforeBytes, growth);
    if (full === undefined) return true;
    this.#shard.revertTo(baseOffset);
    // Other members of an existing group may be waiting, too. They are not at fault, and should retry.
    const toWaiting = growth === 'new' ? full : failure('COORDINATOR_NOT_AVAILABLE', full.message);
    this.#writeFailed(output, full, toWaiting);
    return false;
  }

  #appendSoon(): void {
    const { clock, limits } = this.#options;
    if (this.#writes.isOnItsWay && limits.appendLingerMs > 0) {
      this.#linger.setAt(clock.monotonicMs() + limits.appendLingerMs);
    }
    // Append at the end of this event loop turn, so that other requests of the same turn share the batch.
    else this.#turnEnd ??= clock.setTimer(0, () => this.#appendGathered());
  }

  #appendGathered(): void {
    this.input(() => {
      this.#append();
      return NO_OUTPUT;
    });
  }

  /**
   * Appends the collected records, if any. Returns the error if that failed; the records are then reverted.
   */
  #append(): Failure | undefined {
    this.#turnEnd?.cancel();
    this.#turnEnd = undefined;
    this.#linger.cancel();
    if (!this.#writes.hasGathered) return undefined;
    const appended = this.#writes.append();
    if (!appended.ok) {
      this.#revertTo(this.#writes.logEndOffset, appended.error);
      return appended;
    }
    // If the write fails, the log has already reverted the append. An empty input is enough to revert the
    // shard too, because every input begins with `#checkLogEnd`.
    appended.written.catch(() => this.input(() => NO_OUTPUT));
    return undefined;
  }

  /**
   * Fails the requests whose records were not committed within the commit timeout. Their outcome is unknown,
   * because the records may still be committed later.
   */
  #failLateReplies(): void {
    this.input(({ nowMs }) => {
      const { replies, nextDeadlineMs } = this.#writes.late(nowMs);
      this.#replyDeadlines.setAt(nextDeadlineMs);
      const { ms, setting } = this.#options.commitTimeout;
      const message = `not committed within ${ms} ms (${setting}); it may still be committed later`;
      this.#parked.respond(failedReplies(replies, coordinatorFailure('REQUEST_TIMED_OUT', message)));
      return NO_OUTPUT;
    });
  }
}
