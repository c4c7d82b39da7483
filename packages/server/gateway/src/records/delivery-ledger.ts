// A ledger lists the records of one partition that were sent to a consumer but are not committed yet, and
// computes the offset that may be committed. Records can be acknowledged in any order, but that offset never
// passes an unacknowledged record.

import type { DeliveryRange, RecordDelivery } from '@tidemark/api';
import { invariant } from '@tidemark/core';
import type { PendingResponse } from './delivery-responses.ts';
import type { DeliveryRun, RecordState } from './delivery-run.ts';
import type { DeliveryWindow, SentRecords, Standing } from './delivery-window.ts';
import type { LogPosition, PartitionPosition } from './reading-client.ts';

/** The records of an ID in this partition, which end before `endOffset`. */
interface ResponsePart {
  readonly endOffset: number;
  readonly response: PendingResponse;
}

/** What has left a ledger. */
export interface Removed {
  /** The records that were not acknowledged. */
  readonly open: SentRecords[];
  readonly records: { readonly id: RecordDelivery; readonly state: RecordState }[];
  readonly responses: PendingResponse[];
}

const NONE: readonly never[] = [];

export class DeliveryLedger {
  /**
   * The live read position of the partition. It also advances over transaction markers and filtered records,
   * which are never delivered.
   */
  position: PartitionPosition;
  committedOffset: number;
  /**
   * The position to which the log was truncated. The field is set until the group's committed offset is known
   * not to lie beyond that position.
   */
  truncatedTo: LogPosition | undefined;
  /** The number of uncommitted records. */
  count = 0;
  /** The number and size of the unacknowledged records, and how many of them are overtaken. */
  openCount = 0;
  openBytes = 0;
  overtakenCount = 0;
  /** How many records have ceased to be open. It changes whenever the client makes progress. */
  closedCount = 0;
  /** The offset after the highest acknowledged record. */
  #reachedOffset = 0;
  /** The value of `nextFromOffset` while there are no runs. */
  #idleFromOffset: number;
  /** The uncommitted deliveries, sorted by offset. An idle ledger has no arrays. */
  #runs: DeliveryRun[] | undefined;
  #parts: ResponsePart[] | undefined;

  constructor(position: PartitionPosition, committedOffset: number) {
    this.position = position;
    this.committedOffset = committedOffset;
    this.#idleFromOffset = committedOffset;
  }

  get runs(): readonly DeliveryRun[] {
    return this.#runs ?? NONE;
  }

  get partCount(): number {
    return this.#parts?.length ?? 0;
  }

  /**
   * The offset at which the previous delivery ended. The next delivery ID carries it as `fromOffset`, so that
   * skipped offsets can be told from missing records.
   */
  get nextFromOffset(): number {
    return this.#runs?.at(-1)!.endOffset ?? this.#idleFromOffset;
  }

  get oldestUnacknowledgedOffset(): number | undefined {
    return this.#firstOpenRun()?.openOffset;
  }

  /** The position of the oldest unacknowledged record, or else of the next record. */
  get firstUnprocessed(): PartitionPosition {
    const { topic, topicId, partition, offset, leaderEpoch } = this.position;
    const run = this.#firstOpenRun();
    return {
      topic,
      topicId,
      partition,
      offset: run?.openOffset ?? offset,
      leaderEpoch: run?.leaderEpoch ?? leaderEpoch,
    };
  }

  /** The ID of the oldest unacknowledged record. */
  get oldestUnacknowledged(): RecordDelivery | undefined {
    const run = this.#firstOpenRun();
    return run?.idAt(run.openOffset);
  }

  /** The client holds records of this partition, and has paused it. */
  get isPaused(): boolean {
    return this.#runs?.[0]!.standing === 'paused';
  }

  /** When the oldest unacknowledged record was sent, or Infinity if there is none. */
  get openSinceMs(): number {
    return this.#firstOpenRun()?.sentMs ?? Infinity;
  }

  /** The client has acknowledged a record after one that is still open. */
  get isOutOfOrder(): boolean {
    return this.#reachedOffset > (this.oldestUnacknowledgedOffset ?? Infinity);
  }

  get isDue(): boolean {
    const first = this.#runs?.[0];
    return first === undefined
      ? this.position.offset > this.committedOffset
      : first.openOffset > first.offset;
  }

  get isIdle(): boolean {
    return this.count === 0 && !this.isDue && this.truncatedTo === undefined;
  }

  /** Returns the position to commit, or undefined if it has not advanced. */
  due(): LogPosition | undefined {
    let due: LogPosition | undefined;
    for (const { offset, openOffset, endOffset, leaderEpoch } of this.runs) {
      if (openOffset > offset) due = { offset: openOffset, leaderEpoch };
      if (openOffset < endOffset) return due && due.offset > this.committedOffset ? due : undefined;
    }
    invariant(this.openCount === 0, 'a commit does not pass an unacknowledged record');
    const { offset, leaderEpoch } = this.position;
    return offset > this.committedOffset ? { offset, leaderEpoch } : undefined;
  }

