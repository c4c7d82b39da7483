// Converts the description of a group from its wire format.
import { decodeAssignment, subscribedTopics } from '@tidemark/group';
import type { GroupDescriptionOutput, RebalanceCauseOutput } from '@tidemark/messages';
import type { Coordinator } from '../group/coordinator-calls.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { GroupInfo, GroupMemberInfo, RebalanceCauseName } from './group-types.ts';

const CAUSES: Readonly<Partial<Record<RebalanceCauseOutput, RebalanceCauseName>>> = {
  REBALANCE_CAUSE_MEMBER_JOINED: 'member-joined',
  REBALANCE_CAUSE_MEMBER_REJOINED: 'member-rejoined',
  REBALANCE_CAUSE_LEADER_REJOINED: 'leader-rejoined',
  REBALANCE_CAUSE_MEMBER_LEFT: 'member-left',
  REBALANCE_CAUSE_SESSION_EXPIRED: 'session-expired',
  REBALANCE_CAUSE_STATIC_MEMBER_REPLACED: 'static-member-replaced',
  REBALANCE_CAUSE_SYNC_TIMED_OUT: 'sync-timed-out',
  REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED: 'assignment-not-stored',
  REBALANCE_CAUSE_GROUP_DOWNGRADED: 'group-downgraded',
  REBALANCE_CAUSE_PARTITIONS_DECLINED: 'partitions-declined',
  REBALANCE_CAUSE_SUBSCRIPTION_CHANGED: 'subscription-changed',
  REBALANCE_CAUSE_REVOCATION_TIMED_OUT: 'revocation-timed-out',
  REBALANCE_CAUSE_TOPICS_CHANGED: 'topics-changed',
  REBALANCE_CAUSE_PARTITIONS_INITIALIZED: 'partitions-initialized',
  REBALANCE_CAUSE_OFFSETS_MOVED: 'offsets-moved',
};

const placeOf = ({ topic, partition }: TopicPartition): TopicPartition => ({ topic, partition });

export function groupInfo(group: GroupDescriptionOutput, coordinator: Coordinator | undefined): GroupInfo {
  const { groupId, type, state, stateTimestampMs, protocolType, protocolName, generationId, leader } = group;
  return {
    groupId,
    type,
    assignmentEpoch: group.assignmentEpoch,
    ...(group.filtered ? { isFiltered: true } : {}),
    state,
    stateTimestampMs,
    protocolType,
    protocol: protocolName,
    generation: generationId,
    coordinatorId: coordinator?.nodeId ?? -1,
    coordinator: coordinator?.address ?? '',
    members: group.members.map(({ metadata, assignment, consumer, ...member }): GroupMemberInfo => {
      const decoded = decodeAssignment(assignment);
      const { memberId, groupInstanceId, clientId, clientHost, awaited, sessionRemainingMs } = member;
      return {
        memberId,
        groupInstanceId,
        clientId,
        clientHost,
        topics: subscribedTopics(metadata),
        partitions: decoded.ok ? decoded.assignment.partitions.map(placeOf) : [],
        awaited,
        sessionRemainingMs,
        isLeader: memberId === leader,
        ...(consumer === null
          ? {}
          : { consumer: { memberEpoch: consumer.memberEpoch, target: consumer.target.map(placeOf) } }),
      };
    }),
    rebalances: group.rebalances.map((each) => ({
      timestampMs: each.timestampMs,
      generation: each.generationId,
      cause: CAUSES[each.cause] ?? 'unknown',
      memberIds: each.memberIds,
      detail: each.detail,
    })),
  };
}
