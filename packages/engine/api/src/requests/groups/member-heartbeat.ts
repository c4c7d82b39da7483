// Heartbeats of consumer groups (KIP-848) and share groups (KIP-932).

import { memberOverrides } from '@tidemark/coordinators';
import { failure, type Failure, type PartitionIndex } from '@tidemark/core';
import { parsePartitionKey, type ConsumerHeartbeatRequest, type PartitionSet } from '@tidemark/group';
import { failureDetail, type ConsumerGroupHeartbeatResponse } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import { ITEM_BYTES } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';
import { callGroupCoordinator, groupIdOf, topicIdOf } from './group-requests.ts';

type Heartbeat = Omit<
  ConsumerHeartbeatRequest,
  'type' | 'requestId' | 'clientHost' | 'principal' | 'mayDescribe'
>;

/**
 * Passes a heartbeat to the coordinator. Members may subscribe only to topics that they may describe. The
 * coordinator can hold the response as a long poll, which ends early if the client sends another request.
 */
export async function memberHeartbeat(
  context: BrokerContext,
  call: ApiCall,
  heartbeat: Heartbeat,
): Promise<ConsumerGroupHeartbeatResponse> {
  const { groupId, memberId, topics } = heartbeat;
  // The coordinator stores this callback. It is created in a separate function so that its closure does not
  // keep `call` in memory.
  const mayDescribe = describePermission(context, call.caller);
  // Only joining members are checked here. The coordinator checks existing members, because they may repeat
  // topics to which they are already subscribed.
  const denied = heartbeat.memberEpoch > 0 ? undefined : topics?.find((topic) => !mayDescribe(topic));
  if (denied !== undefined) return { error: failureDetail(deniedTopic(denied)), memberEpoch: 0 };
  const result = callGroupCoordinator<'consumerHeartbeat'>(context, call, {
    ...heartbeat,
    type: 'consumerHeartbeat',
    clientHost: call.caller.host,
    principal: call.caller.principal,
    mayDescribe,
  });
  call.onNextRequest?.(() => void context.groups.send<'endWait'>({ type: 'endWait', groupId, memberId }));
  const response = await result;
  if (!response.ok) return { error: failureDetail(response), memberEpoch: 0 };
  const { memberEpoch, heartbeatIntervalMs, assignment } = response;
  // The price of the request cannot include a new assignment, whose size is known only now.
  const bytes = ITEM_BYTES * (assignment?.size ?? 0);
  if (bytes > 0 && !call.memory.demand(bytes, 0) && !call.isClosed) throw call.memory.shortageError(bytes);
  return {
    memberEpoch,
    heartbeatIntervalMs,
    assignment: assignment === undefined ? null : { partitions: placesOf(context, assignment) },
  };
}

const describePermission =
  ({ authorizer }: BrokerContext, caller: Caller) =>
  (topic: string): boolean =>
    authorizer.allows(caller, 'describe', 'topic', topic);

const deniedTopic = (topic: string): Failure =>
  failure('TOPIC_AUTHORIZATION_FAILED', `The client may not describe topic ${topic}.`);

/**
 * Converts an assignment for the response. A topic's name is empty if this broker does not know the topic,
 * for example because it was just deleted.
 */
function placesOf({ metadata }: BrokerContext, keys: PartitionSet) {
  return [...keys]
    .map(parsePartitionKey)
    .sort((one, other) => one.partition - other.partition)
    .map(({ topicId, partition }: { topicId: string; partition: PartitionIndex }) => ({
      topicId,
      partition,
      topic: metadata.image.topicById(topicIdOf(topicId)!)?.name ?? '',
    }));
}

/**
 * The heartbeat interval that an operator has set for the group or the broker, in ms. Undefined if both have
 * the default.
 */
export function configuredHeartbeatMs(
  { config, metadata }: Pick<BrokerContext, 'config' | 'metadata'>,
  groupId: string,
  type: 'consumer' | 'share',
): number | undefined {
  const ofGroup = memberOverrides(() => metadata.image)(
    groupIdOf(groupId),
    type === 'share',
  )?.heartbeatIntervalMs;
  if (ofGroup !== undefined) return ofGroup;
  const name = `group.${type}.heartbeat.interval.ms` as const;
  return config.isSet(name) ? config.get(name) : undefined;
}
