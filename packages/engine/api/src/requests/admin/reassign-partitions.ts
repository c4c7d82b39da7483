// AdminService.ReassignPartitions (KIP-455): starts or cancels partition reassignments.

import { obstacleOf, type MetadataImage } from '@tidemark/controller';
import { failure, type Failure } from '@tidemark/core';
import type { ReassignPartitionsRequestOutput, ReassignPartitionsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { changePartitions } from './change-partitions.ts';

export const reassignPartitions = defineRequest({
  name: 'ReassignPartitions',
  cost: perEntry,
  allow: onCluster('alter'),
  handle(
    context: QuorumContext,
    request: ReassignPartitionsRequestOutput,
    call: ApiCall,
  ): Promise<ReassignPartitionsResponse> {
    return changePartitions(
      context,
      call,
      request.partitions,
      request.timeoutMs,
      (part) => ({
        type: 'reassignPartitions',
        partitions: part.map(({ topic, partition, brokerIds }) => ({
          topic,
          partition,
          replicas: brokerIds.length === 0 ? undefined : brokerIds,
        })),
        allowReplicationFactorChange: !request.keepReplicationFactor,
      }),
      request.allowUnfit ? undefined : (move) => checkFitness(context.metadata.image, move),
    );
  },
});

/**
 * This check is not part of the controller's command, because a controller of 0.1.0 would reject a command
 * that overrules it.
 */
function checkFitness(
  image: MetadataImage,
  { topic, partition, brokerIds }: ReassignPartitionsRequestOutput['partitions'][number],
): Failure | undefined {
  const replicas = image.topicByName(topic)?.partitions[partition]?.replicas;
  for (const { id } of image.brokers()) {
    const obstacle =
      replicas?.includes(id) === false && brokerIds.includes(id) && obstacleOf(image, id, 'unfit');
    if (!obstacle) continue;
    return failure(
      'INVALID_REPLICA_ASSIGNMENT',
      `The move is refused, because ${obstacle.text}. Correct the broker, or repeat the move with the tidemark command and --allow-unfit.`,
    );
  }
  return undefined;
}
