// A record of a share group that this consumer has locked (KIP-932). The client renews the lock until the
// application acknowledges the record.
//
// A lock that could not be renewed in time is not necessarily lost: a new leader keeps it, and a broker
// returns an expired lock if no other member has the record. So the client aborts the job's signal but keeps
// trying to renew. If the renewal succeeds and the handler never accessed the signal, the job continues. If
// the handler did access the signal, it may have stopped, so the record is released.
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { errorMessageOf } from '../handler-outcome.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import {
  MAX_REASON,
  type AcknowledgeType,
  type Acknowledger,
  type JobContent,
  type ResultDetails,
} from './acknowledger.ts';
import type { DeliveredRecord } from './delivery.ts';
import { JobCompletion } from './job-completion.ts';
import { JobReporter, type JobReport } from './job-reporter.ts';
import { formatLockedRecords, type LockedRecords } from './locked-records.ts';
import type { PendingResults } from './pending-results.ts';

/**
 * How a closing consumer leaves its running jobs locked, so that a remote worker can resume them after
 * reconnecting.
 */
export interface SuspendOptions {
  /** The jobs stay locked for this time. The default is the lock duration of the group. */
  readonly lockMs?: number | undefined;
  /** The worker may have crashed, so its jobs use an attempt if their locks expire. */
  readonly mayHaveCrashed: boolean;
}

export interface JobContext<K, V> {
  readonly clock: Clock;
  readonly acknowledger: Acknowledger;
  readonly pendingResults: PendingResults<ShareRecord<K, V>>;
  readonly maxProcessingMs: number;
  /** See `RemoteMember.holdsJobs`. */
  readonly holdsJobs: boolean;
  readonly onLate: (job: ShareRecord<K, V>, error: TidemarkError) => void;
  /** Called when the application has decided on the result, `durationMs` after it got the job. */
  readonly onResult: (job: ShareRecord<K, V>, durationMs: number) => void;
  /** Called when the result is stored or the lock is lost. */
  readonly onEnd: (job: ShareRecord<K, V>) => void;
}

export interface RejectOptions {
  /** Why the job failed, for its dead letter. Longer texts are cut to 1,000 characters. */
  readonly reason?: string | undefined;
}

export interface FailOptions extends RejectOptions {
  /**
   * The delay until the next attempt in ms, from 0 to 7 days. Default: the group's retry delay
   * (`share.retry.*`).
   */
  readonly delayMs?: number | undefined;
}

export interface ReleaseOptions {
  /** The delay until the next delivery in ms, 0 to 7 days. Default: none. */
  readonly delayMs?: number | undefined;
}

const releaseOptions = createPropertyCheck<ReleaseOptions>({ delayMs: true });
const rejectOptions = createPropertyCheck<RejectOptions>({ reason: true });
const failOptions = createPropertyCheck<FailOptions>({ reason: true, delayMs: true });

/** The longest retry delay that brokers accept. */
const MAX_DELAY_MS = 7 * 24 * 60 * 60_000;
/**
 * The job's signal is aborted this fraction of the lock duration before the lock expires, because timers can
 * be late and clocks can drift.
 */
const LOCK_MARGIN = 0.05;
/**
 * A remote worker that hears nothing needs time to notice that. So a member that holds jobs aborts a job's
 * signal while this part of its lock is still left.
 */
export const HOLD_PART = 0.45;
/** A held job is renewed this often in a lock duration, which leaves it enough time for a failover. */
const HELD_RENEWALS = 10;

/**
 * A record that is locked for this consumer. Call exactly one of `accept`, `fail`, `release` and `reject`. A
 * second call throws INVALID_REQUEST.
 *
 * These methods never reject. They resolve with true when the broker has stored the result, and with false if
 * the result came too late. After false, the record is delivered again, unless a broker stored the result but
 * failed before confirming it. While no broker is reachable, the methods retry until 10 minutes after the
 * lock has expired.
 *
 * @example
 * for await (const job of shareConsumer) {
 *   if (job.record.value === null) await job.reject({ reason: 'the record has no value' });
 *   else await job.accept();
 * }
 */
