// Types of the admin client's consumer group methods.
import type { TidemarkError } from '@tidemark/core';
import type { TypedBinding } from '../binding.ts';
import type { CommittedOffset } from '../group/committed-offsets.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';

export type GroupStateName =
  | 'Empty'
  | 'PreparingRebalance'
  | 'CompletingRebalance'
  | 'Assigning'
  | 'Reconciling'
  | 'Stable'
  | 'Dead'
  | (string & {});

/**
 * `consumer` is the protocol of KIP-848. Members of a `share` group can read the same partitions (KIP-932).
 */
type GroupType = 'classic' | 'consumer' | 'share' | (string & {});

export interface GroupListing {
  readonly groupId: string;
  /** The group protocol. */
  readonly type: GroupType;
  /** `consumer` for consumer groups. Empty if the group has only committed offsets. */
  readonly protocolType: string;
  readonly state: GroupStateName;
  /** Node id of the broker that reported the group. */
  readonly coordinatorId: number;
}

export interface GroupList {
  readonly groups: readonly GroupListing[];
  /** Brokers that failed to respond or reported an error. Their groups may be missing above. */
  readonly incomplete: readonly { readonly brokerId: number; readonly error: TidemarkError }[];
}

/** A group that has subscribed to a topic, has a position in it, or is in its `share.retention.groups`. */
export interface TopicGroupInfo extends Pick<GroupListing, 'groupId' | 'type' | 'protocolType'> {
  readonly topic: string;
  /** The number of members that subscribe to the topic. */
  readonly memberCount: number;
  /** The group has bindings or a filter. */
  readonly isFiltered: boolean;
  /**
   * The group's position in each partition. Partitions that the group has not started to read are omitted.
   */
  readonly positions: readonly {
    readonly partition: number;
    /** The committed offset, or the start offset of a share group. */
    readonly offset: number;
    /** The number of records at or after `offset` that a share group has already finished. */
    readonly finishedCount: number;
  }[];
  /** False if the group's positions could not be read. `positions` is then empty. */
  readonly arePositionsKnown: boolean;
}

export interface TopicGroupList extends Pick<GroupList, 'incomplete'> {
  readonly groups: readonly TopicGroupInfo[];
}

export interface GroupMemberInfo {
  readonly memberId: string;
  /** Empty for a dynamic member. */
  readonly groupInstanceId: string;
  readonly clientId: string;
  readonly clientHost: string;
  /** Subscribed topics. Undefined if the group is not a consumer group. */
  readonly topics: readonly string[] | undefined;
  readonly partitions: readonly TopicPartition[];
  /** The coordinator is waiting for this member in a rebalance. */
  readonly awaited: boolean;
  /**
   * Time until the session expires if the member sends no more heartbeats. 0 if unknown, or if the member
   * need not send any.
   */
  readonly sessionRemainingMs: number;
  readonly isLeader: boolean;
  /** Only in groups of type `consumer`. */
  readonly consumer?: {
    /** -2 if a static member has left for a restart. */
    readonly memberEpoch: number;
    /**
     * The member's target assignment: the partitions that it will own once their previous owners have revoked
     * them.
     */
    readonly target: readonly TopicPartition[];
  };
}

export type RebalanceCauseName =
  | 'member-joined'
  | 'member-rejoined'
  | 'leader-rejoined'
  | 'member-left'
  | 'session-expired'
  | 'static-member-replaced'
  | 'sync-timed-out'
  | 'assignment-not-stored'
  | 'group-downgraded'
  | 'subscription-changed'
  | 'partitions-declined'
  | 'revocation-timed-out'
  | 'topics-changed'
  | 'partitions-initialized'
  | 'offsets-moved'
  | 'unknown';

export interface RebalanceInfo {
  readonly timestampMs: number;
  /** The generation that the rebalance ended. */
  readonly generation: number;
  readonly cause: RebalanceCauseName;
  /** Members that caused the rebalance. */
  readonly memberIds: readonly string[];
  /** The reason the client gave, or the error. */
  readonly detail: string;
}

export interface GroupInfo {
  readonly groupId: string;
  /** The group protocol. */
  readonly type: GroupType;
  readonly state: GroupStateName;
  readonly stateTimestampMs: number;
  readonly protocolType: string;
  /** The assignor that the group has selected. */
  readonly protocol: string;
  /** The group epoch in groups of type `consumer` and `share`. */
  readonly generation: number;
  /** The epoch of the last assignment in groups of type `consumer` and `share`; otherwise 0. */
  readonly assignmentEpoch: number;
  /**
   * Only present if the group has bindings or a filter. A lag that is computed from its offsets is then an
   * upper bound.
   */
  readonly isFiltered?: true;
  readonly coordinatorId: number;
  /** `host:port`. */
  readonly coordinator: string;
  readonly members: readonly GroupMemberInfo[];
  /** Recent rebalances, oldest first. A new coordinator starts with an empty list. */
  readonly rebalances: readonly RebalanceInfo[];
}

/** How far a share group is in a partition. */
export interface ShareGroupOffset extends TopicPartition {
  /** The group has finished all records before this offset. -1 if unknown. */
  readonly startOffset: number;
  /** The number of records that the group has not finished. -1 if unknown. */
  readonly lag: number;
  /** Only present if `lag` includes records that may not match the group's bindings or filter. */
  readonly isUpperBound?: true;
  readonly error?: TidemarkError | undefined;
}

/** Where a share group continues: it gets this record and all later ones. */
export interface ShareGroupStart extends TopicPartition {
  readonly startOffset: number;
}

export interface GroupOutcome {
  readonly groupId: string;
  readonly error?: TidemarkError | undefined;
}

export type { CommittedOffset, OffsetToCommit };

/** The bindings of one group to one topic. */
export interface GroupBindings {
  readonly groupId: string;
  readonly topic: string;
  /**
   * The bindings, in the order in which they were added. The list is empty after the last binding was
   * removed; the group then gets no new records from the topic.
   */
  readonly bindings: readonly TypedBinding[];
}
