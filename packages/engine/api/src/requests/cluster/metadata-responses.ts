// Converts the metadata image into responses for clients.

import { listenerKind } from '@tidemark/config';
import type { BrokerImage, Endpoint, MetadataImage, TopicImage } from '@tidemark/controller';
import { type Failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type Broker,
  type GetMetadataResponse,
  type TopicMetadata,
  type TopicRefOutput,
} from '@tidemark/messages';
import { findTopicIn } from '@tidemark/replica';
import type { Caller } from '../../access/caller.ts';
import type { TopicPermission } from '../../access/topic-permission.ts';
import type { NodeContext } from '../../node-context.ts';
import { checkTopicId, checkTopicName } from '../partition-validation.ts';
import { sortedTopics, topicMetadata } from './topic-metadata.ts';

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
    : topicMetadata(context.metadata.image, topic);
}

/** Returns the topics that the caller may describe, ordered by name. */
export function describeAllTopics(context: NodeContext, caller: Caller): TopicMetadata[] {
  const { image } = context.metadata;
  return sortedTopics(image)
    .filter(({ name }) => mayDescribe(context, caller, name))
    .map((topic) => topicMetadata(image, topic));
}

export const mayDescribe = ({ authorizer }: NodeContext, caller: Caller, topic: string): boolean =>
  !authorizer.restricts(caller) || authorizer.allows(caller, 'describe', 'topic', topic);

/** Describes each topic once. A topic that the caller may not describe gets an error. */
export function describeNamedTopics(
  context: NodeContext,
  topics: readonly TopicRefOutput[],
  permission: TopicPermission,
): TopicMetadata[] {
  return distinct(topics).map((reference) => describeTopic(context, reference, permission));
}

export function metadataResponse(context: NodeContext, topics: TopicMetadata[]): GetMetadataResponse {
  const { image } = context.metadata;
  return {
    clusterId: context.clusterId,
    nodeId: context.self,
    controllerId: context.metadata.leader?.nodeId ?? -1,
    brokers: describeBrokers(context, image),
    topics,
    metadataOffset: image.offset,
  };
}
