// Enforces a share group's pause and rate limit in one partition. A paused group gets no records. Under a
// rate limit, each delivered record needs one permit from the group's rate limiter.
//
// Contract: for each delivery, call `admit`, `limited`, `acquired` and `send` in this order, and `takenBack`
// if the delivery is undone. Permits are requested only when a member finds records. The throttle reports to
// the rate limiter when a member has started a record, or will not start it. Without a report, the limiter
// assumes the latest possible start.

import { fixedBackoff, RetryTimer } from '@tidemark/async';
import type { PermitResponse } from '@tidemark/coordinators';
import { DeadlineTimer, isFailure, type Clock, type Failure, type Timer } from '@tidemark/core';
import { PERMIT_TTL_MS, type Acknowledgement, type AcquiredRange, type ReadRecords } from '@tidemark/queue';
import type { ShareGroupSettings } from './share-settings.ts';

export interface PermitRequest {
  readonly groupId: string;
  readonly count: number;
  /** How long the partition has already waited for a permit, in ms. */
  readonly waitedMs: number;
}

export interface PermitReport {
  readonly groupId: string;
  readonly grantId: string;
  readonly startedCount: number;
  readonly returnedCount: number;
}

export interface PermitSource {
  request(request: PermitRequest): Promise<PermitResponse | Failure>;
  /**
   * Tells the rate limiter how many permits were used or returned. This is best effort: a lost report is not
   * retried.
   */
  report(report: PermitReport): void;
}

type ThrottleSettings = Pick<ShareGroupSettings, 'isPaused' | 'rateLimit'>;

export interface DeliveryThrottleOptions {
  readonly groupId: string;
  readonly clock: Clock;
  readonly permits: PermitSource;
  /** The current settings of the group. */
  readonly settings: () => ThrottleSettings;
  /** Called when a waiting member should try again. */
  readonly onChange: () => void;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

interface Grant {
  readonly id: string;
  /**
   * Latest monotonic time for sending a record under this grant. A record sent later could start after its
   * permit has expired.
   */
  readonly sendByMs: number;
  unusedCount: number;
  /** Number of records that members have started since the last report to the rate limiter. */
  startedCount: number;
  returnedCount: number;
}

/** A locked record that has taken a permit, but whose processing is not yet known to have started. */
interface Unstarted {
  readonly range: AcquiredRange;
  readonly grant: Grant;
  /** Monotonic time at which the record is assumed to have started. Infinity until the record is sent. */
  deadlineMs: number;
}

/** Unused permits are returned after this time, in ms. */
const RETURN_UNUSED_MS = 1_000;
/**
 * A member is assumed to start a record within this time, so that a hung member cannot hold a permit forever.
 */
const START_MS = 1_000;
/**
 * A partition requests enough permits for at least this much time at the full rate, because each grant costs
 * the rate limiter a write.
 */
const BATCH_MS = 100;
const RETRY = fixedBackoff(100);

export class DeliveryThrottle {
  readonly #options: DeliveryThrottleOptions;
  readonly #startTimer: DeadlineTimer;
  /** Map from offset to the permit of each record that is not yet known to have started. */
  readonly #unstarted = new Map<number, Unstarted>();
  readonly #unreported = new Set<Grant>();
  #settings: ThrottleSettings;
  /** The grant that still has unused permits, if any. */
  #grant: Grant | undefined;
  #returnTimer: Timer | undefined;
  #isRequesting = false;
  /** Backoff timer after a failed or denied permit request. No request is sent while it runs. */
  readonly #retry: RetryTimer;
  #waitingSinceMs: number | undefined;
  #isClosed = false;

  constructor(options: DeliveryThrottleOptions) {
    this.#options = options;
    this.#retry = new RetryTimer(options.clock, RETRY, options.onChange);
    this.#settings = options.settings();
    this.#startTimer = new DeadlineTimer(options.clock, () => this.#assumeStarts());
  }

