// Enforces `share.max.active.records` in one partition. A slot is the right to have one record locked. If the
// group has a single partition, that partition owns all slots. Otherwise each partition requests slots from
// the group's `ActiveLimiter` when a member finds records, and reuses them for a short time.
//
// Contract: call `update` after records were unlocked, and after the state was loaded. A slot is returned
// only after the end of its lock is persisted. That write fails on a deposed leader, which therefore cannot
// free the slots of locks that its successor has restored.

import { fixedBackoff, RetryTimer } from '@tidemark/async';
import type { SlotRequest } from '@tidemark/coordinators';
import { isFailure, type Clock, type Failure, type Timer } from '@tidemark/core';
import type { ReadRecords, SharePartitionId } from '@tidemark/queue';

export interface SlotSource {
  /** Whether slots must be requested from the coordinator. False if the group has only one partition. */
  isNeeded(groupId: string): boolean;
  /**
   * Returns the next request sequence number. The counter is broker-wide, so that it keeps increasing when a
   * partition's state is reloaded within one leader epoch.
   */
  nextSequence(): number;
  /**
   * Reports the slots in use, and resolves with the number of additional slots granted. See
   * `ActiveLimiter.request`.
   */
  request(request: SlotRequest): Promise<number | Failure>;
}

export interface ActiveSlotsOptions {
  readonly id: SharePartitionId;
  readonly leaderEpoch: number;
  readonly clock: Clock;
  readonly slots: SlotSource;
  readonly limit: () => number | undefined;
  readonly lockedCount: () => number;
  /** Resolves when all changes of the partition's state are stored. */
  readonly stored: () => Promise<Failure | undefined>;
  /** Called when a waiting member should try again. */
  readonly onChange: () => void;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

/**
 * How long a partition may reuse granted slots for further records, so that short jobs do not cost one
 * request each. Afterwards it returns the free slots, to give other partitions a turn.
 */
const REUSE_MS = 100;
const RETRY = fixedBackoff(100);

export class ActiveSlots {
  readonly #options: ActiveSlotsOptions;
  /** The number of records that may be locked while `#reuseTimer` is set. Otherwise 0. */
  #usableCount = 0;
  #reuseTimer: Timer | undefined;
  /**
   * Upper bound of the number of slots that the coordinator attributes to this partition. Undefined if
   * unknown.
   */
  #reportedCount: number | undefined;
  /**
   * The slot request in flight. Its `keptCount` is lowered when slots are returned before the response
   * arrives.
   */
  #pending: SlotRequest | undefined;
  readonly #retry: RetryTimer;
  #waitingSinceMs: number | undefined;
  #isClosed = false;

  constructor(options: ActiveSlotsOptions) {
    this.#options = options;
    this.#retry = new RetryTimer(options.clock, RETRY, () => {
      this.update();
      options.onChange();
    });
  }

  /** How many more records may be locked now. Infinity without a limit. */
  get freeCount(): number {
    const limit = this.#options.limit();
    if (limit === undefined) return Infinity;
    const usableCount = this.#isCoordinated ? Math.min(limit, this.#usableCount) : limit;
    return Math.max(0, usableCount - this.#options.lockedCount());
  }

  /** Whether calling `admit` is useful, because a slot is free or more slots can be requested. */
  get isOpen(): boolean {
    return this.freeCount > 0 || this.#canRequest;
  }

  get hasReusableSlots(): boolean {
    return this.#usableCount > 0;
  }

  get #isCoordinated(): boolean {
    const { id, limit, slots } = this.#options;
    return limit() !== undefined && slots.isNeeded(id.groupId);
  }

  get #canRequest(): boolean {
    return this.#isCoordinated && this.#pending === undefined && !this.#retry.isWaiting && !this.#isClosed;
  }

  get #neededCount(): number {
    return Math.max(this.#usableCount, this.#options.lockedCount());
  }

  /** Returns whether a slot is free. If none is, requests up to `wantedCount` slots in the background. */
  admit(wantedCount: number): boolean {
    if (this.freeCount > 0) return true;
    if (this.#canRequest) this.#request(Math.max(1, wantedCount)).catch(this.#options.onFatal);
    return false;
  }

  /**
   * Caps `maxRecords` at the number of free slots. Lock the records before the next await, because that
   * number can change.
   */
  limited(read: ReadRecords): ReadRecords {
    const { freeCount } = this;
    if (freeCount === Infinity) return read;
    return { ...read, maxRecords: Math.min(read.maxRecords, freeCount), isExact: true };
  }

  /** Gives back the slots that are not needed any more. */
  update(): void {
    const pending = this.#pending;
    if (!this.#isCoordinated) this.#reportedCount = undefined;
    else if (this.#canRequest) {
      if (this.#reportedCount !== this.#neededCount) this.#request(0).catch(this.#options.onFatal);
    } else if (pending !== undefined && this.#neededCount < pending.keptCount) {
      // `wantedCount: -1` amends the request in flight. A new request would discard the slots that the
      // coordinator may just have granted.
      this.#pending = { ...pending, keptCount: this.#neededCount, wantedCount: -1 };
      this.#send(this.#pending).catch(this.#options.onFatal);
    }
  }

  /**
   * Ends the reuse period, and returns the slots without a locked record so that other partitions can use
   * them.
   */
  endReuse(): void {
    this.#reuseTimer?.cancel();
    this.#reuseTimer = undefined;
    this.#usableCount = 0;
    this.update();
  }

  /**
   * Stops the timers. The slots are returned only if the share state was deleted. Otherwise its locks still
   * exist, and the next leader instance takes their slots over.
   */
  close({ isDeleted }: { readonly isDeleted: boolean }): void {
    this.#isClosed = true;
    this.#reuseTimer?.cancel();
    this.#retry.close();
    if (isDeleted && this.#isCoordinated) void this.#options.slots.request(this.#newRequest(0, 0, 0));
  }

  #newRequest(keptCount: number, wantedCount: number, waitedMs: number): SlotRequest {
    const { id, leaderEpoch, slots } = this.#options;
    return { ...id, leaderEpoch, sequence: slots.nextSequence(), keptCount, wantedCount, waitedMs };
  }

  async #send(request: SlotRequest): Promise<number | Failure> {
    return (await this.#options.stored()) ?? this.#options.slots.request(request);
  }

  async #request(wantedCount: number): Promise<void> {
    const { clock, limit, onChange } = this.#options;
    const nowMs = clock.monotonicMs();
    if (wantedCount > 0) this.#waitingSinceMs ??= nowMs;
    const waitedMs = Math.floor(nowMs - (this.#waitingSinceMs ?? nowMs));
    const request = this.#newRequest(this.#neededCount, Math.min(wantedCount, limit()!), waitedMs);
    this.#pending = request;
    const grantedCount = await this.#send(request);
    const { keptCount } = this.#pending;
    this.#pending = undefined;
    if (this.#isClosed) return;
    if (isFailure(grantedCount)) {
      this.#reportedCount = undefined;
      this.#retry.backOff();
      return;
    }
    // If `update` amended the request, that amendment may have been lost, so the coordinator's count is
    // unknown.
    this.#reportedCount = keptCount < request.keptCount ? undefined : keptCount + grantedCount;
    if (grantedCount > 0) {
      this.#waitingSinceMs = undefined;
      this.#usableCount = keptCount + grantedCount;
      this.#reuseTimer ??= clock.setTimer(REUSE_MS, () => {
        this.endReuse();
        onChange();
      });
    } else this.update();
    onChange();
  }
}
