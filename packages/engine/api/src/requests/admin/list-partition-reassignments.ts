// AdminService.ListPartitionReassignments: lists ongoing reassignments from the metadata.

import type { TopicImage } from '@tidemark/controller';
import type {
  ListPartitionReassignmentsRequestOutput,
  ListPartitionReassignmentsResponse,
  OngoingReassignment,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import { defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';

export const listPartitionReassignments = defineRequest({
  name: 'ListPartitionReassignments',
  cost: perClusterPartition(),
  allow: onCluster('describe'),
  async handle(
    context: QuorumContext,
    request: ListPartitionReassignmentsRequestOutput,
  ): Promise<ListPartitionReassignmentsResponse> {
    const error = await waitForReadBarrier(context, request);
    if (error !== undefined) return { error };
    const { image } = context.metadata;
    if (request.partitions.length === 0) {
      const topics = [...image.topics()].sort((a, b) => (a.name < b.name ? -1 : 1));
      return { reassignments: topics.flatMap((topic) => movesOf(topic)) };
    }
    return {
      reassignments: request.partitions.flatMap(({ topic: name, partition }) => {
        const topic = image.topicByName(name);
        return topic === undefined ? [] : movesOf(topic, partition);
      }),
    };
  },
});

function movesOf({ name, id, partitions }: TopicImage, only?: number): OngoingReassignment[] {
  const wanted = only === undefined ? partitions : only < 0 ? [] : partitions.slice(only, only + 1);
  const moves: OngoingReassignment[] = [];
  for (const { partition, replicas, addingReplicas, removingReplicas, repairCause = '' } of wanted) {
    if (addingReplicas.length + removingReplicas.length === 0) continue;
    moves.push({
      topic: name,
      topicId: id,
      partition,
      replicas: [...replicas],
      addingReplicas: [...addingReplicas],
      removingReplicas: [...removingReplicas],
      repairCause,
    });
  }
  return moves;
}
