// ListPartitionReassignments (KIP-455).

import { requests } from '@tidemark/api';
import { listPartitionReassignments } from '../../messages/list-partition-reassignments.ts';
import { byTopic, serve } from '../../server/handler.ts';
import { errorOf } from './partition-errors.ts';

export const listPartitionReassignmentsHandler = serve(listPartitionReassignments, {
  async handle({ run }, { timeoutMs, topics }) {
    const partitions = (topics ?? []).flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic: name, partition })),
    );
    // Without partitions, `api` lists all reassignments.
    if (topics !== null && partitions.length === 0) return { ...errorOf(undefined), topics: [] };
    const { error, reassignments = [] } = await run(requests.listPartitionReassignments, {
      partitions,
      timeoutMs,
      allowStale: false,
    });
    const moves = byTopic(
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
      ...errorOf(error),
      topics: moves.map(({ topic, partitions: moving }) => ({ name: topic, partitions: moving })),
    };
  },
  refuse: (_request, error) => ({ ...errorOf(error), topics: [] }),
});
