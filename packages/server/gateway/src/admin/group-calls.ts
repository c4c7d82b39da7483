// Implements the AdminService calls for consumer groups. Queues and Kafka Connect also use groups, but these
// calls report their groups as not found, so that a reset or deletion cannot repeat or drop jobs.

import { defineAdminCall, pageByName, requireName, type ApiCall, type NodeContext } from '@tidemark/api';
import type { Admin, GroupInfo, GroupSeekTarget } from '@tidemark/client/admin';
import { OFFSETS_TOPIC, partitionName, TidemarkError, type Clock } from '@tidemark/core';
import type {
  ConsumerGroupState,
  DeleteConsumerGroupRequestOutput,
  DeleteConsumerGroupResponse,
  DescribeConsumerGroupRequestOutput,
  DescribeConsumerGroupResponse,
  ListConsumerGroupsRequestOutput,
  ListConsumerGroupsResponse,
  PartitionProgress,
  ResetConsumerGroupRequestOutput,
  ResetConsumerGroupResponse,
} from '@tidemark/messages';
import type { GatewayContext } from '../context.ts';
import { chargeTopic, openAdmin } from './caller-admin.ts';
import { describePartitions, lookupTimeoutMs } from './describe-topic.ts';

export const listConsumerGroups = defineAdminCall(
  'ListConsumerGroups',
  async (
    context: GatewayContext & Pick<NodeContext, 'metadata'>,
    request: ListConsumerGroupsRequestOutput,
    call,
    timeoutMs,
  ): Promise<ListConsumerGroupsResponse> => {
    const { groups, incomplete } = await openAdmin(context, call, lookupTimeoutMs(timeoutMs)).groups.list();
    // A broker that did not respond only matters if it still coordinates groups, which means that it leads a
    // partition of the offsets topic. Fail in that case, or if a partition is leaderless, rather than return
    // a partial list.
    for (const { leader } of context.metadata.image.topicByName(OFFSETS_TOPIC)?.partitions ?? []) {
      if (leader >= 0 && incomplete.every(({ brokerId }) => brokerId !== leader)) continue;
      const text = 'the coordinator of some groups is not available; try again';
      throw (
        incomplete.find(({ brokerId }) => brokerId === leader)?.error ??
        new TidemarkError('COORDINATOR_NOT_AVAILABLE', text)
      );
    }
    const { items, nextPageToken } = pageByName(
      request,
      groups.filter(isConsumerGroup),
      ({ groupId }) => groupId,
    );
    return {
      groups: items.map(({ groupId, state }) => ({ group: groupId, state: toWireState(state) })),
      nextPageToken,
    };
  },
);

export const describeConsumerGroup = defineAdminCall(
  'DescribeConsumerGroup',
  async (
    context: GatewayContext,
    request: DescribeConsumerGroupRequestOutput,
    call,
    timeoutMs,
  ): Promise<DescribeConsumerGroupResponse> => {
    const admin = openAdmin(context, call, lookupTimeoutMs(timeoutMs));
    const group = await findConsumerGroup(admin, request.group);
    const members = group.members.map(({ memberId, groupInstanceId, clientId, clientHost }) => ({
      memberId,
      instanceId: groupInstanceId,
      clientId,
      host: clientHost,
    }));
    return {
      state: toWireState(group.state),
      members,
      partitions: await describeProgress(admin, call, group, context.clock, lookupTimeoutMs(timeoutMs)),
    };
  },
);

export const resetConsumerGroup = defineAdminCall(
  'ResetConsumerGroup',
  async (
    context: GatewayContext,
    request: ResetConsumerGroupRequestOutput,
    call,
    timeoutMs,
  ): Promise<ResetConsumerGroupResponse> => {
    requireName('topic', request.topic);
    const admin = openAdmin(context, call, timeoutMs);
    const [{ groupId }, targets] = [
      await findConsumerGroup(admin, request.group),
      await seekTargets(admin, call, request),
    ];
    for (const { error } of await admin.groups.seek(groupId, targets)) if (error !== undefined) throw error;
    return {};
  },
);

export const deleteConsumerGroup = defineAdminCall(
  'DeleteConsumerGroup',
  async (
    context: GatewayContext,
    { group }: DeleteConsumerGroupRequestOutput,
    call,
    timeoutMs,
  ): Promise<DeleteConsumerGroupResponse> => {
    const admin = openAdmin(context, call, timeoutMs);
    await findConsumerGroup(admin, group);
    await admin.groups.delete(group);
    return {};
  },
);

/**
 * Returns true for a consumer group. A group that only stores committed offsets has an empty protocol type,
 * and counts as a consumer group too.
 */
const isConsumerGroup = ({ type, protocolType }: Pick<GroupInfo, 'type' | 'protocolType'>): boolean =>
  type !== 'share' && ['consumer', ''].includes(protocolType);