export class ShareRecord<K, V> {
  readonly record: ConsumerRecord<K, V>;
  /**
   * The number of this attempt, starting at 1. After `share.delivery.count.limit` attempts, the record is not
   * delivered again.
   */
  readonly deliveryCount: number;
  /** The job has a time limit of its own, which its leader enforces. @internal */
  hasTimeout = false;
  readonly #context: JobContext<K, V>;
  readonly #locked: LockedRecords;
  readonly #startedMs: number;
  /** The controller of `signal`. It is created lazily, because creating one for every record is expensive. */
  #controller: AbortController | undefined;
  /**
   * Set when the lock is lost or in doubt, so that other consumers may get the record. It is the signal's
   * abort reason.
   */
  #abortedBy: TidemarkError | undefined;
  /**
   * Set if the job was cancelled. Its lock is still renewed, so that the next job with its key waits for the
   * handler.
   */
  #cancelledBy: TidemarkError | undefined;
  /** Fires when the next renewal is due. During a renewal, it fires shortly before the lock expires. */
  #timer: Timer | undefined;
  #renewedUntilMs: number;
  #isRenewing = false;
  /** The signal was aborted because of a shutdown or a failed broker, so the attempt is not to count. */
  #isExcused = false;
  /** The client has given up the lock. */
  #isLost = false;
  #result: AcknowledgeType | undefined;
  #stored: Promise<TidemarkError | undefined> | undefined;
  #reporter: JobReporter | undefined;
  /** The result, stack trace and last reports to send with the final acknowledgement. */
  #content: JobContent | undefined;
  /** Exists once the handler has returned, if a transaction completes the job. */
  #completion: JobCompletion | undefined;

  /** @internal */
  constructor({ record, locked }: DeliveredRecord<K, V>, context: JobContext<K, V>) {
    this.record = record;
    this.deliveryCount = locked.deliveryCount;
    this.#context = context;
    this.#locked = locked;
    locked.outlivesLock = true;
    this.#startedMs = context.clock.monotonicMs();
    this.#renewedUntilMs = this.#startedMs + context.maxProcessingMs;
  }