  /** Adds a new run, whose only record has the size `bytes`. */
  add(run: DeliveryRun, bytes: number): void {
    invariant(run.offset >= (this.runs.at(-1)?.endOffset ?? 0), 'deliveries are sorted by offset');
    (this.#runs ??= []).push(run);
    this.#onOpened(bytes);
  }

  /** Adds a record to the last run, which must exist. Returns false if the record does not continue it. */
  extend(offset: number, leaderEpoch: number, bytes: number): boolean {
    const last = this.#runs!.at(-1)!;
    if (last.endOffset !== offset || last.leaderEpoch !== leaderEpoch) return false;
    last.push(bytes);
    this.#onOpened(bytes);
    return true;
  }

  /** Acknowledges records in one of the ledger's runs. Returns the newly acknowledged records. */
  acknowledge(
    run: DeliveryRun,
    offset: number,
    endOffset: number,
    state: Exclude<RecordState, 'open'>,
  ): SentRecords {
    this.#reachedOffset = Math.max(this.#reachedOffset, endOffset);
    return this.#onClosed(run.acknowledge(offset, endOffset, state));
  }

  /** Changes the standing of one of the ledger's runs, here and in the window. */
  move(run: DeliveryRun, to: Standing, window: DeliveryWindow): void {
    const { openCount, standing } = run;
    if (standing === 'overtaken') this.overtakenCount -= openCount;
    if (to === 'overtaken') this.overtakenCount += openCount;
    run.standing = to;
    window.move(openCount, standing, to);
  }

  /** Returns the first delivery in `ranges` that no commit in flight can pass. */
  firstReleasable(ranges: readonly DeliveryRange[]): RecordDelivery | undefined {
    const openOffset = this.oldestUnacknowledgedOffset ?? Infinity;
    let first: RecordDelivery | undefined;
    for (const range of ranges) {
      const offset = Math.max(range.offset, openOffset);
      if (offset < Math.min(range.offset + range.count, first?.offset ?? Infinity))
        first = this.find(offset, range.leaderEpoch)?.idAt(offset) ?? first;
    }
    return first;
  }

  /** Returns to the position before a delivery that `takeFrom` has just removed. */
  rewind({ offset, fromOffset, leaderEpoch }: RecordDelivery): void {
    invariant(offset >= (this.runs.at(-1)?.endOffset ?? 0), 'only removed records are delivered again');
    const { topic, topicId, partition } = this.position;
    this.position = { topic, topicId, partition, offset, leaderEpoch };
    this.#idleFromOffset = fromOffset;
  }

  /** Makes `response` wait for the records before `endOffset`, of which the last must be in this ledger. */
  addResponse(response: PendingResponse, endOffset: number): void {
    (this.#parts ??= []).push({ endOffset, response: response.addPart() });
  }

  find(offset: number, leaderEpoch: number): DeliveryRun | undefined {
    const { runs } = this;
    let low = 0;
    for (let high = runs.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (runs[middle]!.endOffset <= offset) low = middle + 1;
      else high = middle;
    }
    const run = runs[low];
    return run !== undefined && run.offset <= offset && run.leaderEpoch === leaderEpoch ? run : undefined;
  }

  /** Records that the group has committed `offset`, and moves the deliveries below it to `removed`. */
  takeStored(offset: number, removed: Removed): void {
    this.committedOffset = Math.max(this.committedOffset, offset);
    this.#idleFromOffset = this.nextFromOffset;
    this.#take(0, offset, removed);
  }

  /** Moves the deliveries from `offset` on to `removed`. */
  takeFrom(offset: number, removed: Removed): void {
    this.#idleFromOffset = Math.min(this.nextFromOffset, offset);
    this.#reachedOffset = Math.min(this.#reachedOffset, offset);
    this.#take(offset, Infinity, removed);
  }

  #firstOpenRun(): DeliveryRun | undefined {
    if (this.openCount === 0) return undefined;
    return this.runs.find(({ openOffset, endOffset }) => openOffset < endOffset);
  }

  #onOpened(bytes: number): void {
    this.count += 1;
    this.openCount += 1;
    this.openBytes += bytes;
  }

  #onClosed(records: SentRecords): SentRecords {
    this.openCount -= records.count;
    this.closedCount += records.count;
    this.openBytes -= records.bytes;
    if (records.standing === 'overtaken') this.overtakenCount -= records.count;
    invariant(
      this.overtakenCount >= 0 && this.overtakenCount <= this.openCount,
      'only open records count as overtaken',
    );
    return records;
  }

  #take(offset: number, endOffset: number, removed: Removed): void {
    const visit = (id: RecordDelivery, state: RecordState): void => void removed.records.push({ id, state });
    for (const run of this.runs) {
      const [from, to] = [Math.max(offset, run.offset), Math.min(endOffset, run.endOffset)];
      if (from >= to) continue;
      removed.open.push(this.#onClosed(run.remove(from, to, visit)));
      this.count -= to - from;
    }
    this.#runs = unlessEmpty(this.#runs?.filter(({ count }) => count > 0));
    const isTaken = (part: ResponsePart): boolean => part.endOffset > offset && part.endOffset <= endOffset;
    for (const part of this.#parts ?? NONE) if (isTaken(part)) removed.responses.push(part.response);
    this.#parts = unlessEmpty(this.#parts?.filter((part) => !isTaken(part)));
    invariant((this.count === 0) === (this.#runs === undefined), 'a ledger counts the records of its runs');
    invariant(this.count > 0 || this.#parts === undefined, 'no response waits for an empty ledger');
  }
}

const unlessEmpty = <T>(items: T[] | undefined): T[] | undefined => (items?.length === 0 ? undefined : items);
