// Matches committed offsets with topics by id. The name of a deleted topic can be reused, and an offset of the old topic would skip or
// repeat records in the new one.
//
// Contract: an offset is committed only with the id of an existing topic, and returned only for that topic. If a client omits the id, the
// topic that this broker currently knows by that name is used.

import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { failure, isFailure, type Failure, type TopicName } from '@tidemark/core';
import { isOfTopic, type CommittedOffset, type FetchedOffsets, type OffsetPlace } from '@tidemark/group';
import { findTopicIn } from '@tidemark/replica';

/** Committed offset of a group in one partition. */
export interface ServedOffset extends OffsetPlace {
  readonly committed: CommittedOffset | undefined;
  /** An open transaction may replace the offset. */
  readonly isPending: boolean;
  /** No offset is committed, but the group has read a deleted topic with the same name, so it starts at the beginning of the partition. */
  readonly startsAtBeginning: boolean;
  /** Set if the client specifies a topic id that this broker does not know or that has another name. */
  readonly refused: Failure | undefined;
}

export type ServedOffsets = { readonly ok: true; readonly offsets: readonly ServedOffset[] } | Failure;

const NO_OFFSET = { committed: undefined, isPending: false, startsAtBeginning: false } as const;

/** Returns the place of an offset with the name and id of its topic, or an error if the partition does not exist. */
export function withTopic<Place extends OffsetPlace>(image: MetadataImage, place: Place): Place | Failure {
  const { partition } = place;
  const topic = topicOf(image, place);
  if (isFailure(topic)) return topic;
  if (topic.partitions[partition] !== undefined) return { ...place, topic: topic.name, topicId: topic.id };
  const message = `topic ${topic.name} has no partition ${partition}: it has ${topic.partitions.length} partitions`;
  return failure('UNKNOWN_TOPIC_OR_PARTITION', message);
}

/** Returns the committed offsets of the given partitions in the same order. `undefined` selects all existing topics. */
export function servedOffsets(
  image: MetadataImage,
  places: readonly OffsetPlace[] | undefined,
  fetch: (partitions: readonly OffsetPlace[] | undefined) => FetchedOffsets,
): ServedOffsets {
  if (places === undefined) return allOffsets(image, fetch(undefined));
  const topics = places.map((place) => topicOf(image, place));
  const names = places.map(({ topic, partition }, at) => {
    const found = topics[at]!;
    return isFailure(found) ? { topic, partition } : { topic: found.name, topicId: found.id, partition };
  });
  const fetched = fetch(names);
  if (!fetched.ok) return fetched;
  const offsets = places.map((place, index): ServedOffset => {
    const topic = topics[index]!;
    // A topic that does not exist has no committed offsets. If the client specified an id, another broker may know the topic.
    if (isFailure(topic)) {
      const refused = place.topicId === undefined ? undefined : topic;
      return { ...place, ...NO_OFFSET, refused };
    }
    const { committed, isPending, isRecreated } = fetched.offsets[index]!;
    const isMeant = committed !== undefined && isOfTopic(committed, topic.id);
    const at = { topic: topic.name, topicId: topic.id, partition: place.partition };
    if (isMeant) return { ...at, committed, isPending, startsAtBeginning: false, refused: undefined };
    return { ...at, committed: undefined, isPending, startsAtBeginning: isRecreated, refused: undefined };
  });
  return { ok: true, offsets };
}

function allOffsets(image: MetadataImage, fetched: FetchedOffsets): ServedOffsets {
  if (!fetched.ok) return fetched;
  const offsets = fetched.offsets.flatMap(({ topic, partition, committed, isPending }): ServedOffset[] => {
    const id = image.topicByName(topic)?.id;
    const isMeant = committed !== undefined && isOfTopic(committed, id);
    if (id === undefined || !(isMeant || isPending)) return [];
    const at = { topic, partition, topicId: id };
    const offset = isMeant ? committed : undefined;
    return [{ ...at, committed: offset, isPending, startsAtBeginning: false, refused: undefined }];
  });
  return { ok: true, offsets };
}

function topicOf(
  image: MetadataImage,
  { topic, topicId }: Omit<OffsetPlace, 'partition'>,
): TopicImage | Failure {
  return findTopicIn(image, topic === '' ? undefined : (topic as TopicName), topicId);
}
