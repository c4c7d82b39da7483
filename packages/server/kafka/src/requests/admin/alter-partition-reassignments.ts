// AlterPartitionReassignments (KIP-455).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import { defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { checkItems } from '../checked-items.ts';
import { dedupeKeepingLast, partitionKey } from '../duplicate-items.ts';
import { errorFields, partitionErrors } from '../partition-error.ts';

const { array, boolean, int16, int32, string, struct } = kafkaTypes;

export const alterPartitionReassignments = defineApi({
  key: 45,
  name: 'AlterPartitionReassignments',
  versions: [0, 1],
  flexibleSince: 0,
  request: {
    timeoutMs: int32,
    allowReplicationFactorChange: boolean.or(true).since(1),
    topics: array(
      struct({
        name: string,
        partitions: array(struct({ partitionIndex: int32, replicas: array(int32).nullable() })),
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    allowReplicationFactorChange: boolean.or(true).since(1),
    errorCode: int16,
    errorMessage: string.nullable(),
    responses: array(
      struct({
        name: string,
        partitions: array(
          struct({ partitionIndex: int32, errorCode: int16, errorMessage: string.nullable() }),
        ),
      }),
    ),
  },
});

/**
 * Converts Kafka's target replicas for the `api` package. Kafka cancels a reassignment with null and treats
 * an empty list as an error, whereas `api` cancels with an empty list. An empty list must therefore be
 * rejected here.
 */
function brokersOf(topic: string, partition: number, replicas: readonly number[] | null): number[] {
  if (replicas?.length !== 0) return [...(replicas ?? [])];
  throw new TidemarkError(
    'INVALID_REPLICA_ASSIGNMENT',
    `the request assigns no replicas to ${topic}-${partition}`,
  );
}

export const alterPartitionReassignmentsHandler = defineHandler(alterPartitionReassignments, {
  async handle({ run }, { timeoutMs, allowReplicationFactorChange, topics }) {
    const named = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, replicas }) => ({
        topic: name,
        partition: partitionIndex,
        replicas,
      })),
    );
    const checked = checkItems(dedupeKeepingLast(named, partitionKey), ({ topic, partition, replicas }) => ({
      topic,
      partition,
      brokerIds: brokersOf(topic, partition, replicas),
    }));
    const { error, results: moved = [] } = await run(requests.reassignPartitions, {
      allowUnfit: false,
      timeoutMs,
      keepReplicationFactor: !allowReplicationFactorChange,
      partitions: checked.valid,
    });
    const results = checked.complete(moved, ({ topic, partition }, invalid) => ({
      topic,
      partition,
      error: invalid,
    }));
    return {
      allowReplicationFactorChange,
      ...errorFields(error),
      responses: partitionErrors(results).map(({ topic, partitions }) => ({
        name: topic,
        partitions: partitions.map(({ partition, ...outcome }) => ({
          partitionIndex: partition,
          ...outcome,
        })),
      })),
    };
  },
  errorResponse: (_request, error) => ({ ...errorFields(error), responses: [] }),
});
