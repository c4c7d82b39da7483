// Records of consumer groups (KIP-848), including share groups (KIP-932). Together they are the complete
// state of a group: its epoch, its members, what each member should own (target) and what it owns (current).
// As in Kafka, each has a key of its own, so that a change writes little.

import type { TimestampMs } from '@tidemark/core';
import type { GroupId, InstanceId, MemberId } from '../group-ids.ts';
import type { GroupProtocol, ShareGroupTopic } from '../group-request.ts';
import type { PartitionKey, PartitionSet } from './partition-key.ts';

/** A member that joined with the classic protocol. */
export interface ClassicMetadata {
  readonly sessionTimeoutMs: number;
  readonly protocols: readonly GroupProtocol[];
}

/** What a member has reported about itself. */
export interface StoredConsumer {
  readonly instanceId: InstanceId | undefined;
  readonly rack: string | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  readonly topics: readonly string[];
  /** A regular expression that the coordinator evaluates. */
  readonly pattern: string | undefined;
  /** How long the member may take to revoke partitions. */
  readonly rebalanceTimeoutMs: number;
  /** The assignor that the member prefers. */
  readonly assignor: string | undefined;
  readonly classic: ClassicMetadata | undefined;
  /** The member has asked for another session timeout than that of its group. Kafka has no such field. */
  readonly sessionTimeoutMs?: number | undefined;
}

/**
 * How far a member has moved towards its target assignment:
 * - `stable`: the member owns all partitions of its target.
 * - `unrevoked`: the member must revoke partitions before it receives new ones.
 * - `unreleased`: the member waits for partitions that other members still own.
 */
export type ConsumerMemberState = 'stable' | 'unrevoked' | 'unreleased';

/**
 * Partitions with the member epoch in which the member got them. Offsets of older epochs are rejected
 * (KIP-1251).
 */
export type OwnedPartitions = ReadonlyMap<PartitionKey, number>;

export interface CurrentAssignment {
  /** -2 if the static member has left and may come back. */
  readonly epoch: number;
  /** The member may still use this epoch if it has not received the response with the current one. */
  readonly previousEpoch: number;
  readonly state: ConsumerMemberState;
  readonly assigned: OwnedPartitions;
  /** Partitions that the member must revoke. No other member can own them until then. */
  readonly revoking: OwnedPartitions;
}

interface OfGroup<T extends string, V> {
  readonly type: T;
  readonly groupId: GroupId;
  /** The record belongs to a share group. */
  readonly isShare?: true;
  readonly value: V | undefined;
}

interface OfMember<T extends string, V> extends OfGroup<T, V> {
  readonly memberId: MemberId;
}

type ConsumerGroupEpochRecord = OfGroup<
  'consumerGroup',
  {
    readonly epoch: number;
    /**
     * A hash of the subscribed topics; see `hashOfTopics`. If the hash changes, the group needs a new
     * assignment.
     */
    readonly topicsHash: number;
  }
>;
type ConsumerMemberRecord = OfMember<'consumerMember', StoredConsumer>;
type TargetEpochRecord = OfGroup<
  'targetEpoch',
  { readonly epoch: number; readonly timestampMs: TimestampMs }
>;
type TargetAssignmentRecord = OfMember<'targetAssignment', PartitionSet>;
type CurrentAssignmentRecord = OfMember<'currentAssignment', CurrentAssignment>;
/** The topics that match a pattern. */
type TopicPatternRecord = OfGroup<
  'topicPattern',
  { readonly topics: readonly string[]; readonly timestampMs: TimestampMs }
> & { readonly pattern: string };

export interface InitializingTopic extends ShareGroupTopic {
  /**
   * When the group first heard of the partitions, for `share.auto.offset.reset`. 0 for partitions that were
   * created after the group had subscribed to the topic: it reads them from the beginning.
   */
  readonly heardAtMs: TimestampMs;
}

/** The partitions of a share group. Members only get those whose share state exists. */
export interface ShareGroupPartitions {
  readonly initializing: readonly InitializingTopic[];
  readonly initialized: readonly ShareGroupTopic[];
  /** Topics whose share state is being deleted. */
  readonly deleting: readonly Pick<ShareGroupTopic, 'topicId' | 'topic'>[];
}
type ShareGroupPartitionsRecord = OfGroup<'sharedPartitions', ShareGroupPartitions>;

export type ConsumerGroupRecord =
  | ConsumerGroupEpochRecord
  | ConsumerMemberRecord
  | TargetEpochRecord
  | TargetAssignmentRecord
  | CurrentAssignmentRecord
  | TopicPatternRecord
  | ShareGroupPartitionsRecord;

const TYPES: ReadonlySet<string> = new Set<ConsumerGroupRecord['type']>([
  'consumerGroup',
  'consumerMember',
  'targetEpoch',
  'targetAssignment',
  'currentAssignment',
  'topicPattern',
  'sharedPartitions',
]);

export const isConsumerGroupRecord = <R extends { readonly type: string }>(
  record: R,
): record is Extract<R, ConsumerGroupRecord> => TYPES.has(record.type);
