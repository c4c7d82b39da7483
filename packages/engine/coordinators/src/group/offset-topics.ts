// Matches committed offsets with topics by id. The name of a deleted topic can be reused, and an offset of
// the old topic would skip or repeat records in the new one.
//
// Contract: an offset is committed only with the id of an existing topic, and returned only for that topic.
// If a client omits the id, the topic that this broker currently knows by that name is used.

import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { failure, isFailure, type Failure, type TopicName } from '@tidemark/core';
import {
  offsetMatchesTopicId,
  type CommittedOffset,
  type FetchedOffsets,
  type OffsetPartition,
} from '@tidemark/group';
import { findTopicIn } from '@tidemark/replica';

/** Committed offset of a group in one partition. */
export interface ResolvedOffset extends OffsetPartition {
  readonly committed: CommittedOffset | undefined;
  /** An open transaction may replace the offset. */
  readonly isPending: boolean;
  /**
   * No offset is committed, but the group has read a deleted topic with the same name, so it starts at the
   * beginning of the partition.
   */
  readonly startsAtBeginning: boolean;
  /** Set if the client specifies a topic id that this broker does not know or that has another name. */
  readonly rejection: Failure | undefined;
}

export type ResolvedOffsets = { readonly ok: true; readonly offsets: readonly ResolvedOffset[] } | Failure;

/** Names each field, because V8 takes microseconds for a spread, and a request can have 100,000 offsets. */
const resolved = (
  topic: TopicImage,
  { partition }: OffsetPartition,
  committed: CommittedOffset | undefined,
  isPending: boolean,
  startsAtBeginning = false,
): ResolvedOffset => ({
  topic: topic.name,
  topicId: topic.id,
  partition,
  committed,
  isPending,
  startsAtBeginning,
  rejection: undefined,
});

/**
 * Returns `topicPartition` with both the name and the ID of its topic, or an error if the partition does not
 * exist.
 */
export function resolveOffsetTopic<PartitionRef extends OffsetPartition>(
  image: MetadataImage,
  topicPartition: PartitionRef,
): PartitionRef | Failure {
  const { partition } = topicPartition;
  const topic = topicOf(image, topicPartition);
  if (isFailure(topic)) return topic;
  if (topic.partitions[partition] !== undefined)
    return { ...topicPartition, topic: topic.name, topicId: topic.id };
  const message = `topic ${topic.name} has no partition ${partition}: it has ${topic.partitions.length} partitions`;
  return failure('UNKNOWN_TOPIC_OR_PARTITION', message);
}

/**
 * Returns the committed offsets of the given partitions in the same order. `undefined` selects all existing
 * topics.
 */
export function resolveCommittedOffsets(
  image: MetadataImage,
  partitions: readonly OffsetPartition[] | undefined,
  fetch: (partitions: readonly OffsetPartition[] | undefined) => FetchedOffsets,
): ResolvedOffsets {
  if (partitions === undefined) return allOffsets(image, fetch(undefined));
  const topics = partitions.map((topicPartition) => topicOf(image, topicPartition));
  const names = partitions.map(({ topic, partition }, at) => {
    const found = topics[at]!;
    return isFailure(found) ? { topic, partition } : { topic: found.name, topicId: found.id, partition };
  });
  const fetched = fetch(names);
  if (!fetched.ok) return fetched;
  const offsets = partitions.map((topicPartition, index): ResolvedOffset => {
    const topic = topics[index]!;
    // A topic that does not exist has no committed offsets. If the client specified an id, another broker may
    // know the topic.
    if (isFailure(topic)) {
      const rejection = topicPartition.topicId === undefined ? undefined : topic;
      return {
        committed: undefined,
        isPending: false,
        startsAtBeginning: false,
        rejection,
        ...topicPartition,
      };
    }
    const { committed, isPending, isRecreated } = fetched.offsets[index]!;
    const matches = committed !== undefined && offsetMatchesTopicId(committed, topic.id);
    return resolved(
      topic,
      topicPartition,
      matches ? committed : undefined,
      isPending,
      !matches && isRecreated,
    );
  });
  return { ok: true, offsets };
}

function allOffsets(image: MetadataImage, fetched: FetchedOffsets): ResolvedOffsets {
  if (!fetched.ok) return fetched;
  const offsets: ResolvedOffset[] = [];
  for (const offset of fetched.offsets) {
    const { committed, isPending } = offset;
    const topic = image.topicByName(offset.topic);
    if (topic === undefined) continue;
    const matches = committed !== undefined && offsetMatchesTopicId(committed, topic.id);
    if (matches || isPending)
      offsets.push(resolved(topic, offset, matches ? committed : undefined, isPending));
  }
  return { ok: true, offsets };
}

function topicOf(
  image: MetadataImage,
  { topic, topicId }: Omit<OffsetPartition, 'partition'>,
): TopicImage | Failure {
  return findTopicIn(image, topic === '' ? undefined : (topic as TopicName), topicId);
}
