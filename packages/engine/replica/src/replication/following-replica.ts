// A follower replica during one leader epoch. Passes the leader's responses to the pure `PartitionFollower`
// and executes its steps on the log. Contract: created while the log is quiet. Received batches are validated
// (lengths, magic, CRC) before they are appended. `end` is the last call.

import {
  type BrokerId,
  type Failure,
  failure,
  invariant,
  joinBytes,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  TidemarkError,
  type Timer,
  type TopicId,
  unpoolBytes,
} from '@tidemark/core';
import { MAX_APPEND_BATCH_BYTES, isCausedByFullDisk, type PartitionLog } from '@tidemark/log';
import { validateBatches, type Codecs, type ValidatedBatches } from '@tidemark/record';
import {
  PartitionFollower,
  type RequestedPosition,
  type FollowerFetchResponse,
  type FollowerStep,
  type SlotResponse,
  type SlotBatches,
} from '@tidemark/replication';
import { CopyMeter } from './copy-meter.ts';
import type { FollowerFetchSession } from './follower-fetch-session.ts';
import type { ReplicaContext } from './replica-context.ts';

export interface FollowingReplicaOptions {
  readonly context: ReplicaContext;
  readonly topicId: TopicId;
  readonly index: PartitionIndex;
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  readonly log: PartitionLog;
  /** High watermark known before this epoch. */
  readonly highWatermark: Offset;
  readonly codecs: Codecs;
  /** Whether this replica is out of sync, and in `follower.replication.throttled.replicas` or a repair. */
  readonly isThrottled: () => boolean;
  /** Whether a repair adds this replica. */
  readonly isRepairTarget: () => boolean;
  /** Returns an error while this replica must not use up more disk space. */
  readonly checkRoom: () => Failure | undefined;
  readonly onLogStart: () => void;
  readonly onHighWatermark: () => void;
  /** Called when `isInterrupted` becomes true. */
  readonly onInterrupted: () => void;
  /** Called for each append while consumers read from this replica. `written` rejects if it is reverted. */
  readonly onAppendForConsumers: (endOffset: Offset, bytes: number, written: Promise<void>) => void;
}

/** A replica has no consumers any more if its new records are not read for this time, in ms. */
const CONSUMERS_GONE_MS = 60_000;

/** How often a throttled replica checks whether it must still wait, in ms. */
const THROTTLE_CHECK_MS = 1_000;

const COPY_REASONS = {
  purged:
    'compaction or retention on the leader may have removed tombstones or control records that this replica has not received',
  diverged:
    "it differs from the leader's log in a part that is already compacted, as after an unclean election",
} as const;

export class FollowingReplica {
  readonly role = 'follower';
  readonly leader: BrokerId;
  readonly #options: FollowingReplicaOptions;
  readonly #machine: PartitionFollower;
  readonly #end: FollowerFetchSession;
  #copy: CopyMeter | undefined;
  #stopListening: () => void = () => undefined;
  #timer: Timer | undefined;
  #deletionTimer: Timer | undefined;
  /** The latest error of replication, which `rejection` reports while the follower waits to retry. */
  #error: Failure | undefined;
  #leaderError: Failure | undefined;
  #isInterrupted = false;
  /**
   * Whether consumers read from this follower. If they do, the leader sends its high watermark without delay,
   * and the newest batches stay in memory.
   */
  #hasConsumers = false;
  /** Time of the first append after the last read of a consumer. */
  #unreadSinceMs: number | undefined;
  #isDeleting = false;
  #isClosed = false;

