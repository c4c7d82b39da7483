// Decides whether one partition may deliver records to a share group: none while the group is paused, and with a rate limit one for each permit.
//
// Contract: each delivery passes `admit`, `limited`, `acquired` and `send`, or is `takenBack`. Permits are requested only when a member finds records.
// The rate limiter learns when the record of a permit has started, or that it will not. Without that, it assumes the latest possible start.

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
  /** A report can be lost. */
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
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

interface Grant {
  readonly id: string;
  /** Later deliveries could start after the deadline of the grant. */
  readonly sendByMs: number;
  unusedCount: number;
  /** Not reported yet. */
  startedCount: number;
  returnedCount: number;
}

/** A record with a permit that is not known to have started. */
interface Unstarted {
  readonly range: AcquiredRange;
  readonly grant: Grant;
  /** When it is taken to have started. Infinity until it is sent. */
  deadlineMs: number;
}

/** Unused permits are returned after this time, in ms. */
const HOLD_MS = 1_000;
/** A member is assumed to start a record within this time, so that one that hangs does not keep the permit, in ms. */
const START_MS = 1_000;
/** Each grant costs a write, so a partition requests at least the permits of this time, in ms. */
const BATCH_MS = 100;
const RETRY_MS = 100;

export class DeliveryThrottle {
  readonly #options: DeliveryThrottleOptions;
  readonly #startTimer: DeadlineTimer;
  /** By offset. */
  readonly #unstarted = new Map<number, Unstarted>();
  readonly #unreported = new Set<Grant>();
  #settings: ThrottleSettings;
  /** Has unused permits. */
  #grant: Grant | undefined;
  #holdTimer: Timer | undefined;
  #isRequesting = false;
  /** Set until the next request may be sent. */
  #retryTimer: Timer | undefined;
  #waitingSinceMs: number | undefined;
  #isClosed = false;

  constructor(options: DeliveryThrottleOptions) {
    this.#options = options;
    this.#settings = options.settings();
    this.#startTimer = new DeadlineTimer(options.clock, () => this.#assumeStarts());
  }

  /** False if `admit` would neither succeed nor request permits. */
  get isOpen(): boolean {
    const { isPaused, rateLimit } = this.#settings;
    if (isPaused === true) return false;
    return rateLimit === undefined || (!this.#isRequesting && this.#retryTimer === undefined);
  }

  get isLimited(): boolean {
    return this.#settings.rateLimit !== undefined;
  }

  get hasPermits(): boolean {
    return this.#grant !== undefined;
  }

  /** Whether records may be acquired. `wantedCount`: how many the waiting members can take. `maxCount`: how many there are at most. */
  admit(wantedCount: number, maxCount: number): boolean {
    const { rateLimit } = this.#settings;
    if (!this.isOpen) return false;
    if (rateLimit === undefined || this.hasPermits) return true;
    const batchCount = Math.ceil((rateLimit.max * BATCH_MS) / rateLimit.windowMs);
    this.#request(Math.min(maxCount, Math.max(wantedCount, batchCount))).catch(this.#options.onFatal);
    return false;
  }

  /** Call this and `acquired` in the turn in which records are acquired. */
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
        // The lock of the previous delivery was lost.
        this.#settle(offset, true);
        this.#unstarted.set(offset, unstarted);
        grant.unusedCount -= 1;
      }
    }
    if (grant.unusedCount === 0) this.returnPermits();
    this.#report();
  }

  /** Whether the stored delivery may be sent now. Members that do not report starts are taken to start it at once. */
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

  /** The member has not received these records. */
  takenBack(ranges: readonly AcquiredRange[]): void {
    if (this.#unstarted.size === 0) return;
    for (const range of ranges) this.#settleRange(range, false);
    this.#report();
  }

  /** Call this with acknowledgements that were applied. */
  acknowledged(acknowledgements: readonly Acknowledgement[]): void {
    if (this.#unstarted.size === 0) return;
    for (const { firstOffset, lastOffset, types, retryDelayMs } of acknowledgements) {
      for (const offset of this.#unstartedIn(firstOffset, lastOffset)) {
        const type = types[types.length === 1 ? 0 : offset - firstOffset];
        // A suspect starts only after its `start` is stored.
        if (type === 'start' && this.#unstarted.get(offset)!.range.start !== 'report') continue;
        // A handler has run if it postpones its job.
        this.#settle(offset, type === 'release' ? retryDelayMs !== undefined : type !== 'gap');
      }
    }
    this.#report();
  }

  /** Other partitions can use the permits that are left. */
  returnPermits(): void {
    const grant = this.#grant;
    if (grant === undefined) return;
    this.#grant = undefined;
    this.#holdTimer?.cancel();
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
    this.#endRetryWait();
  }

  close(): void {
    this.#isClosed = true;
    this.returnPermits();
    this.#retryTimer?.cancel();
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
      if (this.#isClosed) return;
      const retryMs = isFailure(response) || limit !== this.#settings.rateLimit ? RETRY_MS : response.retryMs;
      this.#retryTimer = clock.setTimer(retryMs, () => this.#endRetryWait());
      return;
    }
    this.#waitingSinceMs = undefined;
    // However long the messages took, the permits were not granted before this time.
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
    this.#holdTimer = clock.setTimer(HOLD_MS, end);
    if (this.#isClosed || !this.isLimited) end();
    else onChange();
  }

  #endRetryWait(): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    this.#options.onChange();
  }

  #assumeStarts(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [offset, { deadlineMs }] of this.#unstarted) {
      if (deadlineMs <= nowMs) this.#settle(offset, true);
      else this.#startTimer.setAt(deadlineMs);
    }
    this.#report();
  }

  /** The range of an acknowledgement can include any number of deleted records. */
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
