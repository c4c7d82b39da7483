// AdminService.CreatePartitions: adds partitions to existing topics. Responds when this broker hosts its
// replicas of them.

import {
  errorDetail,
  failureDetail,
  type CreatePartitionsRequestOutput,
  type CreatePartitionsResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { countPartitionMutations } from '../../quotas/partition-mutations.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { waitForLocalReplicas } from '../controller-submit.ts';
import { submitDivided, topicWeight } from '../divided-command.ts';
import { withRequestTimeout } from '../request-timeout.ts';

export const createPartitions = defineRequest({
  name: 'CreatePartitions',
  cost: perEntry,
  allow: onTopics('topics', 'alter'),
  mutations: (
    { topics, validateOnly }: CreatePartitionsRequestOutput,
    { metadata: { image } }: NodeContext,
  ) =>
    validateOnly
      ? 0
      : countPartitionMutations(
          topics.map(
            ({ name, totalCount }) => totalCount - (image.topicByName(name)?.partitions.length ?? 0),
          ),
        ),
  async handle(
    context: NodeContext,
    request: CreatePartitionsRequestOutput,
    call: ApiCall,
  ): Promise<CreatePartitionsResponse> {
    const { topics, timeoutMs, validateOnly } = request;
    const response = await withRequestTimeout(context.clock, timeoutMs, async () => {
      const made = await submitDivided(context, call, topics, {
        key: ({ name }) => name,
        weight: ({ totalCount }) => topicWeight(totalCount),
        command: (part) => ({
          type: 'createPartitions',
          topics: part.map(({ name, totalCount, assignments }) => ({
            name,
            totalCount,
            assignments: assignments.map(({ partition, brokerIds }) => ({ partition, replicas: brokerIds })),
          })),
          validateOnly,
        }),
        results: (decided) => decided.topics,
        timeoutMs,
      });
      const known = topics.flatMap(({ name }) => context.metadata.image.topicByName(name)?.id ?? []);
      await waitForLocalReplicas(context, known);
      return made;
    });
    if (response === 'late') {
      const error = errorDetail('REQUEST_TIMED_OUT', 'the partitions may have been created');
      return { results: topics.map(({ name }) => ({ name, error })) };
    }
    return {
      results: response.map((result, at) => {
        const { name } = topics[at]!;
        return result.ok ? { name } : { name, error: failureDetail(result) };
      }),
    };
  },
});
