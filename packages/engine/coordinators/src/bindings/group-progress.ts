// How far a group of any type has read a topic, according to its coordinator on this broker.

import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { isFailure, type Failure } from '@tidemark/core';
import { decodeSubscription, type DescribedMember, type GroupId } from '@tidemark/group';
import type { GroupCoordinator } from '../group/index.ts';

export type ProgressSource = Pick<GroupCoordinator, 'describe' | 'fetchOffsets' | 'shareOffsets'>;

export interface GroupProgress {
  /** The group has offsets in the topic, or a member that subscribes to it. */
  readonly isReading: boolean;
  /**
   * Map from partition index to the offset of the first record that the group has not finished. If that
   * offset is unknown, the entry is missing or negative.
   */
  readonly offsets: ReadonlyMap<number, number>;
}

/**
 * A queue reads other topics than its own only through bindings. It can still have offsets in an unbound one:
 * members subscribe by name, and may be assigned a recreated topic before they learn that its bindings are
 * gone.
 */
export const readsOnlyIfBound = (image: MetadataImage, groupId: string, { name }: TopicImage): boolean =>
  name !== groupId && image.queue(groupId) !== undefined;

export async function groupProgress(
  groups: ProgressSource,
  groupId: GroupId,
  topic: TopicImage,
): Promise<GroupProgress | Failure> {
  const described = groups.describe(groupId);
  if (!described.ok)
    return described.error === 'GROUP_ID_NOT_FOUND' ? { isReading: false, offsets: new Map() } : described;
  const { type, members } = described.group;
  const offsets =
    type === 'share' ? await startOffsets(groups, groupId, topic) : committedOffsets(groups, groupId, topic);
  if (isFailure(offsets)) return offsets;
  return {
    isReading: offsets.size > 0 || members.some((member) => topicsOf(member).includes(topic.name)),
    offsets,
  };
}

async function startOffsets(groups: ProgressSource, groupId: GroupId, { id }: TopicImage) {
  const all = await groups.shareOffsets(groupId);
  if (!all.ok) return all;
  const own = all.offsets.filter(({ topicId }) => topicId === id);
  return new Map(own.map(({ partition, found }) => [partition, isFailure(found) ? -1 : found.startOffset]));
}

function committedOffsets(groups: ProgressSource, groupId: GroupId, { name, partitions }: TopicImage) {
  const all = groups.fetchOffsets(
    groupId,
    partitions.map(({ partition }) => ({ topic: name, partition })),
  );
  if (!all.ok) return all;
  const own = all.offsets.filter(({ committed, isPending }) => committed !== undefined || isPending);
  return new Map(own.map(({ partition, committed }) => [partition, committed?.offset ?? -1]));
}

function topicsOf({ consumer, metadata }: DescribedMember): readonly string[] {
  if (consumer !== undefined) return [...consumer.topics, ...consumer.target.map(({ topic }) => topic)];
  const decoded = decodeSubscription(metadata);
  return decoded.ok ? decoded.subscription.topics : [];
}