  /**
   * Whether calling `admit` is useful. False while the group is paused, or a permit request is in flight or
   * backing off.
   */
  get isOpen(): boolean {
    const { isPaused, rateLimit } = this.#settings;
    if (isPaused === true) return false;
    return rateLimit === undefined || (!this.#isRequesting && !this.#retry.isWaiting);
  }

  get isLimited(): boolean {
    return this.#settings.rateLimit !== undefined;
  }

  get hasPermits(): boolean {
    return this.#grant !== undefined;
  }

  /**
   * Returns whether records may be locked now. If permits are missing, requests them in the background.
   *
   * @param wantedCount Number of records that the waiting members can take.
   * @param maxCount Upper bound of the number of records that the partition can deliver.
   */
  admit(wantedCount: number, maxCount: number): boolean {
    const { rateLimit } = this.#settings;
    if (!this.isOpen) return false;
    if (rateLimit === undefined || this.hasPermits) return true;
    const batchCount = Math.ceil((rateLimit.max * BATCH_MS) / rateLimit.windowMs);
    this.#request(Math.min(maxCount, Math.max(wantedCount, batchCount))).catch(this.#options.onFatal);
    return false;
  }

  /**
   * Caps `maxRecords` at the number of unused permits. Lock the records and call `acquired` before the next
   * await, because the permits can expire.
   */
  limited(read: ReadRecords): ReadRecords {
    if (!this.isLimited) return read;
    return { ...read, maxRecords: Math.min(read.maxRecords, this.#grant?.unusedCount ?? 0), isExact: true };
  }

  acquired(ranges: readonly AcquiredRange[]): void {
    const grant = this.#grant;
    if (grant === undefined) return;
    for (const range of ranges) {
      const unstarted = { range, grant, deadlineMs: Infinity };
      for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
        // If the offset still has a permit, it is from an earlier delivery whose lock was lost. Count that
        // permit as used.
        this.#settle(offset, true);
        this.#unstarted.set(offset, unstarted);
        grant.unusedCount -= 1;
      }
    }
    if (grant.unusedCount === 0) this.returnPermits();
    this.#report();
  }

  /**
   * Returns whether a persisted delivery may be sent: the group is not paused, and the permits are still
   * valid. If the member does not report starts, the records count as started immediately.
   */
  send(ranges: readonly AcquiredRange[], reportsStarts: boolean): boolean {
    if (this.#settings.isPaused === true) return false;
    if (!this.isLimited) return true;
    const nowMs = this.#options.clock.monotonicMs();
    const all = ranges.map(({ firstOffset }) => this.#unstarted.get(firstOffset));
    if (all.some((each, at) => each?.range !== ranges[at] || nowMs > each!.grant.sendByMs)) return false;
    for (const unstarted of all) {
      if (reportsStarts) unstarted!.deadlineMs = nowMs + START_MS;
      else this.#settleRange(unstarted!.range, true);
    }
    if (reportsStarts && !this.#isClosed) this.#startTimer.setAt(nowMs + START_MS);
    this.#report();
    return true;
  }

  /** Returns the permits of records that never reached the member. */
  takenBack(ranges: readonly AcquiredRange[]): void {
    if (this.#unstarted.size === 0) return;
    for (const range of ranges) this.#settleRange(range, false);
    this.#report();
  }

  /**
   * Reports the permits of acknowledged records as used or returned. Call this after the acknowledgements
   * were applied.
   */
  acknowledged(acknowledgements: readonly Acknowledgement[]): void {
    if (this.#unstarted.size === 0) return;
    for (const { firstOffset, lastOffset, types, retryDelayMs } of acknowledgements) {
      for (const offset of this.#unstartedIn(firstOffset, lastOffset)) {
        const type = types[types.length === 1 ? 0 : offset - firstOffset];
        // For a record that is suspected of crashing workers, `start` only announces the start: the worker
        // waits until that acknowledgement is persisted. So the record does not count as started yet.
        if (type === 'start' && this.#unstarted.get(offset)!.range.start !== 'report') continue;
        // A plain release or a gap returns the permit. A release with a delay uses it, because a handler has
        // run and postponed the job.
        this.#settle(offset, type === 'release' ? retryDelayMs !== undefined : type !== 'gap');
      }
    }
    this.#report();
  }

  /** Returns the unused permits to the rate limiter, so that other partitions can use them. */
  returnPermits(): void {
    const grant = this.#grant;
    if (grant === undefined) return;
    this.#grant = undefined;
    this.#returnTimer?.cancel();
    if (grant.unusedCount === 0) return;
    grant.returnedCount += grant.unusedCount;
    this.#unreported.add(grant);
    this.#report();
  }

  settingsChanged(): void {
    const [before, now] = [this.#settings, this.#options.settings()];
    this.#settings = now;
    const isSame =
      before.isPaused === now.isPaused &&
      before.rateLimit?.max === now.rateLimit?.max &&
      before.rateLimit?.windowMs === now.rateLimit?.windowMs;
    if (isSame) return;
    this.returnPermits();
    this.#retry.cancel();
    this.#options.onChange();
  }

  close(): void {
    this.#isClosed = true;
    this.returnPermits();
    this.#retry.close();
    this.#startTimer.cancel();
  }

  async #request(count: number): Promise<void> {
    const { groupId, clock, permits, onChange } = this.#options;
    const limit = this.#settings.rateLimit;
    const sentMs = clock.monotonicMs();
    const waitedMs = Math.floor(sentMs - (this.#waitingSinceMs ??= sentMs));
    this.#isRequesting = true;
    const response = await permits.request({ groupId, count, waitedMs });
    this.#isRequesting = false;
    if (isFailure(response) || response.count === 0) {
      const hasHint = !isFailure(response) && limit === this.#settings.rateLimit;
      this.#retry.backOff(hasHint ? response.retryMs : undefined);
      return;
    }
    this.#waitingSinceMs = undefined;
    // Whatever the network delay, the permits were not granted before `sentMs + waitedMs`. Measuring their
    // lifetime from that time is therefore safe.
    const sendByMs = sentMs + response.waitedMs + PERMIT_TTL_MS - START_MS;
    this.#grant = {
      id: response.grantId,
      sendByMs,
      unusedCount: response.count,
      startedCount: 0,
      returnedCount: 0,
    };
    const end = (): void => {
      this.returnPermits();
      onChange();
    };
    this.#returnTimer = clock.setTimer(RETURN_UNUSED_MS, end);
    if (this.#isClosed || !this.isLimited) end();
    else onChange();
  }

  #assumeStarts(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [offset, { deadlineMs }] of this.#unstarted) {
      if (deadlineMs <= nowMs) this.#settle(offset, true);
      else this.#startTimer.setAt(deadlineMs);
    }
    this.#report();
  }

  /**
   * Returns the offsets of unstarted records in the inclusive range. Iterates over the smaller of the range
   * and the map, because an acknowledged range can span any number of deleted records.
   */
  #unstartedIn(first: number, last: number): readonly number[] {
    const unstarted = this.#unstarted;
    if (last - first >= unstarted.size)
      return [...unstarted.keys()].filter((at) => at >= first && at <= last);
    return Array.from({ length: last + 1 - first }, (_, at) => first + at).filter((at) => unstarted.has(at));
  }

  #settleRange(range: AcquiredRange, hasStarted: boolean): void {
    for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
      if (this.#unstarted.get(offset)?.range === range) this.#settle(offset, hasStarted);
    }
  }

  #settle(offset: number, hasStarted: boolean): void {
    const grant = this.#unstarted.get(offset)?.grant;
    if (grant === undefined) return;
    this.#unstarted.delete(offset);
    if (hasStarted) grant.startedCount += 1;
    else grant.returnedCount += 1;
    this.#unreported.add(grant);
  }

  #report(): void {
    const { groupId, permits } = this.#options;
    for (const grant of this.#unreported) {
      const { id: grantId, startedCount, returnedCount } = grant;
      permits.report({ groupId, grantId, startedCount, returnedCount });
      grant.startedCount = grant.returnedCount = 0;
    }
    this.#unreported.clear();
  }
}
