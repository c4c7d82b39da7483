// GroupService.ConsumerGroupHeartbeat: the only request of members with the consumer protocol (KIP-848).

import { partitionKey, type PartitionKey, type PartitionSet } from '@tidemark/group';
import {
  failureDetail,
  type ConsumerGroupHeartbeatRequestOutput,
  type ConsumerGroupHeartbeatResponse,
  type GroupPartitionsOutput,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { visibleTopicId } from '../../access/permission-queries.ts';
import { perItem } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkFilterSupport } from './filter-support.ts';
import { checkNotQueue, groupIdOf, instanceIdOf, memberIdOf, topicIdOf } from './group-requests.ts';
import { memberHeartbeat } from './member-heartbeat.ts';

export const consumerGroupHeartbeat = defineRequest({
  name: 'ConsumerGroupHeartbeat',
  cost: perItem,
  allow: onGroup('read'),
  isKeepAlive: ({ memberEpoch }: ConsumerGroupHeartbeatRequestOutput) => memberEpoch > 0,
  handle(
    context: BrokerContext,
    request: ConsumerGroupHeartbeatRequestOutput,
    call: ApiCall,
  ): Promise<ConsumerGroupHeartbeatResponse> {
    call.caller.connection?.addGroup(request.groupId);
    const { memberEpoch, clientId, rackId, rebalanceTimeoutMs, maxWaitMs, ownedPartitions } = request;
    // A negative epoch means that the member is leaving, which is always allowed.
    const rejected =
      memberEpoch < 0
        ? undefined
        : (checkNotQueue(context, request.groupId, 'INVALID_REQUEST') ??
          checkFilterSupport(context, request, 'INVALID_REQUEST'));
    if (rejected !== undefined) return Promise.resolve({ error: failureDetail(rejected), memberEpoch: 0 });
    return memberHeartbeat(context, call, {
      groupId: groupIdOf(request.groupId),
      memberId: memberIdOf(request.memberId),
      memberEpoch,
      clientId,
      maxWaitMs,
      rack: rackId,
      rebalanceTimeoutMs,
      topics: request.subscribedTopics?.names,
      pattern: request.subscribedPattern,
      instanceId: instanceIdOf(request.groupInstanceId),
      assignor: request.serverAssignor === '' ? undefined : request.serverAssignor,
      takesOver: request.takesOver,
      resumes: request.resumes,
      sessionTimeoutMs: request.sessionTimeoutMs,
      owned: ownedPartitions === null ? undefined : keysOf(context, call, ownedPartitions),
      declined: request.declinedPartitions
        ? declinedKeysOf(context, call, request.declinedPartitions)
        : undefined,
    });
  },
});

/** Partitions of topics that do not exist any more are left out. The member will lose them anyway. */
function keysOf(
  context: BrokerContext,
  { caller }: ApiCall,
  { partitions }: GroupPartitionsOutput,
): PartitionSet {
  const keys = new Set<PartitionKey>();
  for (const { topic, topicId, partition } of partitions) {
    const id = topicIdOf(topicId || visibleTopicId(context, caller, topic));
    if (id !== undefined) keys.add(partitionKey(id, partition));
  }
  return keys;
}

/**
 * A decline starts a new epoch only if its partition exists. So topics that the caller may not describe are
 * left out, also if they are given by ID.
 */
function declinedKeysOf(
  context: BrokerContext,
  call: ApiCall,
  declined: GroupPartitionsOutput,
): PartitionSet {
  const isVisible = ({ topicId }: { readonly topicId: string }): boolean => {
    const id = topicIdOf(topicId);
    const name = id && context.metadata.image.topicById(id)?.name;
    return topicId === '' || (name !== undefined && visibleTopicId(context, call.caller, name) !== '');
  };
  return keysOf(context, call, { ...declined, partitions: declined.partitions.filter(isVisible) });
}
