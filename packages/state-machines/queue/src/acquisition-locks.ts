// Tracks the locks and retry delays of a share partition. Both keep records from being delivered until a
// deadline, so they share one type. One lock or delay covers many records, so millions of records need few
// objects.
//
// Each record stores the ID of its lock or delay in its `StateRun`, and that ID is authoritative. The
// `ranges` of a lock or delay can still list records that have left it.

import { DeadlineQueue, invariant } from '@tidemark/core';

export interface AcquisitionLock {
  readonly id: number;
  /** The member that holds the lock, or undefined if this is a retry delay. */
  readonly member: string | undefined;
  deadlineMs: number;
  /** The part of all delays of this broker that came before the lock, or that `deadlineMs` includes. */
  excusedMs: number;
  /**
   * Whether an open transaction is completing the record. A pinned lock ends neither at its deadline nor when
   * the member leaves.
   */
  readonly isPinned: boolean;
  /**
   * Whether an earlier leader created this lock or delay, and this leader loaded it from the stored state.
   */
  isInherited: boolean;
  /** The offset ranges that were added, as a flat list: first, last, first, last and so on. */
  readonly ranges: number[];
  /** Number of records that still belong to this lock or delay. */
  size: number;
}

/**
 * Retry deadlines are rounded up to a multiple of this time, so records that fail together share one delay.
 */
const RETRY_STEP_MS = 10;
/** Estimated memory of one lock or delay, including its entries in the maps and the deadline queue. */
const LOCK_OR_DELAY_BYTES = 400;
const MAX_ID = 2 ** 32 - 1;

export class AcquisitionLocks {
  readonly #byId = new Map<number, AcquisitionLock>();
  readonly #byMember = new Map<string, Set<AcquisitionLock>>();
  readonly #pins = new Set<AcquisitionLock>();
  /** Map from deadline to the retry delay that ends at that time. */
  readonly #retries = new Map<number, AcquisitionLock>();
  readonly #deadlines = new DeadlineQueue();
  #lastId = 0;
  #excusedMs = 0;

  get nextDeadlineMs(): number {
    return this.#deadlines.nextDeadlineMs;
  }

  /**
   * Estimated memory of the locks and delays. Their `ranges` are not counted, because `maxStoredBatches`
   * limits them.
   */
  get sizeBytes(): number {
    return this.#byId.size * LOCK_OR_DELAY_BYTES;
  }

  /**
   * Creates an empty lock for a member. The caller must `add` records at once, because a lock is only removed
   * when its last record leaves.
   */
  lock(member: string, deadlineMs: number): AcquisitionLock {
    const lock = this.#open(member, deadlineMs);
    const known = this.#byMember.get(member);
    if (known === undefined) this.#byMember.set(member, new Set([lock]));
    else known.add(lock);
    return lock;
  }

  /**
   * Creates a lock that does not expire, for a record that a transaction is completing. The caller must `add`
   * the record at once. `deadlineMs` is remembered in case the transaction aborts.
   */
  pin(member: string, deadlineMs: number): AcquisitionLock {
    return this.#open(member, deadlineMs, true);
  }

  /**
   * Returns the retry delay that ends at about `atMs`, creating it if necessary. The caller must `add`
   * records at once.
   */
  retry(atMs: number): AcquisitionLock {
    const deadlineMs = Math.ceil(atMs / RETRY_STEP_MS) * RETRY_STEP_MS;
    const known = this.#retries.get(deadlineMs);
    if (known !== undefined) return known;
    const delay = this.#open(undefined, deadlineMs);
    this.#retries.set(deadlineMs, delay);
    return delay;
  }

  add(lockOrDelay: AcquisitionLock, first: number, last: number): void {
    const { ranges } = lockOrDelay;
    if (ranges.at(-1) === first - 1) ranges[ranges.length - 1] = last;
    else ranges.push(first, last);
    lockOrDelay.size += last + 1 - first;
  }

  get(id: number): AcquisitionLock {
    const lockOrDelay = this.#byId.get(id);
    invariant(lockOrDelay !== undefined, 'a locked or waiting record has a lock or a delay', { id });
    return lockOrDelay;
  }

  /** Removes `count` records from a lock or delay, and deletes it when no record is left. */
  leave(id: number, count: number): void {
    const lockOrDelay = this.get(id);
    lockOrDelay.size -= count;
    if (lockOrDelay.size > 0) return;
    this.#byId.delete(id);
    if (lockOrDelay.isPinned) this.#pins.delete(lockOrDelay);
    this.#deadlines.set(String(id), Infinity);
    if (lockOrDelay.member === undefined) {
      this.#retries.delete(lockOrDelay.deadlineMs);
      return;
    }
    const ofMember = this.#byMember.get(lockOrDelay.member);
    ofMember?.delete(lockOrDelay);
    if (ofMember?.size === 0) this.#byMember.delete(lockOrDelay.member);
  }

  /** Returns the locks of a member, except those that a transaction has pinned. */
  ofMember(member: string): readonly AcquisitionLock[] {
    return [...(this.#byMember.get(member) ?? [])];
  }

  /** Returns the locks of all members that match `isSelected`, including pinned locks. */
  select(isSelected: (member: string) => boolean): readonly AcquisitionLock[] {
    const members = [...this.#byMember.keys()].filter(isSelected);
    const pins = [...this.#pins].filter(({ member }) => isSelected(member!));
    return [...members.flatMap((member) => this.ofMember(member)), ...pins];
  }

  /** Extends all present locks, but not the retry delays. `takeDue` applies this when a lock is due. */
  excuse(delayMs: number): void {
    this.#excusedMs += delayMs;
  }

  /**
   * Returns the next lock or delay whose deadline has passed. It is returned only once, so the caller must
   * move all its records to another state at once.
   */
  takeDue(nowMs: number): AcquisitionLock | undefined {
    for (let id = this.#deadlines.takeDue(nowMs); id !== undefined; id = this.#deadlines.takeDue(nowMs)) {
      const due = this.get(Number(id));
      if (due.member === undefined || due.excusedMs === this.#excusedMs) return due;
      due.deadlineMs += this.#excusedMs - due.excusedMs;
      due.excusedMs = this.#excusedMs;
      this.#deadlines.set(id, due.deadlineMs);
    }
    return undefined;
  }

  #open(member: string | undefined, deadlineMs: number, isPinned = false): AcquisitionLock {
    do this.#lastId = (this.#lastId % MAX_ID) + 1;
    while (this.#byId.has(this.#lastId));
    const lockOrDelay: AcquisitionLock = {
      id: this.#lastId,
      member,
      deadlineMs,
      excusedMs: this.#excusedMs,
      isPinned,
      isInherited: false,
      ranges: [],
      size: 0,
    };
    this.#byId.set(lockOrDelay.id, lockOrDelay);
    if (isPinned) this.#pins.add(lockOrDelay);
    else this.#deadlines.set(String(lockOrDelay.id), deadlineMs);
    return lockOrDelay;
  }
}
