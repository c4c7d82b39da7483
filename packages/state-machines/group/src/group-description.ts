// A group's state for operators: members, assignments and the causes of recent rebalances.

import type { TimestampMs } from '@tidemark/core';
import type { ClassicGroup, ClassicGroupStateName } from './classic-group.ts';
import type { ConsumerGroupState } from './consumer/consumer-group.ts';
import type { Generation, GroupId, InstanceId, MemberId } from './group-ids.ts';
import { sessionDeadlineOf, metadataFor } from './group-member.ts';
import type { OffsetPartition } from './group-request.ts';
import type { RebalanceHistoryEntry } from './rebalance-history.ts';

export interface ListedGroup {
  readonly groupId: GroupId;
  /** The group protocol: consumer is the new one (KIP-848), and share that of share groups (KIP-932). */
  readonly type: 'classic' | 'consumer' | 'share';
  readonly protocolType: string;
  readonly state: ClassicGroupStateName | ConsumerGroupState;
  readonly memberCount: number;
}

export interface GroupSummary extends ListedGroup {
  /** Number of partitions with a committed offset. */
  readonly offsetCount: number;
}

export interface DescribedMember {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  readonly metadata: Uint8Array;
  readonly assignment: Uint8Array;
  /** Whether the coordinator is waiting for this member to join or to request its assignment. */
  readonly isAwaited: boolean;
  /**
   * When the session expires without another heartbeat, on the monotonic clock. Undefined while the member
   * need not send any.
   */
  readonly sessionDeadlineMs?: number | undefined;
  /** Only in groups of type consumer and share. */
  readonly consumer?: DescribedConsumer;
}

export interface DescribedConsumer {
  readonly epoch: number;
  readonly rack: string | undefined;
  /** The topics to which the member subscribes by name. Matches of `pattern` are not included. */
  readonly topics: readonly string[];
  readonly pattern: string | undefined;
  readonly assigned: readonly OffsetPartition[];
  readonly target: readonly OffsetPartition[];
  /** The member uses the classic protocol. */
  readonly isClassic: boolean;
}

export interface GroupDescription extends ListedGroup {
  readonly stateTimestampMs: TimestampMs;
  /** The group epoch in groups of type consumer and share. */
  readonly generation: Generation;
  /** The epoch of the last assignment. Only in groups of type consumer and share. */
  readonly targetEpoch?: number;
  readonly protocol: string | undefined;
  readonly leader: MemberId | undefined;
  readonly members: readonly DescribedMember[];
  /** Oldest first. */
  readonly rebalances: readonly RebalanceHistoryEntry[];
}

export function listedGroup({ groupId, protocolType, state, members }: ClassicGroup): ListedGroup {
  return { groupId, type: 'classic', protocolType, state, memberCount: members.size };
}

export function describeGroup(group: ClassicGroup): GroupDescription {
  const { stateTimestampMs, generation, protocol, leader, state, pendingSync } = group;
  const members = [...group.members.values()].map((member): DescribedMember => ({
    memberId: member.memberId,
    instanceId: member.instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    metadata: metadataFor(member, protocol ?? ''),
    assignment: member.assignment,
    isAwaited:
      state === 'PreparingRebalance' ? member.parkedJoin === undefined : pendingSync.has(member.memberId),
    sessionDeadlineMs: sessionDeadlineOf(member) === Infinity ? undefined : member.deadlineMs,
  }));
  return {
    ...listedGroup(group),
    stateTimestampMs,
    generation,
    protocol,
    leader,
    members,
    rebalances: group.history.entries,
  };
}
