// A ledger lists the records of one partition that were sent to a consumer but are not committed yet, and
// computes the offset that may be committed. Records can be acknowledged in any order, but that offset never
// passes an unacknowledged record.

import type { RecordDelivery } from '@tidemark/api';
import type { SentRecord } from './delivery-window.ts';
import type { LogPosition, PartitionPosition } from './reading-client.ts';

export interface Delivery extends RecordDelivery, SentRecord {
  /**
   * `fromOffset` and `heldBytes` are encoded in the delivery ID. They are mutable because the client may
   * acknowledge with an ID from an earlier stream that had other values, and the confirmation must echo that
   * exact ID.
   */
  fromOffset: number;
  heldBytes: number;
  isAcknowledged: boolean;
}

export class DeliveryLedger {
  /**
   * The live read position of the partition. It also advances over transaction markers and filtered records,
   * which are never delivered.
   */
  readonly position: PartitionPosition;
  committedOffset: number;
  /**
   * The offset at which the previous delivery ended. The next delivery ID carries it as `fromOffset`, so that
   * skipped offsets can be told from missing records.
   */
  nextFromOffset: number;
  /**
   * The position to which the log was truncated. The field is set until the group's committed offset is known
   * not to lie beyond that position.
   */
  truncatedTo: LogPosition | undefined;
  /** The uncommitted deliveries, sorted by offset. */
  readonly #deliveries: Delivery[] = [];

  constructor(position: PartitionPosition, committedOffset: number) {
    this.position = position;
    this.committedOffset = committedOffset;
    this.nextFromOffset = committedOffset;
  }

  get size(): number {
    return this.#deliveries.length;
  }

  get oldestUnacknowledged(): Delivery | undefined {
    return this.#deliveries.find(({ isAcknowledged }) => !isAcknowledged);
  }

  get isDue(): boolean {
    return this.#deliveries[0]?.isAcknowledged ?? this.position.offset > this.committedOffset;
  }

  get isIdle(): boolean {
    return this.size === 0 && !this.isDue && this.truncatedTo === undefined;
  }

  /** Returns the position to commit, or undefined if it has not advanced. */
  due(): LogPosition | undefined {
    const open = this.#deliveries.findIndex(({ isAcknowledged }) => !isAcknowledged);
    if (open === 0) return undefined;
    const last = open < 0 ? undefined : this.#deliveries[open - 1]!;
    const offset = last === undefined ? this.position.offset : last.offset + 1;
    return offset > this.committedOffset
      ? { offset, leaderEpoch: (last ?? this.position).leaderEpoch }
      : undefined;
  }

  add(delivery: Delivery): void {
    this.#deliveries.push(delivery);
    this.nextFromOffset = delivery.offset + 1;
  }

  find({ offset, leaderEpoch }: RecordDelivery): Delivery | undefined {
    const found = this.#deliveries[this.#countBelow(offset)];
    return found?.offset === offset && found.leaderEpoch === leaderEpoch ? found : undefined;
  }

  /**
   * Records that the group has committed `offset`, and removes and returns the deliveries below that offset.
   */
  takeStored(offset: number): Delivery[] {
    this.committedOffset = Math.max(this.committedOffset, offset);
    return this.#deliveries.splice(0, this.#countBelow(offset));
  }

  /** Removes and returns the deliveries from `offset` on. */
  takeFrom(offset: number): Delivery[] {
    this.nextFromOffset = Math.min(this.nextFromOffset, offset);
    return this.#deliveries.splice(this.#countBelow(offset));
  }

  #countBelow(offset: number): number {
    let low = 0;
    for (let high = this.#deliveries.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#deliveries[middle]!.offset < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