  /** When the lock has to be renewed next, in monotonic ms. @internal */
  get renewalAtMs(): number {
    const { lockedUntilMs, lockMs } = this.#locked;
    if (!this.#context.holdsJobs) return lockedUntilMs - lockMs / 2;
    // All jobs are renewed at the same steps, so that they share requests.
    const stepMs = Math.ceil(lockMs / HELD_RENEWALS);
    return (Math.floor((lockedUntilMs - lockMs) / stepMs) + 1) * stepMs;
  }

  /**
   * Starts this job's renewal timer. The consumer must call it no later than `renewalAtMs`, unless the job
   * has ended. Idempotent. @internal
   */
  scheduleRenewals(): void {
    if (this.#timer === undefined && this.#completion === undefined) this.#renewLater();
  }

  /**
   * Aborted when the application should stop working on the record:
   * - The lock is about to expire without a renewal.
   * - The group has removed this consumer.
   * - `close` has stopped waiting for the job.
   * - The job was cancelled.
   *
   * The signal is not aborted after the record is acknowledged. If the application blocks the event loop,
   * listeners are called late, but `aborted` and `throwIfAborted()` stay up to date.
   */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = lockController(() => this.#checkLock());
      const reason = this.#cancelledBy ?? this.#abortedBy;
      if (reason !== undefined) this.#controller.abort(reason);
    }
    return this.#controller.signal;
  }

  /**
   * Whether the application has accessed the signal and the lock is lost or in doubt. The handler may then
   * have stopped early. @internal
   */
  get wasInterrupted(): boolean {
    return this.#controller !== undefined && this.#abortedBy !== undefined;
  }

  /** Whether the job was cancelled, in which case the broker ignores its result. @internal */
  get isCancelled(): boolean {
    return this.#cancelledBy !== undefined;
  }

  /** @internal */
  get locked(): Readonly<LockedRecords> {
    return this.#locked;
  }

  /**
   * Resolves when the result of an acknowledged job is stored, or else with the reason why it had no
   * effect. @internal
   */
  async outcome(): Promise<TidemarkError | undefined> {
    return (await (this.#stored ?? this.#abortedBy)) ?? this.#cancelledBy;
  }

  /**
   * Whether `accept`, `fail`, `release` or `reject` was called. The broker may not have stored the result
   * yet.
   */
  get isAcknowledged(): boolean {
    return this.#result !== undefined;
  }

  /** Marks the record as processed, so that the group does not deliver it again. */
  accept(): Promise<boolean> {
    return this.#end('accept');
  }

  /** Like `accept`, for a caller that does not wait until the result is stored. @internal */
  acceptInBackground(): void {
    void this.#end('accept', { mayLinger: true });
  }

  /**
   * Attaches data, such as a result or a stack trace, to the final acknowledgement of this attempt. @internal
   */
  attach(content: JobContent): void {
    this.#content = { ...this.#content, ...content };
  }

  /** Queues progress or log lines for sending. Has no effect after the attempt has ended. @internal */
  report(report: JobReport): void {
    if (this.#result !== undefined || this.#isLost) return;
    const { clock, acknowledger } = this.#context;
    this.#reporter ??= new JobReporter(clock, (content) =>
      acknowledger.send(this.#locked, 'report', { content }),
    );
    this.#reporter.add(report);
  }

  /** Stops a pending transactional completion, because the leader has refused to renew the lock. @internal */
  lockEnded(error: TidemarkError): void {
    this.#completion?.stop.abort(error);
  }

  /**
   * Begins to complete the job in a transaction. The handler has succeeded, so its time limits no longer
   * apply, and the commit is tried even if the lock is in doubt. Call `committed` after the commit, or
   * acknowledge the job if the commit fails. @internal
   */
  beginCompletion(result: Uint8Array | undefined): JobCompletion {
    const { acknowledger, clock, pendingResults } = this.#context;
    this.#timer?.cancel();
    this.#locked.blockedBy = undefined;
    this.#completion = new JobCompletion(acknowledger, this.#locked, result, this.#reporter?.end());
    this.#reporter = undefined;
    if (this.#locked.hasResult === true || this.isCancelled) this.#completion.stop.abort();
    else {
      this.#isExcused = false;
      pendingResults.add(this, true, clock.monotonicMs());
    }
    return this.#completion;
  }

  /** @internal */
  committed(): void {
    const { clock, pendingResults, onResult, onEnd } = this.#context;
    this.#result = 'accept';
    this.#stored = Promise.resolve(undefined);
    this.#locked.hasResult = true;
    this.#locked.isSettled = true;
    pendingResults.delete(this);
    onResult(this, clock.monotonicMs() - this.#startedMs);
    onEnd(this);
  }

  /**
   * The attempt has failed. The record is delivered again after a delay, or becomes a dead letter if this was
   * the last attempt. If a shutdown or a failed broker has aborted `signal`, the job is released instead, and
   * the call resolves with false. Throws INVALID_REQUEST unless `delayMs` is a whole number of milliseconds
   * from 0 to 7 days.
   */
  fail(options: FailOptions = {}): Promise<boolean> {
    requireKnownProperties('fail', failOptions, options);
    const { delayMs, reason } = options;
    requireDelay(delayMs);
    return this.#end('fail', { retryDelayMs: delayMs, reason });
  }

  /**
   * Returns the record to the group unprocessed. It is delivered again, and this attempt does not count.
   * Throws INVALID_REQUEST unless `delayMs` is a whole number of ms from 0 to 7 days.
   */
  release(options: ReleaseOptions = {}): Promise<boolean> {
    requireKnownProperties('release', releaseOptions, options);
    requireDelay(options.delayMs);
    return this.#end('release', { retryDelayMs: options.delayMs });
  }

  /**
   * Gives up on a record that can never be processed. It is not delivered again, and becomes a dead letter if
   * the group keeps dead letters.
   */
  reject(options: RejectOptions = {}): Promise<boolean> {
    requireKnownProperties('reject', rejectOptions, options);
    return this.#end('reject', options);
  }

  /**
   * Like `reject`, but without a dead letter, because the caller of the job gets the reason from its
   * events. @internal
   */
  discard(reason: string): Promise<boolean> {
    return this.#end('accept', { reason });
  }

  /**
   * Renews the lock and allows another `maxProcessingMs`. Only needed for jobs that take longer, because the
   * client renews locks itself. Resolves with false if the lock is lost.
   */
  async renew(): Promise<boolean> {
    const { clock, maxProcessingMs } = this.#context;
    this.#checkLock();
    if (this.#result !== undefined || this.#abortedBy !== undefined) return false;
    this.#renewedUntilMs = clock.monotonicMs() + maxProcessingMs;
    return this.#renew();
  }

  /** Replaces `maxProcessingMs` for this record. @internal */
  renewFor(durationMs: number): void {
    this.hasTimeout = true;
    this.#renewedUntilMs = this.#startedMs + durationMs;
  }

  /** Stops renewing the lock and aborts the signal. The attempt counts. @internal */
  abandon(why: string): void {
    if (this.#locked.hasResult === true || this.#completion !== undefined) return;
    this.#isExcused = false;
    this.#lose(this.#error(why));
  }

  /** Aborts the signal and releases the record. The attempt does not count. @internal */
  interrupt(why: string): void {
    if (this.#locked.hasResult === true) return;
    this.#isExcused = true;
    this.#abort(this.#error(why));
    this.#releaseInterrupted();
  }

  /**
   * Renews the lock for the last time, and sends nothing afterwards. Another member continues the
   * attempt. @internal
   */
  suspend({ lockMs, mayHaveCrashed }: SuspendOptions): void {
    if (this.#locked.hasResult === true) return;
    const { acknowledger } = this.#context;
    // Send with a copy. `hasResult` is set on the original to stop further acknowledgements, but it would
    // also keep the acknowledger from retrying this renewal.
    const records = { ...this.#locked };
    this.#locked.hasResult = true;
    if (mayHaveCrashed && this.#completion === undefined) void acknowledger.send(records, 'start');
    void acknowledger.send(records, 'renew', { lockMs });
    this.#lose(this.#error('the stream of the worker has ended'));
  }

  /** Aborts the signal, because the broker has reported that the job is cancelled. @internal */
  cancel(): void {
    this.#cancelledBy ??= this.#error('the job was cancelled');
    this.#controller?.abort(this.#cancelledBy);
    this.#completion?.stop.abort(this.#cancelledBy);
  }

  #error(why: string): TidemarkError {
    return new TidemarkError('INVALID_RECORD_STATE', `${formatLockedRecords(this.#locked)}: ${why}`);
  }

  #end(type: AcknowledgeType, { retryDelayMs, reason, mayLinger }: ResultDetails = {}): Promise<boolean> {
    if (this.#result !== undefined) {
      const text = `${formatLockedRecords(this.#locked)}: ${type}() was called after ${this.#result}()`;
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    // JavaScript callers may pass anything, such as an error.
    const text = reason === undefined ? undefined : errorMessageOf(reason).slice(0, MAX_REASON);
    this.#result = type;
    // The handler gave up only because a shutdown or a broker failure aborted its signal. Send nothing:
    // `#renew` or `interrupt` releases the record without using an attempt.
    if (this.#isExcused && this.wasInterrupted && (type === 'fail' || type === 'release'))
      return Promise.resolve(false);
    // The client has already released or suspended the record, so the application's result is too late.
    if (this.#locked.hasResult === true) {
      this.#context.onLate(this, this.#abortedBy!);
      return Promise.resolve(false);
    }
    this.#timer?.cancel();
    if (this.#reporter !== undefined) this.attach(this.#reporter.end());
    return this.#send(type, { retryDelayMs, reason: text, mayLinger, content: this.#content });
  }

  #send(type: AcknowledgeType, details: ResultDetails): Promise<boolean> {
    const { acknowledger, clock, pendingResults, onResult, onLate, onEnd } = this.#context;
    const nowMs = clock.monotonicMs();
    onResult(this, nowMs - this.#startedMs);
    this.#locked.blockedBy = undefined;
    this.#stored = acknowledger.send(this.#locked, type, details);
    // Keep renewing the lock until the result is stored, except for a plain release: a renewal that arrived
    // after it could lock the record again. A release with progress or logs does need renewals, because a
    // quota can delay it.
    if (type === 'release' && details.content === undefined) pendingResults.delete(this);
    else pendingResults.add(this, type === 'accept' && details.reason === undefined, nowMs);
    return this.#stored.then((error) => {
      this.#locked.isSettled = true;
      pendingResults.delete(this);
      onEnd(this);
      if (error !== undefined) onLate(this, error);
      return error === undefined;
    });
  }

  /** Schedules the next renewal, which must leave the broker time to store it. */
  #renewLater(): void {
    this.#setTimer(this.renewalAtMs, () => {
      this.#checkLock();
      if (this.#abortedBy !== undefined) return;
      // Set the expiry timer now, because the renewal's response may not arrive before the lock ends.
      this.#setTimer(this.#safeUntilMs, () => this.#expire());
      if (this.#context.clock.monotonicMs() < this.#renewedUntilMs) void this.#renew();
    });
  }

  #setTimer(atMs: number, callback: () => void): void {
    const { clock } = this.#context;
    this.#timer?.cancel();
    this.#timer = clock.setTimer(Math.ceil(Math.max(0, atMs - clock.monotonicMs())), callback);
  }

  async #renew(): Promise<boolean> {
    this.#isRenewing = true;
    const error = await this.#context.acknowledger.send(this.#locked, 'renew');
    this.#isRenewing = false;
    // The job ended while the renewal was in flight, so `PendingResults` looks after the lock from now on.
    if (this.#locked.hasResult === true || this.#completion !== undefined)
      return error === undefined && this.#abortedBy === undefined;
    if (error !== undefined) this.#lose(error);
    else if (this.wasInterrupted && this.#isExcused) this.#releaseInterrupted();
    else if (this.wasInterrupted) this.#lose(this.#abortedBy!);
    if (this.#isLost) return false;
    this.#abortedBy = undefined;
    this.#isExcused = false;
    this.#renewLater();
    return true;
  }

  get #safeUntilMs(): number {
    const { lockedUntilMs, lockMs } = this.#locked;
    return lockedUntilMs - lockMs * (LOCK_MARGIN + (this.#context.holdsJobs ? HOLD_PART : 0));
  }

  #checkLock(): void {
    if (this.#result !== undefined || this.#abortedBy !== undefined || this.#completion !== undefined) return;
    if (this.#context.clock.monotonicMs() >= this.#safeUntilMs) this.#expire();
  }

  #expire(): void {
    const { clock, maxProcessingMs } = this.#context;
    if (clock.monotonicMs() >= this.#renewedUntilMs) {
      this.abandon(`the job took longer than ${maxProcessingMs} ms (maxProcessingMs)`);
    } else if (this.#isRenewing) {
      this.#isExcused = true;
      this.#abort(this.#error('the lock could not be renewed in time: the broker did not respond'));
    } else {
      const error = this.#error(
        'the lock could not be renewed in time: the application blocked the event loop',
      );
      // Do not release the record, which would give the attempt back. A job that always blocks the event loop
      // must run out of attempts.
      if (this.#controller !== undefined) this.#lose(error);
      else {
        this.#abort(error);
        void this.#renew();
      }
    }
  }

  #abort(error: TidemarkError): void {
    this.#timer?.cancel();
    if (this.#abortedBy !== undefined) return;
    this.#abortedBy = error;
    this.#controller?.abort(error);
  }

  #releaseInterrupted(): void {
    // An abort listener of the application may have just acknowledged the job, which must then not be
    // released.
    if (this.#locked.hasResult !== true) void this.#context.acknowledger.send(this.#locked, 'release');
    this.#lose(this.#abortedBy!);
  }

  #lose(error: TidemarkError): void {
    if (this.#completion !== undefined) {
      this.#completion.stop.abort(error);
      this.#context.pendingResults.delete(this);
    }
    if (this.#isLost) return;
    this.#isLost = true;
    if (this.#reporter !== undefined) this.attach(this.#reporter.end());
    this.#reporter = undefined;
    // This consumer may now fetch the record again. Unless the start was stored, the new delivery has the
    // same count, and a late acknowledgement would be mistaken for it. So allow late acknowledgements only
    // after a stored start.
    if (this.#locked.hasResult !== true) this.#locked.outlivesLock = this.#locked.isStarted === true;
    this.#abort(error);
    this.#context.onEnd(this);
  }
}

function requireDelay(delayMs: number | undefined): void {
  if (delayMs === undefined || (Number.isInteger(delayMs) && delayMs >= 0 && delayMs <= MAX_DELAY_MS)) return;
  const text = `delayMs is ${delayMs}; it must be a whole number from 0 to ${MAX_DELAY_MS} (7 days)`;
  throw new TidemarkError('INVALID_REQUEST', text);
}

/**
 * Controls the AbortSignal of a job. While the event loop is blocked, no timer can abort it, so reading its
 * state also calls `check`, which aborts the controller if the lock has ended.
 */
function lockController(check: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const checked = (name: 'aborted' | 'reason' | 'throwIfAborted'): PropertyDescriptor => ({
    get: (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    },
  });
  Object.defineProperties(signal, {
    aborted: checked('aborted'),
    reason: checked('reason'),
    throwIfAborted: checked('throwIfAborted'),
  });
  return controller;
}
