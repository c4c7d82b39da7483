// Creates topics, for CreateTopics and for their automatic creation.

import { topicCollisionKey, type CreateTopicsCommand, type CreateTopicsResponse } from '@tidemark/controller';
import type { Failure } from '@tidemark/core';
import type { NodeContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';
import { waitForLocalReplicas } from '../controller-submit.ts';
import { submitDivided, topicWeight } from '../divided-command.ts';

/** Resolves with a result for each topic when this broker has opened its replicas of them. */
export async function submitNewTopics(
  context: NodeContext,
  call: ApiCall,
  command: CreateTopicsCommand,
  timeoutMs: number,
): Promise<readonly (CreateTopicsResponse['topics'][number] | Failure)[]> {
  const defaultCount = context.config.get('num.partitions');
  const results = await submitDivided(context, call, command.topics, {
    key: ({ name }) => topicCollisionKey(name),
    weight: ({ assignments, partitionCount, configs }) =>
      topicWeight(assignments.length || partitionCount || defaultCount) + configs.size,
    command: (topics) => ({ ...command, topics }),
    results: ({ topics }) => topics,
    timeoutMs,
  });
  await waitForLocalReplicas(
    context,
    results.flatMap((topic) => (topic.ok ? (topic.topicId ?? []) : [])),
  );
  return results;
}
