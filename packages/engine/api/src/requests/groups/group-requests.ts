// Shared by the consumer group handlers: calls the coordinator and validates group ids and partitions.

import type { GroupResponseOf } from '@tidemark/coordinators';
import {
  type ErrorName,
  type Failure,
  failure,
  type PartitionIndex,
  type TopicId,
  type TopicPartition,
} from '@tidemark/core';
import type {
  GroupId,
  GroupReply,
  InstanceId,
  MemberId,
  OffsetPartition,
  GroupResult,
} from '@tidemark/group';
import {
  failureDetail,
  type GroupPartitionOutput,
  type GroupPartitionResult,
  type ResponseError,
} from '@tidemark/messages';
import type { BrokerContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';

/**
 * Sends a request to the coordinator. If the client disconnects, this node stops waiting, but the coordinator
 * still completes the request.
 */
export function callGroupCoordinator<T extends GroupReply['type']>(
  { groups }: BrokerContext,
  call: ApiCall,
  request: Parameters<typeof groups.send<T>>[0],
): Promise<GroupResponseOf<T>> {
  const pending = groups.send<T>(request);
  call.onEnd(() => pending.cancel());
  return pending.response;
}

/**
 * Returns `error` if the request would create a consumer group with the name of a queue, because that group
 * would lock out the queue's workers. A group that already exists is not affected.
 */
export function checkNotQueue(
  { groups, metadata }: BrokerContext,
  groupId: string,
  error: ErrorName,
): Failure | undefined {
  if (metadata.image.queue(groupId) === undefined) return undefined;
  const described = groups.describe(groupIdOf(groupId));
  if (described.ok || described.error !== 'GROUP_ID_NOT_FOUND') return undefined;
  return failure(error, `Group ${groupId} belongs to a queue. Use a share consumer, or another group ID.`);
}

export const groupIdOf = (text: string): GroupId => text as GroupId;
export const memberIdOf = (text: string): MemberId => text as MemberId;
export const instanceIdOf = (text: string): InstanceId | undefined =>
  text === '' ? undefined : (text as InstanceId);

/** Does not validate the id: an invalid one matches no topic. */
export const topicIdOf = (text: string): TopicId | undefined => (text === '' ? undefined : (text as TopicId));

export function toOffsetPartition({ topic, topicId, partition }: GroupPartitionOutput): OffsetPartition {
  return { topic, topicId: topicIdOf(topicId), partition: partition as PartitionIndex };
}

export function outcomeError(outcome: GroupResult): ResponseError | null {
  return outcome.ok ? null : failureDetail(outcome);
}

export function partitionResult(
  { topic, partition }: Pick<TopicPartition, 'topic'> & { readonly partition: number },
  outcome: GroupResult,
): GroupPartitionResult {
  return { topic, partition, error: outcomeError(outcome) };
}

/**
 * Returns the reason to reject a request with these group ids as a whole, or undefined. Their number is not
 * limited, because Kafka's clients put all groups into one request. Without duplicates, a response cannot
 * exceed what the coordinator holds in memory.
 */
export function checkGroupIds(groupIds: readonly string[]): Failure | undefined {
  return new Set(groupIds).size === groupIds.length
    ? undefined
    : failure('INVALID_REQUEST', 'the request contains a group more than once');
}

export function checkDistinctPartitions(
  partitions: readonly { topic: string; topicId: string; partition: number }[],
): Failure | undefined {
  const names = new Set(
    partitions.map(({ topic, topicId, partition }) => `${topic || topicId}/${partition}`),
  );
  return names.size === partitions.length
    ? undefined
    : failure('INVALID_REQUEST', 'the request contains a partition more than once');
}
