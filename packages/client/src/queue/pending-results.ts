// Renews the locks of jobs whose handlers have ended, until their results are stored. For a successful job,
// the renewal also tells the leader that the job has succeeded and what blocks its result.
//
// A result that is stored within half a second normally needs no renewal and no timer of its own.
import { DeadlineTimer, type Clock, type ErrorName, type TidemarkError } from '@tidemark/core';
import { MAX_REASON, type Acknowledger } from './acknowledger.ts';
import type { LockedRecords } from './locked-records.ts';

export interface EndedJob {
  readonly locked: Readonly<LockedRecords>;
  /**
   * Whether the job has its own timeout. The leader fails the attempt soon after that timeout, unless it
   * learns that the job has succeeded.
   */
  readonly hasTimeout: boolean;
  /** Called if the leader has refused a renewal for good. */
  lockEnded(error: TidemarkError): void;
}

export interface PendingResultsOptions<Job> {
  readonly clock: Clock;
  readonly acknowledger: Pick<Acknowledger, 'send'>;
  /** Called when a result begins to wait for a limit, and when the kind of the error changes. */
  readonly onBlocked: (job: Job, error: TidemarkError) => void;
}

interface PendingResult {
  readonly hasSucceeded: boolean;
  readonly sinceMs: number;
  /**
   * The earliest time of the next renewal. It is Infinity while a renewal is in flight, and after the lock
   * has ended.
   */
  notBeforeMs: number;
  reported: ErrorName | undefined;
}

const CHECK_MS = 250;
/**
 * How long a result is pending before its first renewal. The renewal is urgent if the result is blocked by a
 * limit or the job has a timeout. Other results are probably about to be stored.
 */
const FIRST_RENEWAL_MS = { urgent: 500, other: 3_000 };
/**
 * The interval of further renewals. It is short because a new leader restarts a job's timeout, and must learn
 * of the success within `JOB_TIMEOUT_GRACE_MS`.
 */
const RENEWAL_INTERVAL_MS = 1_000;

export class PendingResults<Job extends EndedJob> {
  readonly #options: PendingResultsOptions<Job>;
  readonly #results = new Map<Job, PendingResult>();
  readonly #throttled = new Set<Job>();
  readonly #timer: DeadlineTimer;
  #isClosed = false;

  constructor(options: PendingResultsOptions<Job>) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.#check());
  }

  /**
   * The number of finished jobs whose results wait for a quota. They keep occupying worker slots, or unsent
   * results would pile up without bound.
   */
  get throttledCount(): number {
    return this.#throttled.size;
  }

  add(job: Job, hasSucceeded: boolean, nowMs: number): void {
    if (this.#isClosed) return;
    this.#results.set(job, { hasSucceeded, sinceMs: nowMs, notBeforeMs: nowMs, reported: undefined });
    this.#timer.setAt(nowMs + CHECK_MS);
  }

  delete(job: Job): void {
    this.#results.delete(job);
    if (this.#throttled.size > 0) this.#throttled.delete(job);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  #check(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#results.size > 0) this.#timer.setAt(nowMs + CHECK_MS);
    for (const [job, result] of this.#results) {
      const { blockedBy, hasResult, lockedUntilMs, lockMs } = job.locked;
      if (blockedBy !== undefined && hasResult === true) this.#throttled.add(job);
      const isUrgent = blockedBy !== undefined || job.hasTimeout;
      const isSlow = nowMs - result.sinceMs >= (isUrgent ? FIRST_RENEWAL_MS.urgent : FIRST_RENEWAL_MS.other);
      const isDue = isSlow || nowMs >= lockedUntilMs - lockMs / 2;
      if (isDue && nowMs >= result.notBeforeMs) void this.#renew(job, result, nowMs);
      if (!isSlow || blockedBy === undefined || blockedBy.error === result.reported) continue;
      result.reported = blockedBy.error;
      this.#options.onBlocked(job, blockedBy);
    }
  }

  async #renew(job: Job, result: PendingResult, nowMs: number): Promise<void> {
    const { locked } = job;
    const { hasSucceeded } = result;
    const reason = hasSucceeded ? locked.blockedBy?.detail.slice(0, MAX_REASON) : undefined;
    result.notBeforeMs = Infinity;
    const error = await this.#options.acknowledger.send(locked, 'renew', { hasSucceeded, reason });
    if (error === undefined) result.notBeforeMs = nowMs + Math.min(RENEWAL_INTERVAL_MS, locked.lockMs / 3);
    else if (error.retriable) result.notBeforeMs = nowMs;
    else job.lockEnded(error);
  }
}
