// DeleteTopics: deletes topics by name, id or both, which must match. A client that gives the id cannot
// accidentally delete a new topic with the same name (KIP-516).

import { listOf, optional, struct, text, topicName, uuid, type CodecValue } from '@tidemark/codec';
import { failure, isInternalTopic, type Failure, type TopicId, type TopicName } from '@tidemark/core';
import { resultCodec } from '../field-codecs.ts';
import { deletedTopicTable, MAX_DELETED_TOPICS } from '../image/deleted-topics.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { checkTopicDeletion } from '../queues/queue-parts.ts';
import { retirementRecords } from '../tiering/tiering-rules.ts';
import { defineCommand, commandResult } from './command.ts';

/** A topic name, id or both. If both are given, they must match. */
const nameOrId = { name: optional(text), topicId: optional(uuid<TopicId>()) };
const deleteTopic = struct(nameOrId);
export type DeleteTopic = CodecValue<typeof deleteTopic>;
const topicResult = resultCodec({ name: topicName, topicId: uuid<TopicId>() }, nameOrId);

export const deleteTopics = defineCommand({
  type: 'deleteTopics',
  code: 12,
  fields: { topics: listOf(deleteTopic) },
  response: { topics: listOf(topicResult) },
  handle: ({ topics }, { image, config }) => {
    const found = topics.map((topic) =>
      config.get('delete.topic.enable') ? findTopic(topic, image) : failure('TOPIC_DELETION_DISABLED'),
    );
    const times = new Map<TopicId, number>();
    for (const topic of found) if ('id' in topic) times.set(topic.id, (times.get(topic.id) ?? 0) + 1);
    const results = found.map((topic, index): CodecValue<typeof topicResult> => {
      if (!('id' in topic)) return { ...topic, ...topics[index] };
      if (times.get(topic.id)! > 1) {
        const message = `The request contains topic ${topic.name} more than once.`;
        return { ...failure('INVALID_REQUEST', message), name: topic.name, topicId: topic.id };
      }
      return { ok: true, name: topic.name, topicId: topic.id };
    });
    const deleted = results.flatMap((result) => (result.ok ? [image.topicById(result.topicId)!] : []));
    return commandResult({ topics: results }, topicDeletionRecords(image, deleted));
  },
});

export const topicDeletionRecords = (
  image: MetadataImage,
  topics: readonly TopicImage[],
): readonly MetadataRecord[] => [
  ...topics.flatMap(({ id }) => retirementRecords(image, id)),
  ...topics.map(({ id }) => ({ type: 'removeTopic', topicId: id }) as const),
  ...rememberDeleted(new Set(topics.map(({ name }) => name)), image),
];

/** The records that remember these deletions, and forget the oldest ones beyond the limit. */
function rememberDeleted(names: ReadonlySet<TopicName>, image: MetadataImage): readonly MetadataRecord[] {
  const { nextProducerId, offset: imageOffset } = image;
  if (names.size === 0 || nextProducerId === 0) return [];
  const others = [...deletedTopicTable.of(image.parts).values()].filter(({ name }) => !names.has(name));
  const excess = others.length + names.size - MAX_DELETED_TOPICS;
  const oldest = excess > 0 ? others.sort((a, b) => a.imageOffset - b.imageOffset).slice(0, excess) : [];
  return [
    ...oldest.map(({ name }) => ({ type: 'removeDeletedTopic', name }) as const),
    ...[...names].map((name) => ({ type: 'deletedTopic', name, nextProducerId, imageOffset }) as const),
  ];
}

function findTopic({ name, topicId }: DeleteTopic, image: MetadataImage): TopicImage | Failure {
  if (name === undefined && topicId === undefined) {
    return failure('INVALID_REQUEST', 'Specify the name or the ID of the topic to delete.');
  }
  const topic = topicId === undefined ? image.topicByName(name!) : image.topicById(topicId);
  if (topic === undefined) {
    return topicId === undefined
      ? failure('UNKNOWN_TOPIC_OR_PARTITION', `Topic ${name} does not exist.`)
      : failure('UNKNOWN_TOPIC_ID', `There is no topic with the ID ${topicId}.`);
  }
  if (name !== undefined && name !== topic.name) {
    return failure(
      'INCONSISTENT_TOPIC_ID',
      `The ID ${topic.id} belongs to topic ${topic.name}, not ${name}.`,
    );
  }
  if (isInternalTopic(topic.name)) {
    const message = `${topic.name} cannot be deleted, because it stores groups or transactions of the cluster.`;
    return failure('INVALID_TOPIC_EXCEPTION', message);
  }
  return checkTopicDeletion(image, topic.name) ?? topic;
}
