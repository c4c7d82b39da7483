// ListPartitionReassignments (KIP-455).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { groupByTopic, defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, string, struct } = kafkaTypes;

export const listPartitionReassignments = defineApi({
  key: 46,
  name: 'ListPartitionReassignments',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    timeoutMs: int32,
    topics: array(struct({ name: string, partitionIndexes: array(int32) })).nullable(),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable(),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            replicas: array(int32),
            addingReplicas: array(int32),
            removingReplicas: array(int32),
          }),
        ),
      }),
    ),
  },
});

export const listPartitionReassignmentsHandler = defineHandler(listPartitionReassignments, {
  async handle({ run }, { timeoutMs, topics }) {
    const partitions = (topics ?? []).flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic: name, partition })),
    );
    // In Kafka, an empty list selects no partitions. It must not reach the `api` package, where it would list
    // all reassignments.
    if (topics !== null && partitions.length === 0) return { ...errorFields(undefined), topics: [] };
    const { error, reassignments = [] } = await run(requests.listPartitionReassignments, {
      partitions,
      timeoutMs,
      allowStale: false,
    });
    const moves = groupByTopic(
      reassignments,
      ({ topic = '' }) => topic,
      ({ partition = 0, replicas = [], addingReplicas = [], removingReplicas = [] }) => ({
        partitionIndex: partition,
        replicas,
        addingReplicas,
        removingReplicas,
      }),
    );
    return {
      ...errorFields(error),
      topics: moves.map(({ topic, partitions: moving }) => ({ name: topic, partitions: moving })),
    };
  },
  errorResponse: (_request, error) => ({ ...errorFields(error), topics: [] }),
});
