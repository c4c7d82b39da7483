// GroupService.DescribeGroups: returns members, assignments and the reasons for recent rebalances.

import type {
  DescribedConsumer as Consumer,
  GroupDescription as Described,
  OffsetPartition,
  RebalanceCause as Cause,
  RebalanceHistoryEntry,
} from '@tidemark/group';
import {
  failureDetail,
  type DescribedConsumer,
  type DescribedMember,
  type DescribeGroupsRequestOutput,
  type DescribeGroupsResponse,
  type GroupDescription,
  type RebalanceCause,
  type RememberedRebalance as WireRebalance,
} from '@tidemark/messages';
import { onGroups } from '../../access/access-rule.ts';
import { charged, perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkGroupIds, groupIdOf } from './group-requests.ts';

export const describeGroups = defineRequest({
  name: 'DescribeGroups',
  cost: perEntry,
  allow: onGroups('groups', 'describe'),
  async handle(
    context: BrokerContext,
    { groupIds }: DescribeGroupsRequestOutput,
    call: ApiCall,
  ): Promise<DescribeGroupsResponse> {
    const { groups, replicas, clock } = context;
    const error = checkGroupIds(groupIds);
    const work = longWork(context, call.caller);
    const results: GroupDescription[] = [];
    for (const groupId of groupIds) {
      const described = error ?? groups.describe(groupIdOf(groupId));
      if (described.ok) {
        const filtered = replicas.groupSelectors.isFiltered(groupId);
        const description = charged(call.memory, descriptionResponse(described.group, clock.monotonicMs()));
        results.push(Object.assign(description, { filtered }));
      } else results.push({ groupId, error: failureDetail(described) });
      // One group can have thousands of members and partitions.
      const wait = results.length === groupIds.length ? undefined : work.pause();
      if (wait !== undefined) await wait;
    }
    return { groups: results };
  },
});

function descriptionResponse(group: Described, nowMs: number): GroupDescription {
  const { groupId, type, state, stateTimestampMs, protocolType, protocol, generation, leader } = group;
  return {
    groupId,
    type,
    state,
    stateTimestampMs,
    protocolType,
    assignmentEpoch: group.targetEpoch ?? 0,
    protocolName: protocol ?? '',
    generationId: generation,
    leader: leader ?? '',
    members: group.members.map(
      ({ instanceId, isAwaited, consumer, sessionDeadlineMs, ...member }): DescribedMember => ({
        ...member,
        sessionRemainingMs:
          sessionDeadlineMs === undefined ? 0 : Math.max(1, Math.ceil(sessionDeadlineMs - nowMs)),
        groupInstanceId: instanceId ?? '',
        awaited: isAwaited,
        consumer: consumer === undefined ? null : consumerResponse(consumer),
      }),
    ),
    rebalances: group.rebalances.map(rebalanceResponse),
  };
}

const consumerResponse = (consumer: Consumer): DescribedConsumer => ({
  memberEpoch: consumer.epoch,
  rackId: consumer.rack ?? '',
  subscribedTopics: [...consumer.topics],
  subscribedPattern: consumer.pattern ?? '',
  assigned: consumer.assigned.map(partitionResponse),
  target: consumer.target.map(partitionResponse),
  classic: consumer.isClassic,
});

const partitionResponse = ({ topic, topicId, partition }: OffsetPartition) => ({
  topic,
  topicId: topicId ?? '',
  partition,
});

const causes: Readonly<Record<Cause['type'], RebalanceCause>> = {
  memberJoined: 'REBALANCE_CAUSE_MEMBER_JOINED',
  memberRejoined: 'REBALANCE_CAUSE_MEMBER_REJOINED',
  leaderRejoined: 'REBALANCE_CAUSE_LEADER_REJOINED',
  memberLeft: 'REBALANCE_CAUSE_MEMBER_LEFT',
  sessionExpired: 'REBALANCE_CAUSE_SESSION_EXPIRED',
  staticMemberReplaced: 'REBALANCE_CAUSE_STATIC_MEMBER_REPLACED',
  syncTimedOut: 'REBALANCE_CAUSE_SYNC_TIMED_OUT',
  assignmentNotStored: 'REBALANCE_CAUSE_ASSIGNMENT_NOT_STORED',
  groupDowngraded: 'REBALANCE_CAUSE_GROUP_DOWNGRADED',
  partitionsDeclined: 'REBALANCE_CAUSE_PARTITIONS_DECLINED',
  subscriptionChanged: 'REBALANCE_CAUSE_SUBSCRIPTION_CHANGED',
  revocationTimedOut: 'REBALANCE_CAUSE_REVOCATION_TIMED_OUT',
  topicsChanged: 'REBALANCE_CAUSE_TOPICS_CHANGED',
  offsetsMoved: 'REBALANCE_CAUSE_OFFSETS_MOVED',
  partitionsInitialized: 'REBALANCE_CAUSE_PARTITIONS_INITIALIZED',
};

function rebalanceResponse({ timestampMs, generation, cause }: RebalanceHistoryEntry): WireRebalance {
  return {
    timestampMs,
    generationId: generation,
    cause: causes[cause.type],
    memberIds: membersOf(cause),
    detail: detailOf(cause),
  };
}

function membersOf(cause: Cause): string[] {
  if (cause.type === 'syncTimedOut') return [...cause.members];
  return 'memberId' in cause ? [cause.memberId] : [];
}

function detailOf(cause: Cause): string {
  if (cause.type === 'assignmentNotStored') return cause.detail;
  return 'clientReason' in cause ? (cause.clientReason ?? '') : '';
}
