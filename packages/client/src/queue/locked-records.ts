// Records of one partition that a broker has locked for this consumer.
import { partitionName, type TidemarkError } from '@tidemark/core';
import type { TopicPartition } from '../metadata/cluster-info.ts';

/** What the records of a delivery have in common. */
export interface RecordLock extends TopicPartition {
  /** Another topic with the same name can have records with the same offsets. */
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
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  /** The leader epoch in the batch of the records, or -1 if they were not read. */
  readonly recordEpoch: number;
  /** Set when an acknowledgement that ends the lock is made. */
  hasResult?: boolean;
  /** The final acknowledgement is stored or has failed for good, so a renewal that is not sent yet is dropped. */
  isSettled?: boolean;
  /** The limit that holds the result back. */
  blockedBy?: TidemarkError | undefined;
  /** The broker has stored the start. If the lock is lost now, the next delivery has a higher count. */
  isStarted?: boolean;
  /** Acknowledgements are sent also after `lockedUntilMs`. Set only while they cannot be mistaken for those of a later delivery to this consumer. */
  outlivesLock?: boolean;
}

/** Without a spread, which takes several times as long. */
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

/** For example `orders-3@17`. */
export const formatLockedRecords = ({ topic, partition, firstOffset, lastOffset }: LockedRecords): string =>
  `${partitionName(topic, partition)}@${firstOffset}${lastOffset === firstOffset ? '' : `-${lastOffset}`}`;
