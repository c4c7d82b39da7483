// AdminService.DescribeReplicas: returns this broker's replicas with their offsets, sizes and leader or
// follower state, or its retired logs.

import {
  errorDetail,
  failureDetail,
  type DescribeReplicasRequestOutput,
  type DescribeReplicasResponse,
  type FollowingState,
  type ReplicaDescription,
  type ReplicaTiers,
  type RetentionGroup,
} from '@tidemark/messages';
import type { FollowingDescription, ReplicaDescription as HostedReplica } from '@tidemark/replica';
import { perClusterPartition } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

const FOLLOWING_STATES = {
  idle: 'FOLLOWING_STATE_IDLE',
  fetching: 'FOLLOWING_STATE_FETCHING',
  truncating: 'FOLLOWING_STATE_TRUNCATING',
  waiting: 'FOLLOWING_STATE_WAITING',
} as const satisfies Record<FollowingDescription['state'], FollowingState>;

export const describeReplicas = defineRequest({
  name: 'DescribeReplicas',
  cost: perClusterPartition(4096),
  allow: { kind: 'filter', response: 'replicas', type: 'topic', name: 'topic' },
  handle(context: NodeContext, request: DescribeReplicasRequestOutput): DescribeReplicasResponse {
    const wanted = request.topics.length === 0 ? undefined : new Set(request.topics);
    if (request.retired) return { replicas: retiredLogsOf(context, wanted) };
    const replicas = (context.replicas?.describeReplicas(wanted) ?? []).map((each): ReplicaDescription => ({
      topic: each.topic,
      topicId: each.topicId,
      partition: each.partition,
      brokerId: context.self,
      isLeader: each.isLeader,
      inSync: each.inSync,
      logStartOffset: each.logStartOffset,
      highWatermark: each.highWatermark,
      logEndOffset: each.logEndOffset,
      sizeBytes: each.sizeBytes,
      segmentCount: each.segmentCount,
      flushedOffset: each.flushedOffset,
      leaderEpoch: each.leaderEpoch,
      leaderEpochs: epochStartsOf(each),
      damage: each.damage ?? '',
      retentionGroups: retentionOf(context, each),
      tiers: tiersOf(context, each),
      ...roleStateOf(each),
    }));
    for (const unopened of context.replicas?.unopenedReplicas(wanted) ?? []) {
      const { topic, topicId, partition, failure } = unopened;
      replicas.push({ topic, topicId, partition, brokerId: context.self, error: failureDetail(failure) });
    }
    const { image } = context.metadata;
    for (const topic of wanted ?? []) {
      if (image.topicByName(topic) !== undefined) continue;
      const error = errorDetail('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic} does not exist`);
      replicas.push({ topic, partition: -1, brokerId: context.self, error });
    }
    return { replicas };
  },
});

const epochStartsOf = ({ leaderEpochs }: Pick<HostedReplica, 'leaderEpochs'>) =>
  leaderEpochs.map(({ epoch, startOffset }) => ({ leaderEpoch: epoch, startOffset }));

function retiredLogsOf({ self, replicas }: NodeContext, topics?: ReadonlySet<string>): ReplicaDescription[] {
  return (replicas?.retiredLogs ?? [])
    .filter(({ topic }) => topics?.has(topic) !== false)
    .map((log) => ({ brokerId: self, retired: true, ...log, leaderEpochs: epochStartsOf(log) }));
}

function retentionOf(context: NodeContext, { topic, partition: index }: HostedReplica): RetentionGroup[] {
  const partition = context.replicas?.partition(topic, index);
  if (partition === undefined || !isBrokerContext(context)) return [];
  const holds = context.sharePartitions.retention.currentHolds(partition);
  return partition.settings.retentionGroups.map((groupId) => {
    const hold = holds.find((each) => each.groupId === groupId);
    return {
      groupId,
      heldBytes: hold?.bytes ?? 0,
      offset: hold?.offset ?? -1,
      reason: hold?.error?.message ?? '',
    };
  });
}

/**
 * Returns the replica's tiered-storage status. Errors of the object store are omitted, because they can
 * reveal the store's address to a client that may only describe the topic.
 */
function tiersOf(context: NodeContext, { topic, partition: index }: HostedReplica): ReplicaTiers | null {
  const partition = context.replicas?.partition(topic, index);
  if (partition?.settings.tiering === undefined || !isBrokerContext(context)) return null;
  const { log } = partition;
  const status = context.remoteLogs.uploadStatus(partition);
  return {
    localStartOffset: log.localLogStartOffset,
    remoteEndOffset: log.remoteEndOffset,
    remoteBytes: log.remote?.state.sizeBytes ?? 0,
    uploadLagBytes: Math.round(status?.lagBytes ?? 0),
    uploadLagMs: Math.round(status?.lagMs ?? 0),
    uploadOverdue: status?.isOverdue === true,
  };
}

function roleStateOf({ roleState }: HostedReplica): Pick<ReplicaDescription, 'leader' | 'follower'> {
  switch (roleState.role) {
    case 'changing':
      return {};
    case 'follower':
      return {
        follower: {
          leaderId: roleState.leader,
          state: FOLLOWING_STATES[roleState.state],
          rejection: roleState.rejection === undefined ? null : failureDetail(roleState.rejection),
        },
      };
    case 'leader':
      return {
        leader: {
          epochStartOffset: roleState.epochStartOffset,
          isolated: roleState.isIsolated,
          followers: roleState.followers.map((follower) => ({
            brokerId: follower.broker,
            logEndOffset: follower.logEndOffset,
            acknowledgedOffset: follower.acknowledgedOffset,
            inSync: follower.isInSync,
            lagMs: Number.isFinite(follower.lagMs) ? Math.round(follower.lagMs) : -1,
          })),
          acksAllRejection: roleState.rejection === undefined ? null : failureDetail(roleState.rejection),
        },
      };
  }
}
