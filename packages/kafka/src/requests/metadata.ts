// Metadata: brokers, topics and their leaders.

import { requests } from '@tidemark/api';
import { errorTable } from '@tidemark/core';
import type { TopicMetadata } from '@tidemark/messages';
import { metadata } from '../messages/metadata.ts';
import { errorCode, serve } from '../server/handler.ts';
import { authorizedOperations, clusterOperations, NOT_ASKED } from './authorized-operations.ts';
import { brokersOf, controllerFor } from './brokers.ts';

const LEADER_NOT_AVAILABLE = errorTable.LEADER_NOT_AVAILABLE.code;

// No spreads here: V8 gives each such copy its own hidden class, which triples the memory of a response with many topics.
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

export const metadataHandler = serve(metadata, {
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
            : NOT_ASKED,
        ),
      ),
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? clusterOperations(context, caller)
        : NOT_ASKED,
      errorCode: 0,
    };
  },
  refuse: (_request, error) => ({ brokers: [], topics: [], errorCode: errorCode(error) }),
});
