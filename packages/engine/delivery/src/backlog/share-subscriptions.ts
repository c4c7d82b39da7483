// Lets the leader of a partition subscribe a share group to its topic, so that the group has a state before
// its first member joins.

import { struct, text, uuid } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import type { GroupCoordinator } from '@tidemark/coordinators';
import { failure, isFailure, type Failure, type TopicId } from '@tidemark/core';
import type { GroupId } from '@tidemark/group';
import { requestKinds } from '@tidemark/quorum';
import { batchedCalls, type CallContext } from '@tidemark/replica';

export interface ShareSubscriptionsOptions extends CallContext {
  readonly groups: Pick<GroupCoordinator, 'send'>;
  /** Creates `__consumer_offsets` if necessary. */
  readonly ensureTopic: (timeoutMs: number) => Promise<TopicImage | Failure>;
}

interface Subscription {
  readonly groupId: string;
  readonly topicId: TopicId;
}

/**
 * Subscribes a share group to a topic, and creates the group if necessary. The coordinator creates the
 * missing partition states asynchronously.
 */
export type Subscribe = (subscription: Subscription) => Promise<Failure | undefined>;

const TIMEOUT_MS = 5_000;

export function shareSubscriptions(options: ShareSubscriptionsOptions): Subscribe {
  const calls = batchedCalls(options, {
    kind: requestKinds.shareSubscriptions,
    timeoutMs: TIMEOUT_MS,
    request: struct<Subscription>({ groupId: text, topicId: uuid<TopicId>() }),
    handle: (batch) => Promise.all(batch.map((each) => subscribeHere(options, each))),
  });
  return async (subscription) => {
    const topic = await options.ensureTopic(TIMEOUT_MS);
    return isFailure(topic) ? topic : calls.callCoordinator(topic.name, subscription.groupId, subscription);
  };
}

async function subscribeHere(
  { groups, image }: ShareSubscriptionsOptions,
  { groupId, topicId }: Subscription,
): Promise<Failure | undefined> {
  const topic = image().topicById(topicId);
  if (topic === undefined) return failure('UNKNOWN_TOPIC_ID');
  // Start at the beginning of the topic unless the group configures a start. The default, `latest`, would
  // skip the existing backlog.
  const hasStart = image().groupConfigs(groupId).has('share.auto.offset.reset');
  const response = await groups.send({
    type: 'changeShares',
    groupId: groupId as GroupId,
    change: hasStart ? 'subscribe' : 'subscribeFromStart',
    partitions: [{ topicId, topic: topic.name, partitions: topic.partitions.map((_, index) => index) }],
  }).response;
  return response.ok ? undefined : response;
}
