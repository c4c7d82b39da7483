// Finds out what kind of group a name stands for, and which partitions it reads.
import type { Admin, GroupInfo } from '@tidemark/client/admin';
import { isTopicName, TidemarkError } from '@tidemark/core';
import { sharedTopics } from '../groups/group-status.ts';
import { findGroup } from '../groups/offset-reset.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import type { GroupKind, GroupPartition } from './backlog-types.ts';

export interface GroupScope {
  readonly groupId: string;
  readonly kind: GroupKind;
  readonly group: GroupInfo | undefined;
  readonly partitions: readonly GroupPartition[];
}

/** Rejects with GROUP_ID_NOT_FOUND unless the group exists, is a queue or has bindings. */
export async function groupScope(admin: Admin, groupId: string): Promise<GroupScope> {
  const group = await findGroup(admin, groupId);
  if (group !== undefined && group.type !== 'share')
    return { groupId, group, kind: 'consumer', partitions: await consumedPartitions(admin, group) };
  const bindings =
    group === undefined || group.isFiltered === true ? await admin.groups.listBindings({ groupId }) : [];
  const own = await ownPartitions(admin, groupId);
  if (own.length > 0 && (await admin.queues.find(groupId, { allowStale: true })) !== undefined) {
    const subscribed = group?.members.flatMap(({ partitions }) => partitions) ?? [];
    const others = [...bindings, ...subscribed]
      .map(({ topic }) => topic)
      .filter((topic) => topic !== groupId);
    return { groupId, group, kind: 'queue', partitions: [...own, ...(await partitionsOf(admin, others))] };
  }
  if (group !== undefined) {
    const offsets = await admin.groups.listShareOffsets(groupId);
    const read = new Set(offsets.map(formatPartition));
    const all = await partitionsOf(
      admin,
      offsets.map(({ topic }) => topic),
    );
    return {
      groupId,
      group,
      kind: 'share',
      partitions: all.filter((each) => read.has(formatPartition(each))),
    };
  }
  if (bindings.length > 0) return { groupId, group, kind: 'consumer', partitions: [] };
  throw new TidemarkError('GROUP_ID_NOT_FOUND', `no group or queue has the name ${groupId}`);
}

/**
 * Returns the partitions of the topic that has the same name as the group. An authorization failure yields no
 * partitions, because the user of a share group need not have access to that topic.
 */
async function ownPartitions(admin: Admin, groupId: string): Promise<readonly GroupPartition[]> {
  try {
    return isTopicName(groupId) ? await partitionsOf(admin, [groupId]) : [];
  } catch (error) {
    if (error instanceof TidemarkError && error.error === 'TOPIC_AUTHORIZATION_FAILED') return [];
    throw error;
  }
}

async function consumedPartitions(admin: Admin, group: GroupInfo): Promise<readonly GroupPartition[]> {
  const reading = { group, committed: await admin.groups.listOffsets(group.groupId) };
  const offsets = new Map(reading.committed.map((each) => [formatPartition(each), each.offset]));
  const shared = new Set(sharedTopics(reading));
  const all = await partitionsOf(admin, [...shared, ...reading.committed.map(({ topic }) => topic)]);
  return all
    .map((each) => ({ ...each, committedOffset: offsets.get(formatPartition(each)) }))
    .filter(({ topic, committedOffset }) => shared.has(topic) || committedOffset !== undefined);
}

/** Returns the partitions of the topics with their leaders, ordered by topic. Deleted topics are left out. */
async function partitionsOf(admin: Admin, topics: readonly string[]): Promise<readonly GroupPartition[]> {
  if (topics.length === 0) return [];
  const described = await admin.topics.describeMany([...new Set(topics)].sort());
  return described.flatMap(({ name: topic, partitions, error }) => {
    if (error !== undefined && error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
    return partitions.map(({ partition, leaderId }) => ({ topic, partition, leaderId }));
  });
}

export async function deadLetterPartitions(admin: Admin, groupId: string, topic: string | undefined) {
  const partitions = await partitionsOf(admin, topic === undefined || topic === groupId ? [] : [topic]);
  return partitions.map((each) => ({ ...each, groupId }));
}
