// AlterPartitionReassignments (KIP-455).

import { requests } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import { alterPartitionReassignments } from '../../messages/alter-partition-reassignments.ts';
import { serve } from '../../server/handler.ts';
import { errorOf, partitionErrors } from './partition-errors.ts';
import { lastOfEach, partitionKey } from '../repeats.ts';
import { checkItems } from './checked-items.ts';

/** Null cancels a reassignment. `api` uses an empty list for that, so Kafka's empty list, which is an error, must not get there. */
function brokersOf(topic: string, partition: number, replicas: readonly number[] | null): number[] {
  if (replicas?.length !== 0) return [...(replicas ?? [])];
  throw new TidemarkError(
    'INVALID_REPLICA_ASSIGNMENT',
    `the request assigns no replicas to ${topic}-${partition}`,
  );
}

export const alterPartitionReassignmentsHandler = serve(alterPartitionReassignments, {
  async handle({ run }, { timeoutMs, allowReplicationFactorChange, topics }) {
    const named = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, replicas }) => ({
        topic: name,
        partition: partitionIndex,
        replicas,
      })),
    );
    const checked = checkItems(lastOfEach(named, partitionKey), ({ topic, partition, replicas }) => ({
      topic,
      partition,
      brokerIds: brokersOf(topic, partition, replicas),
    }));
    const { error, results: moved = [] } = await run(requests.reassignPartitions, {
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
      ...errorOf(error),
      responses: partitionErrors(results).map(({ topic, partitions }) => ({
        name: topic,
        partitions: partitions.map(({ partition, ...outcome }) => ({
          partitionIndex: partition,
          ...outcome,
        })),
      })),
    };
  },
  refuse: (_request, error) => ({ ...errorOf(error), responses: [] }),
});
