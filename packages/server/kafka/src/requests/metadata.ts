// Metadata: brokers, topics and their leaders.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type { TopicMetadata } from '@tidemark/messages';
import { errorCode, defineHandler } from '../server/handler.ts';
import {
  authorizedOperations,
  clusterOperations,
  AUTHORIZED_OPERATIONS_OMITTED,
} from './authorized-operations.ts';
import { brokersOf, controllerFor } from './brokers.ts';
import { defineApi } from '../wire/api.ts';

const { array, boolean, int16, int32, string, struct, uuid } = kafkaTypes;

export const metadata = defineApi({
  key: 3,
  name: 'Metadata',
  versions: [0, 13],
  flexibleSince: 9,
  request: {
    topics: array(struct({ topicId: uuid.since(10), name: string.nullable(10) })).nullable(1),
    allowAutoTopicCreation: boolean.or(true).since(4),
    includeClusterAuthorizedOperations: boolean.since(8).until(10),
    includeTopicAuthorizedOperations: boolean.since(8),
  },
  response: {
    throttleTimeMs: int32.or(0).since(3),
    brokers: array(
      struct({ nodeId: int32, host: string, port: int32, rack: string.nullable().or(null).since(1) }),
    ),
    clusterId: string.nullable().or(null).since(2),
    controllerId: int32.or(-1).since(1),
    topics: array(
      struct({
        errorCode: int16,
        name: string.nullable(12),
        topicId: uuid.since(10),
        isInternal: boolean.since(1),
        partitions: array(
          struct({
            errorCode: int16,
            partitionIndex: int32,
            leaderId: int32,
            leaderEpoch: int32.or(-1).since(7),
            replicaNodes: array(int32),
            isrNodes: array(int32),
            offlineReplicas: array(int32).since(5),
          }),
        ),
        topicAuthorizedOperations: int32.or(-2147483648).since(8),
      }),
    ),
    clusterAuthorizedOperations: int32.or(-2147483648).since(8).until(10),
    errorCode: int16.since(13),
  },
});

const LEADER_NOT_AVAILABLE = errorTable.LEADER_NOT_AVAILABLE.code;

// No spreads here: V8 gives each such copy its own hidden class, which triples the memory of a response with
// many topics.
const topicResponse = (
  { name = '', topicId = '', internal = false, error, partitions = [] }: TopicMetadata,
  topicAuthorizedOperations: number,
) => ({
  errorCode: errorCode(error),
  // A topic that was requested by its ID and not found has no name.
  name: name === '' && topicId !== '' ? null : name,
  topicId,
  isInternal: internal,
  partitions: partitions.map((partition) => ({
    errorCode: (partition.leaderId ?? -1) === -1 ? LEADER_NOT_AVAILABLE : 0,
    partitionIndex: partition.partition ?? 0,
    leaderId: partition.leaderId ?? -1,
    leaderEpoch: partition.leaderEpoch ?? -1,
    replicaNodes: partition.replicas ?? [],
    isrNodes: partition.inSyncReplicas ?? [],
    offlineReplicas: partition.offlineReplicas ?? [],
  })),
  topicAuthorizedOperations,
});

export const metadataHandler = defineHandler(metadata, {
  async handle({ run, version, context, caller }, request) {
    const { topics, allowAutoTopicCreation } = request;
    // Version 0 has no null: an empty list means all topics.
    const isAll = topics === null || (version === 0 && topics.length === 0);
    const response = await run(requests.getMetadata, {
      topics: (topics ?? []).map(({ name, topicId }) => ({ name: name ?? '', topicId })),
      allTopics: isAll,
      skipTopicCreation: !allowAutoTopicCreation,
    });
    return {
      brokers: brokersOf(response)
        .filter(({ isFenced }) => !isFenced)
        .map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack })),
      clusterId: response.clusterId ?? null,
      controllerId: controllerFor(response),
      topics: (response.topics ?? []).map((topic) =>
        topicResponse(
          topic,
          request.includeTopicAuthorizedOperations && topic.error == null
            ? authorizedOperations(context, caller, 'topic', topic.name ?? '')
            : AUTHORIZED_OPERATIONS_OMITTED,
        ),
      ),
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? clusterOperations(context, caller)
        : AUTHORIZED_OPERATIONS_OMITTED,
      errorCode: 0,
    };
  },
  errorResponse: (_request, error) => ({ brokers: [], topics: [], errorCode: errorCode(error) }),
});
