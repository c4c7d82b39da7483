// Records in `__consumer_offsets`: a committed offset, or a group's state after its last rebalance. The
// partition is compacted by key. A record without a value (undefined) is a tombstone.

import type { PartitionIndex, TimestampMs, TopicId } from '@tidemark/core';
import type { ConsumerGroupRecord } from './consumer/consumer-group-record.ts';
import type { Generation, GroupId, InstanceId, MemberId } from './group-ids.ts';

export interface CommittedOffset {
  readonly offset: number;
  /** Leader epoch of the last consumed record; -1 if unknown (KIP-320). */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Start of the `offsets.retention.minutes` period. A refresh updates it. */
  readonly commitTimestampMs: TimestampMs;
  /** Replaces the retention period. Only set if the commit had a retention time. */
  readonly expireTimestampMs?: TimestampMs;
  /** Id of the topic that the offset belongs to. Missing in records of value version 3 or lower. */
  readonly topicId?: TopicId | undefined;
  /**
   * The group has read a deleted topic with the same name. Only set for partition 0 (`recreated-topics.ts`).
   */
  readonly isRecreated?: true;
  /** An operator has moved the group, and no member has committed this partition since. */
  readonly isMoved?: true;
}

export interface StoredMember {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** The member's metadata for the group's protocol. */
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

export interface StoredGroup {
  readonly protocolType: string;
  readonly generation: Generation;
  readonly protocol: string | undefined;
  /**
   * Undefined if the group is empty, or has returned to the classic protocol and not rebalanced since then.
   */
  readonly leader: MemberId | undefined;
  /** When the group entered the stored state; -1 if unknown. */
  readonly stateTimestampMs: TimestampMs;
  readonly members: readonly StoredMember[];
}

export interface OffsetRecord {
  readonly type: 'offset';
  readonly groupId: GroupId;
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly value: CommittedOffset | undefined;
}

export interface GroupMetadataRecord {
  readonly type: 'group';
  readonly groupId: GroupId;
  readonly value: StoredGroup | undefined;
}

export interface PendingOffset {
  readonly producerEpoch: number;
  readonly offset: CommittedOffset;
}

/**
 * An offset that was committed in an open transaction. Not in Kafka, which writes such offsets in
 * transactional batches.
 */
export interface PendingOffsetRecord {
  readonly type: 'pendingOffset';
  readonly groupId: GroupId;
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly producerId: number;
  readonly value: PendingOffset | undefined;
}

export type GroupRecord = OffsetRecord | GroupMetadataRecord | PendingOffsetRecord | ConsumerGroupRecord;
