// GroupService.ListTopicGroups: the groups of this coordinator that read the given topics, with their
// positions. Without it, a client has to describe every group of the cluster. It leaves out the groups and
// topics that the caller may not describe.

import { withTimeout } from '@tidemark/async';
import { RETENTION_GROUPS_CONFIG, retentionGroupsOf } from '@tidemark/config';
import type { TopicImage } from '@tidemark/controller';
import { isTopicName, OFFSETS_TOPIC } from '@tidemark/core';
import type { GroupId, ListedGroup } from '@tidemark/group';
import {
  failureDetail,
  type GroupPosition,
  type ListTopicGroupsRequestOutput,
  type ListTopicGroupsResponse,
  type TopicGroup,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { listingOf } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { groupIdOf } from './group-requests.ts';

/**
 * Timeout for reading a share group's state from other brokers, so that a broker that is down does not block
 * the results for all other groups.
 */
const SHARE_STATE_TIMEOUT_MS = 1_000;

type Reader = Omit<ListedGroup, 'state'>;

export const listTopicGroups = defineRequest({
  name: 'ListTopicGroups',
  cost: listingOf('groups'),
  allow: checkedByHandler,
  async handle(
    context: BrokerContext,
    request: ListTopicGroupsRequestOutput,
    { caller }: ApiCall,
  ): Promise<ListTopicGroupsResponse> {
    const { authorizer, groups, metadata } = context;
    const wanted = new Map<string, { readonly topic: TopicImage; readonly readers: Map<GroupId, Reader> }>();
    for (const name of new Set(request.topics)) {
      const topic = isTopicName(name) ? metadata.image.topicByName(name) : undefined;
      if (topic !== undefined && authorizer.allows(caller, 'describe', 'topic', name))
        wanted.set(name, { topic, readers: retainedFor(context, topic) });
    }
    const listed = groups.list();
    const failed = listed.failure ?? groups.offlineFailure();
    const work = longWork(context, caller);
    await work.forEach(listed.groups, (group) => {
      for (const [name, memberCount] of groups.membersByTopic(group.groupId) ?? [])
        wanted.get(name)?.readers.set(group.groupId, { ...group, memberCount });
    });
    const described: Promise<TopicGroup>[] = [];
    for (const { topic, readers } of wanted.values()) {
      for (const reader of readers.values()) {
        if (!authorizer.allows(caller, 'describe', 'group', reader.groupId)) continue;
        await work.step(topic.partitions.length);
        const group = describe(context, topic, reader);
        // `Promise.all` reports a rejection, which must not count as unhandled until then.
        group.catch(() => undefined);
        described.push(group);
      }
    }
    return {
      error: failed === undefined ? null : failureDetail(failed),
      groups: await Promise.all(described),
    };
  },
});

/**
 * Returns the share groups for which the topic retains records and which this broker coordinates. This finds
 * a queue's backlog even before the first worker has created the group.
 */
function retainedFor({ groups, metadata }: BrokerContext, { name }: TopicImage): Map<GroupId, Reader> {
  const ids = retentionGroupsOf(metadata.image.topicConfigs(name).get(RETENTION_GROUPS_CONFIG)).map(
    groupIdOf,
  );
  // Before the first group of the cluster, no coordinator exists, and every broker reports the queue.
  const hasCoordinators = metadata.image.topicByName(OFFSETS_TOPIC) !== undefined;
  const coordinated = ids.filter(
    (groupId) => !hasCoordinators || groups.membersByTopic(groupId) !== undefined,
  );
  return new Map(
    coordinated.map((groupId) => [
      groupId,
      { groupId, type: 'share', protocolType: 'share', memberCount: 0 },
    ]),
  );
}

async function describe(
  context: BrokerContext,
  topic: TopicImage,
  { groupId, type, protocolType, memberCount }: Reader,
): Promise<TopicGroup> {
  const positions =
    type === 'share'
      ? await withTimeout(
          context.clock,
          SHARE_STATE_TIMEOUT_MS,
          () => sharePositions(context, topic, groupId),
          () => undefined,
        )
      : committedPositions(context, topic, groupId);
  return {
    groupId,
    topic: topic.name,
    type,
    protocolType,
    memberCount,
    isFiltered: context.replicas.groupSelectors.isFiltered(groupId),
    positions: positions ?? [],
    arePositionsKnown: positions !== undefined,
  };
}

function committedPositions(
  { groups }: BrokerContext,
  { name, partitions }: TopicImage,
  groupId: GroupId,
): GroupPosition[] | undefined {
  const fetched = groups.fetchOffsets(
    groupId,
    partitions.map(({ partition }) => ({ topic: name, partition })),
  );
  if (!fetched.ok) return undefined;
  return fetched.offsets.flatMap(({ partition, committed }) =>
    committed === undefined ? [] : [{ partition, offset: committed.offset }],
  );
}

async function sharePositions(
  { groups, metadata }: BrokerContext,
  { id }: TopicImage,
  groupId: GroupId,
): Promise<GroupPosition[] | undefined> {
  if (metadata.image.topicByName(OFFSETS_TOPIC) === undefined) return [];
  const states = await groups.shareStates(groupId, id);
  if (states === undefined) return undefined;
  const positions = states.flatMap(({ partition, state }) =>
    state.ok && state.startOffset >= 0 && state.completeCount >= 0
      ? [{ partition, offset: state.startOffset, finishedCount: state.completeCount }]
      : [],
  );
  return positions.length === states.length ? positions : undefined;
}
