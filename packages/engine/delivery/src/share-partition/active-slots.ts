// Decides how many more records one partition may lock under `share.max.active.records`. The only partition of a queue has all slots. Other
// partitions request them from the group's `ActiveLimiter` when a member finds records, and use them again for a short time.
//
// Contract: call `update` after records were unlocked, and after the state was loaded. A slot is given back only after the end of its lock is
// stored. That write fails on a deposed leader, so it cannot free the slots of locks that its successor has restored.

import type { SlotRequest } from '@tidemark/coordinators';
import { isFailure, type Clock, type Failure, type Timer } from '@tidemark/core';
import type { ReadRecords, SharePartitionId } from '@tidemark/queue';

export interface SlotSource {
  /** False if the group has only one partition. */
  isNeeded(groupId: string): boolean;
  /** Rises over all partitions of this broker, because a state can be loaded again within a leader epoch. */
  nextSequence(): number;
  /** See `ActiveLimiter.request`. */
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
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

/** For this time, a partition locks further records in its slots, so that short jobs need no request each. Then other partitions are first. In ms. */
const REUSE_MS = 100;
const RETRY_MS = 100;

export class ActiveSlots {
  readonly #options: ActiveSlotsOptions;
  /** The number of records that may be locked while `#reuseTimer` is set. Otherwise 0. */
  #usableCount = 0;
  #reuseTimer: Timer | undefined;
  /** The slots that the coordinator counts for this partition, at most. Undefined if that is unknown. */
  #reportedCount: number | undefined;
  /** The request without a response, with the lowest `keptCount` that was reported for it. */
  #pending: SlotRequest | undefined;
  #retryTimer: Timer | undefined;
  #waitingSinceMs: number | undefined;
  #isClosed = false;

  constructor(options: ActiveSlotsOptions) {
    this.#options = options;
  }

  /** How many more records may be locked now. Infinity without a limit. */
  get freeCount(): number {
    const limit = this.#options.limit();
    if (limit === undefined) return Infinity;
    const usableCount = this.#isCoordinated ? Math.min(limit, this.#usableCount) : limit;
    return Math.max(0, usableCount - this.#options.lockedCount());
  }

  /** False if `admit` would neither succeed nor request slots. */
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
    return this.#isCoordinated && (this.#pending ?? this.#retryTimer) === undefined && !this.#isClosed;
  }

  get #neededCount(): number {
    return Math.max(this.#usableCount, this.#options.lockedCount());
  }

  /** Whether records may be locked. If not, it requests slots for up to `wantedCount`. */
  admit(wantedCount: number): boolean {
    if (this.freeCount > 0) return true;
    if (this.#canRequest) this.#request(Math.max(1, wantedCount)).catch(this.#options.onFatal);
    return false;
  }

  /** Call this in the turn in which records are locked. */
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
      // A new request would discard the slots that are on their way.
      this.#pending = { ...pending, keptCount: this.#neededCount, wantedCount: -1 };
      this.#send(this.#pending).catch(this.#options.onFatal);
    }
  }

  /** Other partitions can use the slots without a locked record. */
  endReuse(): void {
    this.#reuseTimer?.cancel();
    this.#reuseTimer = undefined;
    this.#usableCount = 0;
    this.update();
  }

  /** The next instance takes over the slots, unless the state of the partition was deleted. */
  close({ isDeleted }: { readonly isDeleted: boolean }): void {
    this.#isClosed = true;
    this.#reuseTimer?.cancel();
    this.#retryTimer?.cancel();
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
      this.#retryTimer = clock.setTimer(RETRY_MS, () => {
        this.#retryTimer = undefined;
        this.update();
        onChange();
      });
      return;
    }
    // The messages that have lowered the count may be lost.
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
