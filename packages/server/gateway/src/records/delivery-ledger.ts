// The deliveries of one partition whose acknowledgements are not stored yet, and the offset that may be committed.
//
// Contract: records are acknowledged in any order, but the offset never passes one that is not.

import type { RecordDelivery } from '@tidemark/api';
import type { SentRecord } from './delivery-window.ts';
import type { LogPosition, PartitionPosition } from './reading-client.ts';

export interface Delivery extends RecordDelivery, SentRecord {
  /** An earlier stream may have sent the record with other values, and the client expects its own ID back. */
  fromOffset: number;
  heldBytes: number;
  isAcknowledged: boolean;
}

export class DeliveryLedger {
  /** The position of the feed, which also passes markers and records that the group does not get. */
  readonly position: PartitionPosition;
  committedOffset: number;
  /** The `fromOffset` of the next delivery. */
  nextFromOffset: number;
  /** The log was truncated to this position, and the committed offset may still be beyond it. */
  truncatedTo: LogPosition | undefined;
  /** These are in the order of their offsets. */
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

  /** Removes and returns the deliveries below an offset that the group has stored. */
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
