// Records that cannot be delivered until a deadline: a member has locked them, or they have failed and wait for their next delivery. A hold
// contains many records, so that millions of them need few objects.
//
// Contract: the records themselves refer to their hold (`StateRun.hold`). The ranges of a hold may contain records that have left it.

import { DeadlineQueue, invariant } from '@tidemark/core';

export interface AcquisitionLock {
  readonly id: number;
  /** Undefined if the records wait for their next delivery. */
  readonly member: string | undefined;
  readonly deadlineMs: number;
  /** A transaction is completing its record. Neither the deadline nor the departure of the member ends it. */
  readonly isPinned: boolean;
  /** The hold comes from the stored state, so an earlier leader has created it. */
  isInherited: boolean;
  /** The first and last offsets of all ranges, one after the other. */
  readonly ranges: number[];
  /** Number of records that have not left. */
  size: number;
}

/** Records whose delays end within this time are delivered together, in ms. */
const RETRY_STEP_MS = 10;
/** The memory of a hold, with its entries in the maps and the queue. */
const HOLD_BYTES = 400;
const MAX_ID = 2 ** 32 - 1;

export class AcquisitionLocks {
  readonly #byId = new Map<number, AcquisitionLock>();
  readonly #byMember = new Map<string, Set<AcquisitionLock>>();
  readonly #pins = new Set<AcquisitionLock>();
  /** Holds without a member, by deadline. */
  readonly #retries = new Map<number, AcquisitionLock>();
  readonly #deadlines = new DeadlineQueue();
  #lastId = 0;

  get nextDeadlineMs(): number {
    return this.#deadlines.nextDeadlineMs;
  }

  /** Without the ranges, which `maxStoredBatches` limits. */
  get sizeBytes(): number {
    return this.#byId.size * HOLD_BYTES;
  }

  /** A new lock of a member. Records must be added to it at once. */
  lock(member: string, deadlineMs: number): AcquisitionLock {
    const hold = this.#open(member, deadlineMs);
    const known = this.#byMember.get(member);
    if (known === undefined) this.#byMember.set(member, new Set([hold]));
    else known.add(hold);
    return hold;
  }

  /** A record must be added to it at once. `deadlineMs` applies again if the transaction is aborted. */
  pin(member: string, deadlineMs: number): AcquisitionLock {
    return this.#open(member, deadlineMs, true);
  }

  /** The hold for records that can be delivered again at this time. Records must be added to it at once. */
  retry(atMs: number): AcquisitionLock {
    const deadlineMs = Math.ceil(atMs / RETRY_STEP_MS) * RETRY_STEP_MS;
    const known = this.#retries.get(deadlineMs);
    if (known !== undefined) return known;
    const hold = this.#open(undefined, deadlineMs);
    this.#retries.set(deadlineMs, hold);
    return hold;
  }

  add(hold: AcquisitionLock, first: number, last: number): void {
    const { ranges } = hold;
    if (ranges.at(-1) === first - 1) ranges[ranges.length - 1] = last;
    else ranges.push(first, last);
    hold.size += last + 1 - first;
  }

  get(id: number): AcquisitionLock {
    const hold = this.#byId.get(id);
    invariant(hold !== undefined, 'a held record has a hold', { id });
    return hold;
  }

  /** Called when records leave the hold. */
  leave(id: number, count: number): void {
    const hold = this.get(id);
    hold.size -= count;
    if (hold.size > 0) return;
    this.#byId.delete(id);
    if (hold.isPinned) this.#pins.delete(hold);
    this.#deadlines.set(String(id), Infinity);
    if (hold.member === undefined) {
      this.#retries.delete(hold.deadlineMs);
      return;
    }
    const ofMember = this.#byMember.get(hold.member);
    ofMember?.delete(hold);
    if (ofMember?.size === 0) this.#byMember.delete(hold.member);
  }

  /** The locks of a member. */
  ofMember(member: string): readonly AcquisitionLock[] {
    return [...(this.#byMember.get(member) ?? [])];
  }

  /** Returns the locks of all members that pass the test, including pinned ones. */
  select(isSelected: (member: string) => boolean): readonly AcquisitionLock[] {
    const members = [...this.#byMember.keys()].filter(isSelected);
    const pins = [...this.#pins].filter(({ member }) => isSelected(member!));
    return [...members.flatMap((member) => this.ofMember(member)), ...pins];
  }

  /** The next hold whose deadline has passed. Its records must leave it at once. */
  takeDue(nowMs: number): AcquisitionLock | undefined {
    const id = this.#deadlines.takeDue(nowMs);
    return id === undefined ? undefined : this.get(Number(id));
  }

  #open(member: string | undefined, deadlineMs: number, isPinned = false): AcquisitionLock {
    do this.#lastId = (this.#lastId % MAX_ID) + 1;
    while (this.#byId.has(this.#lastId));
    const hold: AcquisitionLock = {
      id: this.#lastId,
      member,
      deadlineMs,
      isPinned,
      isInherited: false,
      ranges: [],
      size: 0,
    };
    this.#byId.set(hold.id, hold);
    if (isPinned) this.#pins.add(hold);
    else this.#deadlines.set(String(hold.id), deadlineMs);
    return hold;
  }
}
