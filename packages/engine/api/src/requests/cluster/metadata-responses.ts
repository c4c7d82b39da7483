// Converts the metadata image into responses for clients.

import { listenerKind } from '@tidemark/config';
import type { BrokerImage, Endpoint, MetadataImage, TopicImage } from '@tidemark/controller';
import { type BrokerId, type Failure, isFailure, isInternalTopic } from '@tidemark/core';
import {
  failureDetail,
  type Broker,
  type GetMetadataResponse,
  type TopicMetadata,
  type TopicRefOutput,
} from '@tidemark/messages';
import { findTopicIn } from '@tidemark/replica';
import type { TopicPermission } from '../../access/topic-permission.ts';
import type { NodeContext } from '../../node-context.ts';
import { checkTopicId, checkTopicName } from '../partition-validation.ts';

export interface MetadataQuery {
  readonly topics: readonly TopicRefOutput[];
  readonly allTopics: boolean;
}

/**
 * Placeholder address for a single node that has no PEER listener. Only clients inside the node's own process
 * receive it.
 */
export const IN_PROCESS_ENDPOINT: Endpoint = { name: 'PEER', host: 'this-node.invalid', port: 1 };

/**
 * The broker's address on the listener that the client used. If it has none of that name, its first listener
 * with the same protocol.
 */
export function clientEndpoint(broker: BrokerImage, listenerName: string): Endpoint | undefined {
  return (
    broker.endpoints.find(({ name }) => name === listenerName) ??
    broker.endpoints.find(({ name }) => listenerKind(name) === listenerKind(listenerName)) ??
    (listenerName === 'PEER' ? IN_PROCESS_ENDPOINT : undefined)
  );
}

function brokerResponse(broker: BrokerImage, listenerName: string): Broker {
  const endpoint = clientEndpoint(broker, listenerName);
  return {
    id: broker.id,
    host: endpoint?.host ?? '',
    port: endpoint?.port ?? 0,
    rack: broker.rack,
    fenced: broker.fenced,
  };
}

export function describeBrokers(context: { readonly listenerName: string }, image: MetadataImage): Broker[] {
  return image.brokers().map((broker) => brokerResponse(broker, context.listenerName));
}

function topicResponse(image: MetadataImage, topic: TopicImage): TopicMetadata {
  const offline = (id: BrokerId): boolean => image.broker(id)?.fenced ?? true;
  return {
    name: topic.name,
    topicId: topic.id,
    internal: isInternalTopic(topic.name),
    partitions: topic.partitions.map((partition) => ({
      partition: partition.partition,
      leaderId: partition.leader,
      leaderEpoch: partition.leaderEpoch,
      partitionEpoch: partition.partitionEpoch,
      replicas: [...partition.replicas],
      inSyncReplicas: [...partition.isr],
      offlineReplicas: partition.replicas.filter(offline),
      eligibleLeaderReplicas: [...partition.elr],
      lastKnownLeaderReplicas: [...partition.lastKnownElr],
      addingReplicas: [...partition.addingReplicas],
      removingReplicas: [...partition.removingReplicas],
      recovering: partition.leaderRecoveryState === 'recovering',
    })),
  };
}

function findTopic(context: NodeContext, reference: TopicRefOutput): TopicImage | Failure {
  const name = reference.name === '' ? undefined : checkTopicName(reference.name);
  if (isFailure(name)) return name;
  const id = reference.topicId === '' ? undefined : checkTopicId(reference.topicId);
  if (isFailure(id)) return id;
  return findTopicIn(context.metadata.image, name, id);
}

/**
 * Removes duplicates, as Kafka does: a topic takes a few bytes in a request, but its response grows with the
 * number of partitions.
 */
function distinct(topics: readonly TopicRefOutput[]): readonly TopicRefOutput[] {
  return [...new Map(topics.map((topic) => [`${topic.name}/${topic.topicId}`, topic])).values()];
}

export function describeTopic(
  context: NodeContext,
  reference: TopicRefOutput,
  permission: TopicPermission,
): TopicMetadata {
  const { name, topicId } = reference;
  const topic = permission({ topic: name, topicId }) ?? findTopic(context, reference);
  return isFailure(topic)
    ? { name, topicId, error: failureDetail(topic) }
    : topicResponse(context.metadata.image, topic);
}

/** Omits topics that the client may not describe. If such a topic is requested by name, it gets an error. */
export function metadataResponse(
  context: NodeContext,
  query: MetadataQuery,
  permission: TopicPermission,
): GetMetadataResponse {
  const { image } = context.metadata;
  const topics = query.allTopics
    ? [...image.topics()]
        .filter(({ name }) => permission({ topic: name, topicId: '' }) === undefined)
        .sort((a, b) => (a.name < b.name ? -1 : 1))
        .map((topic) => topicResponse(image, topic))
    : distinct(query.topics).map((reference) => describeTopic(context, reference, permission));
  return {
    clusterId: context.clusterId,
    nodeId: context.self,
    controllerId: context.metadata.leader?.nodeId ?? -1,
    brokers: describeBrokers(context, image),
    topics,
    metadataOffset: image.offset,
  };
}
