// The public calls that change and list topics. A change waits for all brokers, because a load balancer
// can send the caller's next request to any of them.

import { isInternalTopic, TidemarkError } from '@tidemark/core';
import type {
  AddPartitionsRequestOutput,
  AddPartitionsResponse,
  CreateTopicRequestOutput,
  CreateTopicResponse,
  DeleteTopicRequestOutput,
  DeleteTopicResponse,
  ListTopicsRequestOutput,
  ListTopicsResponse,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import type { NodeContext } from '../../node-context.ts';
import { defineAdminCall, orThrow, requireName, throwIfFailed } from '../../public/admin-call.ts';
import { pageByName } from '../../public/name-page.ts';
import { runRequest } from '../../run-request.ts';
import { createPartitions } from '../admin/create-partitions.ts';
import { createTopics } from '../admin/create-topics.ts';
import { deleteTopics } from '../admin/delete-topics.ts';
import { listTopicNames } from '../admin/list-topic-names.ts';
import { catchUp } from '../linearizable-reads.ts';

export const createTopic = defineAdminCall(
  'CreateTopic',
  async (
    context: NodeContext,
    { topic, ...fields }: CreateTopicRequestOutput,
    call,
    timeoutMs,
  ): Promise<CreateTopicResponse> => {
    requireName('topic', topic);
    const topics = [{ ...fields, name: topic, assignments: [] }];
    const { results } = await runRequest(
      context,
      createTopics,
      { topics, timeoutMs, validateOnly: false },
      call,
    );
    const result = results![0]!;
    // Wait for all brokers even if the topic already exists: a caller that has lost a race to create the
    // topic will also use it immediately.
    if (result.error == null || result.error.name === 'TOPIC_ALREADY_EXISTS')
      throwIfFailed(await waitForBrokersToApply(context, call));
    const { topicId, partitionCount, replicationFactor } = orThrow(result);
    return { topicId: topicId!, partitionCount: partitionCount!, replicationFactor: replicationFactor! };
  },
);

export const deleteTopic = defineAdminCall(
  'DeleteTopic',
  async (
    context: NodeContext,
    { topic, topicId }: DeleteTopicRequestOutput,
    call,
    timeoutMs,
  ): Promise<DeleteTopicResponse> => {
    requireName('topic', topic);
    throwIfFailed(await catchUp(context));
    // Compare the topic ID only for an authorized caller. Any other caller gets the authorization error of
    // the internal request, and so cannot learn whether the ID matches.
    const isById = topicId !== '' && context.authorizer.allows(call.caller, 'delete', 'topic', topic);
    if (isById && context.metadata.image.topicByName(topic)?.id !== topicId)
      throw new TidemarkError('UNKNOWN_TOPIC_ID', `there is no topic ${topic} with the ID ${topicId}`);
    const topics = [isById ? { name: '', topicId } : { name: topic, topicId }];
    const { results } = await runRequest(context, deleteTopics, { topics, timeoutMs }, call);
    orThrow(results![0]!);
    throwIfFailed(await waitForBrokersToApply(context, call));
    return {};
  },
);

export const addPartitions = defineAdminCall(
  'AddPartitions',
  async (
    context: NodeContext,
    { topic, totalCount }: AddPartitionsRequestOutput,
    call,
    timeoutMs,
  ): Promise<AddPartitionsResponse> => {
    requireName('topic', topic);
    const topics = [{ name: topic, totalCount, assignments: [] }];
    const { results } = await runRequest(
      context,
      createPartitions,
      { topics, timeoutMs, validateOnly: false },
      call,
    );
    const result = results![0]!;
    const isRepeated =
      result.error?.name === 'INVALID_PARTITIONS' &&
      context.metadata.image.topicByName(topic)?.partitions.length === totalCount;
    if (!isRepeated) orThrow(result);
    throwIfFailed(await waitForBrokersToApply(context, call));
    return {};
  },
);

export const listTopics = defineAdminCall(
  'ListTopics',
  async (context: NodeContext, request: ListTopicsRequestOutput, call): Promise<ListTopicsResponse> => {
    throwIfFailed(await catchUp(context));
    const { topics: names = [] } = await runRequest(context, listTopicNames, {}, call);
    const { image } = context.metadata;
    const visible = names
      .filter((name) => !isInternalTopic(name))
      .flatMap((name) => image.topicByName(name) ?? []);
    const { items, nextPageToken } = pageByName(request, visible, ({ name }) => name);
    const topics = items.map(({ name, id, partitions }) => ({
      topic: name,
      topicId: id,
      partitionCount: partitions.length,
    }));
    return { topics, nextPageToken };
  },
);
