// Heartbeats of the consumer protocol (KIP-848), also for share groups (KIP-932). They are the only request
// of a member to the coordinator: they join, report changes and leave.

import type { Failure } from '@tidemark/core';
import type { InstanceId, MemberId } from '../group-ids.ts';
import type { PartitionSet } from './partition-key.ts';

export const JOIN_EPOCH = 0;
export const LEAVE_EPOCH = -1;

export interface ConsumerHeartbeat {
  /**
   * The member joins a share group. It owns nothing exclusively, so `owned` is empty and `rebalanceTimeoutMs`
   * is 0.
   */
  readonly isShare?: boolean | undefined;
  /** The member ID, which the client generates. */
  readonly memberId: MemberId;
  /**
   * If true, a joining static member replaces the member with the same instance ID, even if that member is
   * still alive.
   */
  readonly takesOver?: boolean | undefined;
  /**
   * If true, the joining member still holds the records of the member that it replaces, so it also inherits
   * that member's pending revocations.
   */
  readonly resumes?: boolean | undefined;
  /** With a join: replaces the group's session timeout for this member. */
  readonly sessionTimeoutMs?: number | undefined;
  /** 0 to join, -1 to leave, -2 if a static member leaves for a restart. */
  readonly memberEpoch: number;
  readonly instanceId: InstanceId | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  // The fields from here on are undefined if they have not changed since the last heartbeat.
  readonly rack: string | undefined;
  readonly rebalanceTimeoutMs: number | undefined;
  readonly topics: readonly string[] | undefined;
  /** An empty pattern ends the subscription by pattern. */
  readonly pattern: string | undefined;
  readonly assignor: string | undefined;
  /** The partitions that the member owns. */
  readonly owned: PartitionSet | undefined;
  /** The partitions that the group should give to other members. A join without them declines none. */
  readonly declined?: PartitionSet | undefined;
  /** How long the response may wait for a new assignment. 0 responds at once. */
  readonly maxWaitMs: number;
  /** Undefined if clients are not authenticated. */
  readonly principal?: string | undefined;
  /** Whether the client may know of a topic, by the ACLs at the time of each call. */
  readonly mayDescribe: (topic: string) => boolean;
}

export type ConsumerHeartbeatResponse =
  | {
      readonly ok: true;
      readonly memberId: MemberId;
      readonly memberEpoch: number;
      /** When to send the next heartbeat. */
      readonly heartbeatIntervalMs: number;
      /** Undefined if it has not changed. */
      readonly assignment: PartitionSet | undefined;
    }
  | Failure;
