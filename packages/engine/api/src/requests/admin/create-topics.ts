// AdminService.CreateTopics. Responds when this broker hosts its replicas of the new topics, so that the
// client can write to them with its next request.

import { RETENTION_GROUPS_CONFIG, UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import type { NewTopic } from '@tidemark/controller';
import {
  isFailure,
  isInternalTopic,
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '@tidemark/core';
import {
  errorDetail,
  failureDetail,
  type CreateTopicResult,
  type CreateTopicsRequestOutput,
  type CreateTopicsResponse,
  type NewTopicOutput,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { callerAsOwner } from '../../access/owner-policy.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { countPartitionMutations } from '../../quotas/partition-mutations.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { authorizeRetentionGroups } from '../groups/retention-groups.ts';
import { checkNoRestoreAwaited } from '../restore/awaited-restore.ts';
import { withRequestTimeout } from '../request-timeout.ts';
import { submitNewTopics } from './submit-new-topics.ts';
import { checkUnroutableTopic } from './unroutable-topic.ts';

function newTopic(wire: NewTopicOutput): NewTopic {
  return {
    name: wire.name,
    partitionCount: wire.partitionCount,
    replicationFactor: wire.replicationFactor,
    assignments: wire.assignments.map(({ partition, brokerIds }) => ({ partition, replicas: brokerIds })),
    configs: new Map(Object.entries(wire.configs)),
  };
}

export const createTopics = defineRequest({
  name: 'CreateTopics',
  cost: perEntry,
  allow: onTopics('topics', 'create', { orCluster: 'create' }),
  mutations: ({ topics, validateOnly }: CreateTopicsRequestOutput, { config }: NodeContext) =>
    validateOnly
      ? 0
      : countPartitionMutations(
          topics.map(({ partitionCount, assignments }) =>
            assignments.length > 0 ? assignments.length : partitionCount || config.get('num.partitions'),
          ),
        ),
  async handle(
    context: NodeContext,
    request: CreateTopicsRequestOutput,
    call: ApiCall,
  ): Promise<CreateTopicsResponse> {
    const rejected = await longWork(context, call.caller).map(
      request.topics,
      ({ name, configs }): CreateTopicResult | undefined => {
        if (isInternalTopic(name)) return errorOf(context, name);
        const denied =
          checkUnroutableTopic(context, call.caller, name, configs[UNROUTABLE_TOPIC_CONFIG]) ??
          authorizeRetentionGroups(context, call.caller, name, configs[RETENTION_GROUPS_CONFIG]);
        return denied && { name, error: failureDetail(denied) };
      },
    );
    const topics = request.topics.filter((_, at) => rejected[at] === undefined);
    const { results } = await create(context, { ...request, topics }, call);
    let next = 0;
    return { results: rejected.map((result) => result ?? results![next++]!) };
  },
});

/**
 * Map from each internal topic to the feature whose first use creates the topic, and the prefix of the
 * topic's settings. Both appear in the error message.
 */
const createdWith: ReadonlyMap<string, readonly [string, string]> = new Map([
  [OFFSETS_TOPIC, ['consumer group', 'offsets.topic']],
  [SCHEDULES_TOPIC, ['scheduled record', 'offsets.topic']],
  [SHARE_STATE_TOPIC, ['share group', 'share.coordinator.state.topic']],
  [TRANSACTIONS_TOPIC, ['transactional producer', 'transaction.state.log']],
]);

function errorOf({ metadata }: NodeContext, name: string): CreateTopicResult {
  // Some clients try to create internal topics in advance, and tolerate TOPIC_ALREADY_EXISTS.
  if (metadata.image.topicByName(name) !== undefined) {
    return { name, error: errorDetail('TOPIC_ALREADY_EXISTS', `Topic ${name} already exists.`) };
  }
  const [first, settings] = createdWith.get(name)!;
  const message = `${name} is created automatically with the first ${first}; set ${settings}.num.partitions and ${settings}.replication.factor before that`;
  return { name, error: errorDetail('INVALID_TOPIC_EXCEPTION', message) };
}

async function create(
  context: NodeContext,
  { validateOnly, timeoutMs, topics }: CreateTopicsRequestOutput,
  call: ApiCall,
): Promise<CreateTopicsResponse> {
  if (topics.length === 0) return { results: [] };
  const command = {
    type: 'createTopics',
    topics: await longWork(context, call.caller).map(topics, newTopic),
    validateOnly,
    creator: call.caller.principal,
    owner: topics.some(({ configs }) => UNROUTABLE_TOPIC_CONFIG in configs)
      ? callerAsOwner(context, call.caller)
      : undefined,
  } as const;
  const created =
    checkNoRestoreAwaited(context) ??
    (await withRequestTimeout(context.clock, timeoutMs, () =>
      submitNewTopics(context, call, command, timeoutMs),
    ));
  if (created === 'late') {
    const error = errorDetail(
      'REQUEST_TIMED_OUT',
      'the topics may have been created; describe them to check',
    );
    return { results: topics.map(({ name }) => ({ name, error })) };
  }
  if (isFailure(created)) {
    return { results: topics.map(({ name }) => ({ name, error: failureDetail(created) })) };
  }
  return {
    results: created.map((topic, at): CreateTopicResult =>
      topic.ok
        ? {
            name: topic.name,
            topicId: topic.topicId ?? '',
            partitionCount: topic.partitionCount,
            replicationFactor: topic.replicationFactor,
          }
        : { name: topics[at]!.name, error: failureDetail(topic) },
    ),
  };
}
