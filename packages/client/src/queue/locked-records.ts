// Records of one partition that a broker has locked for this consumer.
import { partitionName, type TidemarkError } from '@tidemark/core';
import type { TopicPartition } from '../metadata/cluster-info.ts';

/** What the records of a delivery have in common. */
export interface RecordLock extends TopicPartition {
  /** Distinguishes the topic from a recreated one with the same name, which reuses the offsets. */
  readonly topicId: string;
  /** The member that holds the lock. */
  readonly memberId: string;
  /** `share.delivery.count.limit` at the time of the delivery. */
  readonly deliveryLimit: number;
  /** How long a lock lasts, in ms. A renewal can change it. */
  lockMs: number;
  /** When the lock expires, on the monotonic clock. The broker may end it a little earlier. */
  lockedUntilMs: number;
}

export interface LockedRecords extends RecordLock {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** The number of this delivery, starting at 1. */
  readonly deliveryCount: number;
  /** The leader epoch in the batch of the records, or -1 if they were not read. */
  readonly recordEpoch: number;
  /**
   * Set as soon as a final acknowledgement (such as accept, fail or release) is queued, before the broker has
   * stored it.
   */
  hasResult?: boolean;
  /**
   * The final acknowledgement is stored or has failed for good, so a renewal that is not sent yet is dropped.
   */
  isSettled?: boolean;
  /** The quota or limit error that currently prevents the job's result from being stored. */
  blockedBy?: TidemarkError | undefined;
  /** The broker has stored the start. If the lock is lost now, the next delivery has a higher count. */
  isStarted?: boolean;
  /**
   * Allows acknowledgements to be sent even after `lockedUntilMs`. It is set only while the broker cannot
   * mistake them for acknowledgements of a later delivery to this consumer.
   */
  outlivesLock?: boolean;
}

/**
 * Creates the lock state for a range of records. The fields are copied one by one, because object spread is
 * several times slower.
 */
export function lockedRecords(
  { topic, topicId, partition, memberId, deliveryLimit, lockMs, lockedUntilMs }: RecordLock,
  firstOffset: number,
  lastOffset: number,
  deliveryCount: number,
  recordEpoch = -1,
): LockedRecords {
  return {
    topic,
    topicId,
    partition,
    memberId,
    deliveryLimit,
    lockMs,
    lockedUntilMs,
    firstOffset,
    lastOffset,
    deliveryCount,
    recordEpoch,
    hasResult: false,
    isSettled: false,
    blockedBy: undefined,
    isStarted: false,
    outlivesLock: false,
  };
}

/** Formats the records' position for messages, for example `orders-3@17`. */
export const formatLockedRecords = ({ topic, partition, firstOffset, lastOffset }: LockedRecords): string =>
  `${partitionName(topic, partition)}@${firstOffset}${lastOffset === firstOffset ? '' : `-${lastOffset}`}`;
