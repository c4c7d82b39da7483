// AdminService.DeleteTopics. The log directories are renamed immediately and deleted after file.delete.delay.ms.

import { failure, type Failure, isFailure, type TopicId } from '@tidemark/core';
import type { DeleteTopic } from '@tidemark/controller';
import {
  failureDetail,
  type DeleteTopicOutput,
  type DeleteTopicsRequestOutput,
  type DeleteTopicsResponse,
} from '@tidemark/messages';
import type { NodeContext } from '../../node.ts';
import { decided, inPlace } from '../decided.ts';
import { withinTime } from '../within-time.ts';
import { onTopics } from '../../access/access-rule.ts';
import { sumOf } from '../../quotas/mutations.ts';
import { type Call, defineRequest } from '../../request.ts';
import { checkTopicId } from '../partitions.ts';

function checked(wire: DeleteTopicOutput): DeleteTopic | Failure {
  const topicId = wire.topicId === '' ? undefined : checkTopicId(wire.topicId);
  if (isFailure(topicId)) return topicId;
  return { name: wire.name === '' ? undefined : wire.name, topicId };
}

export const deleteTopics = defineRequest({
  name: 'DeleteTopics',
  allow: onTopics('topics', 'delete'),
  mutations: ({ topics }: DeleteTopicsRequestOutput, { metadata: { image } }: NodeContext) =>
    sumOf(
      topics.map(({ name, topicId }) => {
        const topic = topicId === '' ? image.topicByName(name) : image.topicById(topicId as TopicId);
        return topic?.partitions.length ?? 0;
      }),
    ),
  async handle(
    context: NodeContext,
    request: DeleteTopicsRequestOutput,
    call: Call,
  ): Promise<DeleteTopicsResponse> {
    const wanted = request.topics.map((topic) =>
      // The controller checks its own setting, too.
      context.config.get('delete.topic.enable') ? checked(topic) : failure('TOPIC_DELETION_DISABLED'),
    );
    const response = await withinTime(context.clock, request.timeoutMs, () =>
      decided(
        context,
        call,
        { type: 'deleteTopics', topics: wanted.flatMap((each) => (isFailure(each) ? [] : [each])) },
        request.timeoutMs,
      ),
    );
    const results =
      response === 'late'
        ? failure('REQUEST_TIMED_OUT', 'the topic is still being deleted')
        : isFailure(response)
          ? response
          : { results: response.topics };
    return {
      results: inPlace(wanted, results).map((result, at) => {
        const { name, topicId } = isFailure(result) ? request.topics[at]! : result;
        return isFailure(result) ? { name, topicId, error: failureDetail(result) } : { name, topicId };
      }),
    };
  },
});
