// Requests to a coordinator and their responses, named as in Kafka's protocol.

import type { Failure, PartitionIndex, TopicId, TopicPartition } from '@tidemark/core';
import type { ConsumerHeartbeat, ConsumerHeartbeatResponse } from './consumer/consumer-request.ts';
import type { Generation, GroupId, InstanceId, MemberId, RequestId } from './group-ids.ts';

/** An assignor's name and the member's metadata for it. */
export interface GroupProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

interface PendingRequest<T extends string> {
  readonly type: T;
  readonly requestId: RequestId;
  readonly groupId: GroupId;
}

export interface JoinRequest extends PendingRequest<'join'> {
  /** Empty in the first request. */
  readonly memberId: MemberId;
  /** The id for a member that has none. Must be unique and hard to guess. */
  readonly newMemberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocolType: string;
  /** In order of preference. */
  readonly protocols: readonly GroupProtocol[];
  /** The reason given by the client (KIP-800). */
  readonly reason: string | undefined;
}

export interface SyncRequest extends PendingRequest<'sync'> {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly generation: Generation;
  /** Not checked if undefined (KIP-559). */
  readonly protocolType: string | undefined;
  readonly protocol: string | undefined;
  /** Sent by the leader; empty for other members. */
  readonly assignments: ReadonlyMap<MemberId, Uint8Array>;
}

export interface HeartbeatRequest extends PendingRequest<'heartbeat'> {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly generation: Generation;
}

export interface LeavingMember {
  /** May be empty if an operator removes a static member. */
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly reason: string | undefined;
}

export interface LeaveRequest extends PendingRequest<'leave'> {
  readonly members: readonly LeavingMember[];
}

export interface OffsetToCommit {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** Distinguishes topics with the same name. */
  readonly topicId?: TopicId | undefined;
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** In a seek: the group only moves forward, and must have finished the records before this offset. */
  readonly skipFrom?: number | undefined;
  /** The group's offset must be in this inclusive range. See `consumer/conditional-commit.ts`. */
  readonly expected?: { readonly min: number; readonly max: number } | undefined;
}

export interface CommitOffsetsRequest extends PendingRequest<'commitOffsets'> {
  /** -1 for a client that is not a member, which is only accepted if the group is empty. */
  readonly generation: Generation;
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly offsets: readonly OffsetToCommit[];
  /** Replaces `offsets.retention.minutes` for these offsets, and counts from the commit. */
  readonly retentionMs?: number | undefined;
  /** An operator moves the group, which may have members. See `handlers/seek.ts`. */
  readonly isSeek?: boolean | undefined;
  /**
   * If true, the commit does not replace higher offsets, whether these are committed or pending in a
   * transaction.
   */
  readonly isForwardOnly?: boolean | undefined;
  /** An offset has no effect if the group already has one for its partition. */
  readonly ifAbsent?: boolean | undefined;
  /** The offsets become visible when this producer's transaction commits. */
  readonly producer?: { readonly producerId: number; readonly producerEpoch: number } | undefined;
}

/**
 * Sent by the coordinator of a transaction. Must be repeated until `isDone`. Concerns all groups of the
 * partition; `groupId` is empty.
 */
export interface EndTransactionRequest extends PendingRequest<'endTransaction'> {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Whether the epoch is above that of the transaction (KIP-890). */
  readonly raisesEpoch: boolean;
  readonly commit: boolean;
  /** Approximate limit of the records that one request writes. */
  readonly maxBytes: number;
}

/** With a topic id, offsets of other topics with the same name are excluded. */
export interface OffsetPartition extends TopicPartition {
  readonly topicId?: TopicId | undefined;
}

export interface DeleteOffsetsRequest extends PendingRequest<'deleteOffsets'> {
  readonly partitions: readonly OffsetPartition[];
}

/**
 * Sent by a consumer that reads partitions without being a member. Restarts the retention period of their
 * offsets.
 */
export interface RefreshOffsetsRequest extends PendingRequest<'refreshOffsets'> {
  readonly partitions: readonly OffsetPartition[];
}

export type DeleteGroupRequest = PendingRequest<'deleteGroup'>;

export type ConsumerHeartbeatRequest = PendingRequest<'consumerHeartbeat'> & ConsumerHeartbeat;

