// ClusterService.GetMetadata: returns the brokers, and the partitions and leaders of the requested topics. If
// auto.create.topics.enable is set (default: off), missing topics that are requested by name are created
// first, as in Kafka.

import { CLUSTER_RESOURCE } from '@tidemark/controller';
import { isInternalTopic, isTopicName, parseQueueTopicName } from '@tidemark/core';
import type { GetMetadataRequestOutput, GetMetadataResponse } from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { metadataCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { submitNewTopics } from '../admin/submit-new-topics.ts';
import { checkNoRestoreAwaited } from '../restore/awaited-restore.ts';
import { describeAllTopics, describeNamedTopics, metadataResponse } from './metadata-responses.ts';

export const getMetadata = defineRequest({
  name: 'GetMetadata',
  cost: metadataCost,
  allow: checkedByHandler,
  async handle(
    context: NodeContext,
    request: GetMetadataRequestOutput,
    call: ApiCall,
  ): Promise<GetMetadataResponse> {
    if (!request.skipTopicCreation) await autoCreateTopics(context, request.topics, call);
    const topics = request.allTopics
      ? describeAllTopics(context, call.caller)
      : describeNamedTopics(context, request.topics, topicPermission(context, call.caller, 'describe'));
    return metadataResponse(context, topics);
  },
});

/** Creates the missing topics if auto.create.topics.enable is set. If this fails, they remain unknown. */
export async function autoCreateTopics(
  context: NodeContext,
  requested: GetMetadataRequestOutput['topics'],
  call: ApiCall,
): Promise<void> {
  if (!context.config.get('auto.create.topics.enable')) return;
  const { caller } = call;
  const { image } = context.metadata;
  const mayCreate = (name: string): boolean =>
    context.authorizer.allows(caller, 'create', 'cluster', CLUSTER_RESOURCE) ||
    context.authorizer.allows(caller, 'create', 'topic', name);
  const missing = requested.filter(
    ({ name, topicId }) =>
      topicId === '' &&
      isTopicName(name) &&
      !isInternalTopic(name) &&
      // Never auto-create a queue's event log. Otherwise, a client that looks for the results of a missing
      // queue would create a topic that blocks the queue's creation.
      parseQueueTopicName(name).role !== 'job-events' &&
      image.topicByName(name) === undefined &&
      mayCreate(name),
  );
  if (missing.length === 0 || checkNoRestoreAwaited(context) !== undefined) return;
  // Automatic creation counts against the same quota as CreateTopics. Over the quota, the topic is reported
  // as unknown.
  const quota = context.quotas.of(caller);
  if (quota.waitMs('controller_mutation_rate') > 0) return;
  quota.use('controller_mutation_rate', missing.length * context.config.get('num.partitions'));
  const topics = missing.map(({ name }) => ({
    name,
    partitionCount: 0,
    replicationFactor: 0,
    assignments: [],
    configs: new Map<string, string>(),
  }));
  const creator = caller.principal;
  const created = await submitNewTopics(
    context,
    call,
    { type: 'createTopics', topics, validateOnly: false, creator },
    0,
  );
  // A failure without a name belongs to a whole command.
  const failed = created.find((result) => !('name' in result));
  if (failed !== undefined)
    context.log.warn({ failure: failed }, 'topics could not be created automatically');
}
