// Shared by the consumer group handlers: calls the coordinator and validates group ids and partitions.

import type { ResponseOf } from '@tidemark/coordinators';
import {
  type Failure,
  failure,
  type PartitionIndex,
  type TopicId,
  type TopicPartition,
} from '@tidemark/core';
import type { GroupId, GroupReply, InstanceId, MemberId, OffsetPlace, Outcome } from '@tidemark/group';
import {
  failureDetail,
  type GroupPartitionOutput,
  type GroupPartitionResult,
  type WireError,
} from '@tidemark/messages';
import type { BrokerContext } from '../../node.ts';
import type { Call } from '../../request.ts';

/**
 * Sends a request to the coordinator. If the client disconnects, this node stops waiting, but the coordinator still completes the request.
 */
export function asked<T extends GroupReply['type']>(
  { groups }: BrokerContext,
  call: Call,
  request: Parameters<typeof groups.ask<T>>[0],
): Promise<ResponseOf<T>> {
  const asking = groups.ask<T>(request);
  call.onEnd(() => asking.cancel());
  return asking.answer;
}

export const groupIdOf = (text: string): GroupId => text as GroupId;
export const memberIdOf = (text: string): MemberId => text as MemberId;
export const instanceIdOf = (text: string): InstanceId | undefined =>
  text === '' ? undefined : (text as InstanceId);

/** Does not validate the id: an invalid one matches no topic. */
export const topicIdOf = (text: string): TopicId | undefined => (text === '' ? undefined : (text as TopicId));

export function offsetPlace({ topic, topicId, partition }: GroupPartitionOutput): OffsetPlace {
  return { topic, topicId: topicIdOf(topicId), partition: partition as PartitionIndex };
}

export function errorOf(outcome: Outcome): WireError | null {
  return outcome.ok ? null : failureDetail(outcome);
}

export function partitionResult(
  { topic, partition }: Pick<TopicPartition, 'topic'> & { readonly partition: number },
  outcome: Outcome,
): GroupPartitionResult {
  return { topic, partition, error: errorOf(outcome) };
}

/**
 * Returns the reason to reject a request with these group ids as a whole, or undefined. Their number is not limited, because Kafka's
 * clients put all groups into one request. Without duplicates, a response cannot exceed what the coordinator holds in memory.
 */
export function checkGroups(groupIds: readonly string[]): Failure | undefined {
  return new Set(groupIds).size === groupIds.length
    ? undefined
    : failure('INVALID_REQUEST', 'the request contains a group more than once');
}

export function checkDistinct(
  partitions: readonly { topic: string; topicId: string; partition: number }[],
): Failure | undefined {
  const names = new Set(
    partitions.map(({ topic, topicId, partition }) => `${topic || topicId}/${partition}`),
  );
  return names.size === partitions.length
    ? undefined
    : failure('INVALID_REQUEST', 'the request contains a partition more than once');
}