/** Sent by the runtime when it changes the share states of an existing share group. */
export interface ChangeSharesRequest extends PendingRequest<'changeShares'> {
  /**
   * What happens to the share states of the partitions:
   * - `initialized`: the states that the group waits for were created.
   * - `reset`: the states were replaced.
   * - `deleting`: the states are about to be deleted.
   * - `deleted`: the states were deleted.
   * - `subscribe`: the group needs states without a member having subscribed. They start where
   *   `share.auto.offset.reset` says.
   * - `subscribeFromStart`: like `subscribe`, but the states start at the beginning of the partitions.
   *
   * While the group has members, only `initialized`, `subscribe` and `subscribeFromStart` are allowed.
   */
  readonly change: 'initialized' | 'reset' | 'deleting' | 'deleted' | 'subscribe' | 'subscribeFromStart';
  readonly partitions: readonly ShareGroupTopic[];
}

/** Responds to the waiting heartbeat of a member at once, because its client has sent another request. */
export interface EndWaitRequest extends PendingRequest<'endWait'> {
  readonly memberId: MemberId;
}

export type GroupRequest =
  | JoinRequest
  | SyncRequest
  | HeartbeatRequest
  | LeaveRequest
  | CommitOffsetsRequest
  | DeleteOffsetsRequest
  | RefreshOffsetsRequest
  | DeleteGroupRequest
  | EndTransactionRequest
  | ConsumerHeartbeatRequest
  | EndWaitRequest
  | ChangeSharesRequest;

export interface JoinedMember {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly metadata: Uint8Array;
}

export type JoinResponse =
  | {
      readonly ok: true;
      readonly memberId: MemberId;
      readonly generation: Generation;
      readonly protocolType: string;
      readonly protocol: string;
      readonly leader: MemberId;
      /** Sent to the leader; empty for other members. */
      readonly members: readonly JoinedMember[];
      /**
       * The leader is a returning static member. The assignment stays valid, and the leader computes none
       * (KIP-814).
       */
      readonly skipAssignment: boolean;
    }
  /** With MEMBER_ID_REQUIRED, `memberId` is the id for the next attempt. */
  | (Failure & { readonly memberId?: MemberId });

export type SyncResponse =
  | {
      readonly ok: true;
      readonly protocolType: string;
      readonly protocol: string;
      readonly assignment: Uint8Array;
    }
  | Failure;

export type GroupResult = { readonly ok: true } | Failure;

type LeaveResponse =
  | {
      readonly ok: true;
      readonly members: readonly {
        readonly memberId: MemberId;
        readonly instanceId: InstanceId | undefined;
        readonly outcome: GroupResult;
      }[];
    }
  | Failure;

/** Results of offset commits, deletions and refreshes, in request order. */
type OffsetsResponse =
  | {
      readonly ok: true;
      readonly partitions: readonly (TopicPartition & { readonly outcome: GroupResult })[];
    }
  | Failure;

interface GroupResponses {
  readonly join: JoinResponse;
  readonly sync: SyncResponse;
  readonly heartbeat: GroupResult;
  readonly leave: LeaveResponse;
  readonly commitOffsets: OffsetsResponse;
  readonly deleteOffsets: OffsetsResponse;
  readonly refreshOffsets: OffsetsResponse;
  readonly deleteGroup: GroupResult;
  readonly consumerHeartbeat: ConsumerHeartbeatResponse;
  readonly endWait: GroupResult;
  readonly changeShares: GroupResult;
  readonly endTransaction: { readonly ok: true; readonly isDone: boolean } | Failure;
}

/** The response to a request. */
export type GroupReply = {
  readonly [T in keyof GroupResponses]: {
    readonly type: T;
    readonly requestId: RequestId;
    readonly response: GroupResponses[T];
  };
}[keyof GroupResponses];

export type NonHeartbeatRequest = Exclude<
  GroupRequest,
  { readonly type: 'consumerHeartbeat' | 'endWait' | 'endTransaction' }
>;

/** Partitions of a topic that a share group reads. */
export interface ShareGroupTopic {
  readonly topicId: TopicId;
  readonly topic: string;
  readonly partitions: readonly number[];
}