  constructor(options: FollowingReplicaOptions) {
    const { context, leader, leaderEpoch, highWatermark } = options;
    this.leader = leader;
    this.#options = options;
    this.#machine = new PartitionFollower({
      leaderEpoch,
      highWatermark,
      backoffMs: context.settings.backoffMs,
    });
    this.#end = context.exchange.followerSession(leader);
  }

  /** Starts the replica. Call once after the constructor. */
  begin(): void {
    const { log } = this.#options;
    this.#stopListening = log.onAcknowledgeable((endOffset) => {
      this.#end.acknowledged(this, endOffset);
      if (this.#advance(endOffset)) this.#deleteRecords();
    });
    this.#do(this.#machine.begin(log));
  }

  end(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopListening();
    this.#timer?.cancel();
    this.#deletionTimer?.cancel();
    this.#end.unsubscribe(this);
  }

  get highWatermark(): Offset {
    return this.#machine.highWatermark;
  }

  get state(): PartitionFollower['state'] {
    return this.#machine.state;
  }

  /** The error with which the leader rejected a fetch, until it sends offsets or records again. */
  get leaderError(): Failure | undefined {
    return this.#leaderError;
  }

  get rejection(): Failure | undefined {
    return this.state === 'waiting' ? this.#error : undefined;
  }

  /**
   * Whether replication has stopped since the leader's last records or offsets: by an error, a truncation or
   * a lost session.
   */
  get isInterrupted(): boolean {
    return this.#isInterrupted;
  }

  /** Called for each read of a consumer. */
  consumerRead(): void {
    this.#unreadSinceMs = undefined;
    if (!this.#hasConsumers) this.#setHasConsumers(true);
  }

  #setHasConsumers(hasConsumers: boolean): void {
    this.#hasConsumers = hasConsumers;
    // Subscribe again, because the leader learns of `hasConsumers` only from a subscription.
    if (this.state === 'fetching') this.#do(this.#machine.requestAgain(this.#options.log));
  }

  #expireConsumers(): void {
    const nowMs = this.#options.context.clock.monotonicMs();
    this.#unreadSinceMs ??= nowMs;
    if (nowMs - this.#unreadSinceMs >= CONSUMERS_GONE_MS) this.#setHasConsumers(false);
  }

  #interrupt(): void {
    if (this.#isInterrupted || this.#isClosed) return;
    this.#isInterrupted = true;
    this.#options.onInterrupted();
  }

  #advance(acknowledgeableEnd: Offset): boolean {
    const hasAdvanced = this.#machine.advance(acknowledgeableEnd);
    if (hasAdvanced) this.#options.onHighWatermark();
    return hasAdvanced;
  }

  /** Called when the session was lost, and with it this replica's request. */
  requestAgain(): void {
    this.#interrupt();
    if (!this.#isClosed) this.#do(this.#machine.requestAgain(this.#options.log));
  }

  /** Handles batches for the position `requested`. Calls `done` once, when they are written or discarded. */
  received(requested: RequestedPosition, response: SlotBatches, done: () => void): void {
    if (this.#isClosed) {
      done();
      return;
    }
    const { log, context } = this.#options;
    const { offloadedEnd = 0 } = response;
    if (offloadedEnd > log.thinning.offloadedEnd) {
      done();
      this.#prepareForGaps(offloadedEnd);
      return;
    }
    const bytes = joinBytes(response.parts, response.sizeBytes);
    const checked = this.#check(bytes);
    const last = checked.ok ? checked.batches.at(-1)! : undefined;
    const step = this.#machine.onResponse(
      requested,
      {
        type: 'batches',
        baseOffset: response.baseOffset,
        highWatermark: response.highWatermark,
        logStartOffset: response.logStartOffset,
        isIntact: last !== undefined,
        firstBatchOffset: checked.ok ? checked.batches[0]!.baseOffset : response.baseOffset,
        lastEpoch: (last?.partitionLeaderEpoch ?? -1) as LeaderEpoch,
      },
      log,
      context.clock.monotonicMs(),
    );
    if (!checked.ok) this.#report(checked);
    if (step.type === 'startInside' && checked.ok) {
      this.#startInside(step.firstBatchOffset, bytes, checked, done);
      return;
    }
    if (step.type !== 'append' || !checked.ok) {
      done();
      this.#do(step);
      return;
    }
    this.#isInterrupted = false;
    this.#append(bytes, checked, done);
    this.#leaderError = undefined;
    this.#learned();
    if (this.#hasConsumers) this.#expireConsumers();
    this.#throttle(response, last!.baseOffset + last!.lastOffsetDelta + 1);
  }

  /**
   * Persists that the leader's batches below `offloadedEnd` can lack records that are only in the object
   * store. The discarded batches are requested again after the backoff.
   */
  #prepareForGaps(offloadedEnd: number): void {
    const { log, context } = this.#options;
    log.thinning.raiseOffloadedEnd(offloadedEnd).catch((cause: unknown) => {
      if (isCausedByFullDisk(cause)) this.#error = errorOf(cause);
      else this.#failed(cause, 'saving the offloaded offset');
    });
    this.#do(this.#machine.appendFailed(context.clock.monotonicMs()));
  }

  /** Pauses replication when the quota is exceeded, then continues at the same position. */
  #throttle({ sizeBytes, baseOffset, highWatermark }: SlotBatches, endOffset: number): void {
    const { context, isThrottled, isRepairTarget } = this.#options;
    const { quotas, clock } = context;
    if (!quotas.follower.isLimited || !isThrottled()) return;
    const nowMs = clock.monotonicMs();
    const copy = isRepairTarget() ? (this.#copy ??= new CopyMeter()) : undefined;
    quotas.follower.charge(
      copy?.charge(sizeBytes, endOffset - baseOffset, highWatermark) ?? sizeBytes,
      nowMs,
    );
    const waitMs = quotas.follower.waitMs(nowMs);
    // Writes wait for a follower that has all committed records, so it must not pause.
    if (waitMs === 0 || endOffset >= highWatermark || this.state !== 'fetching') return;
    this.#end.unsubscribe(this);
    this.#pauseUntil(nowMs + waitMs);
  }

  /**
   * Checks regularly whether the rate has changed. Otherwise, a rate that was too low could stop the replica
   * for hours after it was raised.
   */
  #pauseUntil(untilMs: number): void {
    const { context, log, isThrottled } = this.#options;
    const { quotas, clock } = context;
    const leftMs = Math.ceil(untilMs - clock.monotonicMs());
    this.#timer?.cancel();
    this.#timer = clock.setTimer(Math.min(leftMs, THROTTLE_CHECK_MS), () => {
      if (this.#isClosed || this.state !== 'fetching') return;
      const nowMs = clock.monotonicMs();
      if (nowMs < untilMs && isThrottled() && quotas.follower.waitMs(nowMs) > 0) this.#pauseUntil(untilMs);
      else this.#do(this.#machine.requestAgain(log));
    });
  }

  onResponse(
    requested: RequestedPosition,
    response: Exclude<SlotResponse, SlotBatches> & FollowerFetchResponse,
  ): void {
    if (this.#isClosed) return;
    const { log, context } = this.#options;
    this.#leaderError = response.type === 'rejected' ? response.failure : undefined;
    if (response.type === 'progress' && this.state === 'fetching') this.#isInterrupted = false;
    this.#do(this.#machine.onResponse(requested, response, log, context.clock.monotonicMs()));
    this.#learned();
  }

  /** Called after each response, which contains the leader's offsets. */
  #learned(): void {
    this.#advance(this.#options.log.acknowledgeableEndOffset);
    this.#deleteRecords();
  }

  /**
   * Deletes the records that the leader has deleted, as far as they are committed here. The leader may not
   * announce its start offset again, so this runs after every response and every advance of the high
   * watermark.
   */
  #deleteRecords(): void {
    const { log } = this.#options;
    const isUnnoted = log.durableLogStartOffset < log.logStartOffset && this.state !== 'truncating';
    const before = this.#machine.deletableBefore(log) ?? (isUnnoted ? log.logStartOffset : undefined);
    if (before === undefined || this.#isDeleting || this.#isClosed) return;
    const { highWatermark } = this;
    invariant(
      before <= Math.max(highWatermark, log.logStartOffset),
      'a follower deletes only committed records',
      { name: log.name, before, highWatermark },
    );
    this.#isDeleting = true;
    log.deleteRecordsBefore(before).then(
      (deleted) => {
        this.#isDeleting = false;
        if (!deleted.ok) return;
        this.logStartMoved();
        this.#options.onLogStart();
        this.#deleteRecords();
      },
      (cause: unknown) => {
        if (isCausedByFullDisk(cause)) {
          this.#options.onLogStart();
          this.#deleteLater();
          return;
        }
        this.#isDeleting = false;
        this.#failed(cause, 'deleting records that the leader has deleted');
      },
    );
  }

  /**
   * Retries a deletion that a full disk has kept from being persisted. The records are no longer readable,
   * but would reappear after a crash.
   */
  #deleteLater(): void {
    if (this.#isClosed) return;
    const { clock, settings } = this.#options.context;
    this.#deletionTimer = clock.setTimer(settings.backoffMs, () => {
      this.#isDeleting = false;
      this.#deleteRecords();
    });
  }

  /** Reports the durable log start offset to the leader. DeleteRecords requests wait for it. */
  logStartMoved(): void {
    if (!this.#isClosed) this.#end.logStartMoved(this, this.#options.log.durableLogStartOffset);
  }

  #check(bytes: Uint8Array): ValidatedBatches | Failure {
    return validateBatches(bytes, {
      origin: 'replica',
      inspectRecords: false,
      maxBatchBytes: MAX_APPEND_BATCH_BYTES,
      maxInflatedBytes: MAX_APPEND_BATCH_BYTES,
      codecs: this.#options.codecs,
    });
  }

  #append(bytes: Uint8Array, { batches }: ValidatedBatches, done: () => void): void {
    const { log, context } = this.#options;
    const startedMs = context.clock.monotonicMs();
    const full = this.#options.checkRoom();
    const appended =
      full ??
      log.append(bytes, batches, {
        leaderEpoch: this.#machine.leaderEpoch,
        origin: 'follower',
        skipCache: !this.#hasConsumers,
      });
    if (!appended.ok) {
      done();
      this.#error = appended;
      const isBusy =
        appended.error === 'THROTTLING_QUOTA_EXCEEDED' || appended.error === 'REPLICA_NOT_AVAILABLE';
      if (!isBusy && context.space.level === 'free') this.#report(appended);
      this.#do(this.#machine.appendFailed(context.clock.monotonicMs()));
      return;
    }
    if (this.#hasConsumers)
      this.#options.onAppendForConsumers(log.nextOffset, bytes.length, appended.written);
    const written = (): void => {
      done();
      const durationMs = context.clock.monotonicMs() - startedMs;
      context.observer?.followed(log.name, this.leader, bytes.length, durationMs);
    };
    appended.written.then(written, (cause: unknown) => {
      done();
      this.#error = errorOf(cause);
      if (!this.#isClosed) this.#do(this.#machine.appendFailed(context.clock.monotonicMs()));
    });
  }

  #do(step: FollowerStep): void {
    if (this.#isClosed) return;
    const { context, log, topicId, index } = this.#options;
    switch (step.type) {
      case 'none':
      case 'append':
      case 'startInside':
        return;
      case 'fetch':
        this.#end.subscribe(this, {
          topicId,
          partition: index,
          acknowledgeableEnd: least(log.acknowledgeableEndOffset, step.position.fetchOffset),
          logStartOffset: log.durableLogStartOffset,
          position: step.position,
          ...(this.#hasConsumers && { hasConsumers: true }),
        });
        return;
      case 'wait':
        this.#interrupt();
        this.#end.unsubscribe(this);
        if (step.failure !== undefined) this.#error = step.failure;
        this.#waitUntil(step.untilMs);
        return;
      case 'truncate':
        this.#truncate(step.to, step.losesCommitted, () => log.truncateTo(step.to));
        return;
      case 'truncateFully':
        this.#truncate(step.to, step.losesCommitted, () =>
          log.truncateFullyAndStartAt(step.to, { producers: step.producers }),
        );
        return;
      case 'copyAgain': {
        const message = `${log.name} is deleted on this broker and copied again: ${COPY_REASONS[step.reason]}.`;
        context.onError(new TidemarkError('OFFSET_OUT_OF_RANGE', message), `following broker ${this.leader}`);
        // Restart at offset 0 instead of the leader's log start offset. The leader then responds with its
        // start offset and with the producer state at that offset.
        this.#truncate(0 as Offset, false, () => log.truncateFullyAndStartAt(0 as Offset));
        return;
      }
    }
  }

  /**
   * Handles a log start offset that lies inside the leader's first batch: resets the log and appends the
   * received batches. They stay in memory during the reset, because the empty log could not determine the
   * start of the first batch later.
   */
  #startInside(
    firstBatchOffset: Offset,
    bytes: Uint8Array,
    checked: ValidatedBatches,
    done: () => void,
  ): void {
    const { log } = this.#options;
    unpoolBytes(bytes);
    const { logStartOffset } = log;
    const start = { firstBatchOffset, producers: log.producers.snapshotAtStart() };
    const work = (): Promise<unknown> => log.truncateFullyAndStartAt(logStartOffset, start);
    const truncate = (): void => {
      this.#machine.truncated(log);
      if (this.#isClosed) {
        done();
        return;
      }
      this.#append(bytes, checked, done);
      this.#do(this.#machine.requestAgain(log));
    };
    this.#truncate(logStartOffset, false, work, truncate, done);
  }

  #waitUntil(untilMs: number): void {
    this.#timer?.cancel();
    if (untilMs === Infinity) return;
    const { clock } = this.#options.context;
    this.#timer = clock.setTimer(Math.max(0, Math.ceil(untilMs - clock.monotonicMs())), () => {
      if (!this.#isClosed) this.#do(this.#machine.resume(this.#options.log, clock.monotonicMs()));
    });
  }

  #truncate(
    to: Offset,
    losesCommitted: boolean,
    work: () => Promise<unknown>,
    truncate = (): void => this.#do(this.#machine.truncated(this.#options.log)),
    failed = (): void => undefined,
  ): void {
    const { log, context } = this.#options;
    const { state, highWatermark } = this;
    // If the high watermark were not lowered first, a checkpoint could save it, and so mark the records that
    // replace the truncated ones as committed.
    invariant(
      state === 'truncating' && highWatermark <= to,
      'a follower stops fetching and lowers its high watermark before it truncates',
      { name: log.name, state, highWatermark, to },
    );
    this.#end.unsubscribe(this);
    this.#interrupt();
    if (losesCommitted) {
      const message = `An unclean election has lost committed records: ${log.name} is truncated to offset ${to}, below its high watermark.`;
      context.onError(new TidemarkError('KAFKA_STORAGE_ERROR', message), `following broker ${this.leader}`);
    }
    work().then(truncate, (cause: unknown) => {
      failed();
      if (isCausedByFullDisk(cause)) this.#cutLater(cause);
      else this.#failed(cause, 'truncating the log');
    });
  }

  /**
   * Retries a truncation that failed because the disk has no space to record it. The follower fetches again
   * after the backoff, and gets the same response from the leader.
   */
  #cutLater(cause: unknown): void {
    if (this.#isClosed) return;
    const { log, context } = this.#options;
    this.#error = errorOf(cause);
    this.#timer?.cancel();
    this.#timer = context.clock.setTimer(context.settings.backoffMs, () => {
      this.#do(this.#machine.truncated(log));
    });
  }

  #report(error: Failure): void {
    const { context, log } = this.#options;
    this.#error = error;
    const what = `${log.name}: the records from broker ${this.leader} were not appended. ${error.message}`;
    context.onError(new TidemarkError(error.error, what), 'following a leader');
  }

  /**
   * Reports an error that is not retried. If the disk has failed, the log directory is already offline and
   * the process ends. Any other cause is a bug.
   */
  #failed(cause: unknown, doing: string): void {
    this.#error = errorOf(cause);
    this.#options.context.onError(cause, `${doing} of ${this.#options.log.name}`);
  }
}

const least = (one: Offset, other: Offset): Offset => (one < other ? one : other);

function errorOf(cause: unknown): Failure {
  if (cause instanceof TidemarkError) return failure(cause.error, cause.detail);
  return failure('KAFKA_STORAGE_ERROR', String(cause));
}
