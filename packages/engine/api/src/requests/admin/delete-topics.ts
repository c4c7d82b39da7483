// AdminService.DeleteTopics. The log directories are renamed immediately and deleted after
// file.delete.delay.ms.

import type { DeleteTopic } from '@tidemark/controller';
import { failure, type Failure, isFailure, type TopicId } from '@tidemark/core';
import {
  failureDetail,
  type DeleteTopicOutput,
  type DeleteTopicsRequestOutput,
  type DeleteTopicsResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { countPartitionMutations } from '../../quotas/partition-mutations.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { submitDivided, topicWeight } from '../divided-command.ts';
import { checkTopicId } from '../partition-validation.ts';
import { withRequestTimeout } from '../request-timeout.ts';

function checked(wire: DeleteTopicOutput): DeleteTopic | Failure {
  const topicId = wire.topicId === '' ? undefined : checkTopicId(wire.topicId);
  if (isFailure(topicId)) return topicId;
  return { name: wire.name === '' ? undefined : wire.name, topicId };
}

export const deleteTopics = defineRequest({
  name: 'DeleteTopics',
  cost: perEntry,
  allow: onTopics('topics', 'delete'),
  mutations: ({ topics }: DeleteTopicsRequestOutput, { metadata: { image } }: NodeContext) =>
    countPartitionMutations(
      topics.map(({ name, topicId }) => {
        const topic = topicId === '' ? image.topicByName(name) : image.topicById(topicId as TopicId);
        return topic?.partitions.length ?? 0;
      }),
    ),
  async handle(
    context: NodeContext,
    request: DeleteTopicsRequestOutput,
    call: ApiCall,
  ): Promise<DeleteTopicsResponse> {
    const wanted = request.topics.map((topic) =>
      // Deletion must be enabled both on this node and on the controller, which checks its own value of the
      // setting.
      context.config.get('delete.topic.enable') ? checked(topic) : failure('TOPIC_DELETION_DISABLED'),
    );
    const { image } = context.metadata;
    const find = ({ name = '', topicId }: DeleteTopic) =>
      topicId === undefined ? image.topicByName(name) : image.topicById(topicId);
    const response = await withRequestTimeout(context.clock, request.timeoutMs, () =>
      submitDivided(context, call, wanted, {
        key: (topic) => find(topic)?.id ?? `${topic.name}/${topic.topicId}`,
        weight: (topic) => topicWeight(find(topic)?.partitions.length ?? 0),
        command: (topics) => ({ type: 'deleteTopics', topics }),
        results: ({ topics }) => topics,
        timeoutMs: request.timeoutMs,
      }),
    );
    const late = failure('REQUEST_TIMED_OUT', 'the topic may have been deleted');
    const results = response === 'late' ? wanted.map((each) => (isFailure(each) ? each : late)) : response;
    return {
      results: results.map((result, at) => {
        const { name, topicId } = isFailure(result) ? request.topics[at]! : result;
        return isFailure(result) ? { name, topicId, error: failureDetail(result) } : { name, topicId };
      }),
    };
  },
});