function toWireState(state: GroupInfo['state']): ConsumerGroupState {
  if (state === 'Empty' || state === 'Dead') return 'CONSUMER_GROUP_STATE_EMPTY';
  return state === 'Stable' ? 'CONSUMER_GROUP_STATE_STABLE' : 'CONSUMER_GROUP_STATE_REBALANCING';
}

async function findConsumerGroup(admin: Admin, name: string): Promise<GroupInfo> {
  requireName('group', name);
  const group = await admin.groups.describe(name);
  if (isConsumerGroup(group)) return group;
  const text = `${name} is a ${group.protocolType} group, not a consumer group; manage it with "tidemark queue" or "tidemark group"`;
  throw new TidemarkError('GROUP_ID_NOT_FOUND', text);
}

async function describeProgress(
  admin: Admin,
  call: ApiCall,
  { groupId, members }: GroupInfo,
  clock: Clock,
  timeoutMs: number,
): Promise<PartitionProgress[]> {
  const known = new Map<string, PartitionProgress>();
  const add = (topic: string, partition: number, fields: PartitionProgress): void => {
    const key = partitionName(topic, partition);
    known.set(key, { topic, partition, ...known.get(key), ...fields });
  };
  for (const { memberId, partitions } of members)
    for (const { topic, partition } of partitions) add(topic, partition, { memberId });
  for (const { topic, partition, offset } of await admin.groups.listOffsets(groupId))
    add(topic, partition, { committedOffset: offset });

  // A topic that was deleted, or that the caller may not describe, yields no partitions here and so is left
  // out of the result.
  const topics = await admin.topics.describeMany(
    [...new Set([...known.values()].map(({ topic }) => topic!))].sort(),
  );
  for (const topic of topics) chargeTopic(call, topic);
  const startedMs = clock.monotonicMs();
  const described = await Promise.all(
    topics.map((topic) => describePartitions(admin, topic, clock, timeoutMs)),
  );
  const inOffsets = topics.flatMap(({ name }, at) =>
    described[at]!.flatMap(({ partition, startOffset = 0, endOffset, error = null }): PartitionProgress[] => {
      const progress = known.get(partitionName(name, partition!));
      if (progress === undefined) return [];
      if (endOffset === undefined) return [{ error, ...progress }];
      const lag = Math.max(0, endOffset - Math.max(startOffset, progress.committedOffset ?? 0));
      return [{ endOffset, lag, ...progress }];
    }),
  );
  return withCountedLags(admin, inOffsets, timeoutMs - (clock.monotonicMs() - startedMs));
}

/** Lets the leaders count the records in each lag. If that fails, the lags stay differences of offsets. */
async function withCountedLags(
  admin: Admin,
  partitions: PartitionProgress[],
  timeoutMs: number,
): Promise<PartitionProgress[]> {
  const behind = partitions.filter(({ lag = 0 }) => lag > 0);
  if (behind.length === 0 || timeoutMs < 1) return partitions;
  const positions = behind.map(({ topic, partition, endOffset, lag }) => ({
    topic: topic!,
    partition: partition!,
    fromOffset: endOffset! - lag!,
  }));
  try {
    const counts = await admin.topics.countRecords(positions, { timeoutMs: Math.floor(timeoutMs) });
    for (const [at, each] of behind.entries()) each.lag = Math.min(each.lag!, counts[at]!.count);
  } catch (thrown) {
    if (!(thrown instanceof TidemarkError)) throw thrown;
  }
  return partitions;
}

const EDGES = {
  TOPIC_EDGE_UNSPECIFIED: undefined,
  TOPIC_EDGE_EARLIEST: 'start',
  TOPIC_EDGE_LATEST: 'end',
} as const;

async function seekTargets(
  admin: Admin,
  call: ApiCall,
  { topic, edge, timestampMs, offsets }: ResetConsumerGroupRequestOutput,
): Promise<GroupSeekTarget[]> {
  const description = await admin.topics.describe(topic);
  chargeTopic(call, description);
  const { partitions } = description;
  const to = timestampMs === undefined ? edge && EDGES[edge] : { timestampMs };
  const targets =
    to === undefined
      ? Object.entries(offsets?.byPartition ?? {}).map(([partition, offset]) => ({
          topic,
          partition: Number(partition),
          to: offset,
        }))
      : partitions.map(({ partition }) => ({ topic, partition, to }));
  if (targets.length === 0 || [edge, timestampMs, offsets].filter((field) => field != null).length > 1)
    throw new TidemarkError('INVALID_REQUEST', 'set exactly one of edge, timestamp_ms and offsets');
  const unknown = targets.find(({ partition }) => partitions[partition] === undefined);
  if (unknown === undefined) return targets;
  const text = `${topic} has no partition ${unknown.partition}; use 0 to ${partitions.length - 1}`;
  throw new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', text);
}
