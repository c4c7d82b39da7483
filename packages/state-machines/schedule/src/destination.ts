// A destination is a partition to which scheduled records are delivered. This file defines its state and
// delivery progress.

import type { LeaderEpoch, Offset, ProducerEpoch, TopicIdPartition, ProducerId } from '@tidemark/core';
import { RecurringRecords } from './recurring-records.ts';
import { WaitingRecords, type WaitingRecord } from './waiting-records.ts';

/**
 * A partition to which records are delivered. If `origin` is set, the records are unroutable records that are
 * forwarded from that other partition. Each origin has a separate state, whose offsets and positions refer to
 * the origin's log. Forwarded records are not listed, counted or cancelled as scheduled records.
 */
export interface Destination extends TopicIdPartition {
  readonly origin?: TopicIdPartition | undefined;
}

/**
 * Where the record is in the log of its topic. Positions increase in the order of the log, also after an
 * unclean election.
 */
export interface SourcePosition {
  /** The leader epoch of the record's batch, or -1 if there is none. */
  readonly leaderEpoch: LeaderEpoch;
  readonly offset: Offset;
}

export interface DeliveryProgress {
  /** The last record that was accepted. Records up to this position are ignored. */
  readonly accepted: SourcePosition;
  readonly producerEpoch: ProducerEpoch;
  /** The sequence after the current delivery, 0 to 2^31 - 1. */
  readonly nextSequence: number;
  /** Offsets of the records that are being delivered, in order. */
  readonly delivering: readonly Offset[];
  /** The name of the recurring record that is being delivered, if any. `delivering` is then empty. */
  readonly recurring?: string | undefined;
  /**
   * The producer ID for deliveries to a destination with an origin. Such a destination needs its own ID,
   * because the shard's producer ID cannot have a second series of sequence numbers in the same partition.
   */
  readonly producerId?: ProducerId | undefined;
}

const NO_DELIVERY_PROGRESS: DeliveryProgress = {
  accepted: { leaderEpoch: -1 as LeaderEpoch, offset: -1 as Offset },
  producerEpoch: 0 as ProducerEpoch,
  nextSequence: 0,
  delivering: [],
};

export interface DestinationState {
  readonly destination: Destination;
  readonly waiting: WaitingRecords;
  readonly recurring: RecurringRecords;
  /**
   * Offsets of cancelled records, oldest first. `REMEMBERED` in `schedule-decision.ts` explains which ones
   * are kept.
   */
  readonly cancelled: Set<Offset>;
  progress: DeliveryProgress;
  /**
   * What `progress` says is being delivered. These records are not in `waiting`. A recurring record has
   * offset -1.
   */
  delivering: readonly WaitingRecord[];
  /**
   * Whether the shard waits for the request `admit`. No delivery begins until then, so that the records stay
   * in order.
   */
  isAdmitting: boolean;
}

export function newDestinationState(destination: Destination): DestinationState {
  return {
    destination,
    waiting: new WaitingRecords(),
    recurring: new RecurringRecords(),
    cancelled: new Set(),
    progress: NO_DELIVERY_PROGRESS,
    delivering: [],
    isAdmitting: false,
  };
}

/** The price of a waiting record: 40 bytes in arrays that can be half empty. Its payload stays on disk. */
export const SCHEDULED_RECORD_BYTES = 80;

/** The price of a destination and its records, in bytes of memory. */
export function destinationBytes({ waiting, recurring, cancelled, progress }: DestinationState): number {
  const count = waiting.size + progress.delivering.length;
  return 5_120 + SCHEDULED_RECORD_BYTES * count + 56 * cancelled.size + recurring.memoryBytes;
}

/** Number of records that are being delivered. */
export function deliveringCount({ delivering, recurring }: DeliveryProgress): number {
  return recurring === undefined ? delivering.length : 1;
}

export function isPositionAfter(position: SourcePosition, other: SourcePosition): boolean {
  const difference = position.leaderEpoch - other.leaderEpoch;
  return difference > 0 || (difference === 0 && position.offset > other.offset);
}

/** Sequences wrap around to 0 after 2^31 - 1, as in Kafka. */
export function sequenceAfter(sequence: number, count: number): number {
  return (sequence + count + 2 ** 31) % 2 ** 31;
}
