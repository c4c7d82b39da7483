// DeleteQueue: deletes a queue with its topics and bindings, and stops other topics from keeping records for
// it.

import { text, uuid } from '@tidemark/codec';
import { RETENTION_GROUPS_CONFIG, retentionGroupsOf } from '@tidemark/config';
import { deadLetterTopicName, failure, jobEventsTopicName } from '@tidemark/core';
import { groupsBoundTo } from '../bindings/binding-rules.ts';
import { PLACEHOLDER_BINDING } from '../bindings/binding-table.ts';
import type { TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { queueNotFound } from '../queues/queue-parts.ts';
import { commandResult, defineCommand } from './command.ts';
import { topicDeletionRecords } from './delete-topics.ts';

/**
 * The ID keeps a repeated command from deleting a new queue with the same name. Errors: RESOURCE_NOT_FOUND,
 * TOPIC_DELETION_DISABLED, and POLICY_VIOLATION while another queue is bound to one of its topics.
 */
export const deleteQueue = defineCommand({
  type: 'deleteQueue',
  code: 93,
  fields: { name: text, id: uuid<string>() },
  response: {},
  handle: ({ name, id }, { image, config, nextOffset }) => {
    if (image.queue(name)?.id !== id) return queueNotFound(name);
    if (!config.get('delete.topic.enable')) return failure('TOPIC_DELETION_DISABLED');
    const own = [name, deadLetterTopicName(name), jobEventsTopicName(name)].flatMap(
      (topic) => image.topicByName(topic) ?? [],
    );
    for (const topic of own) {
      const other = groupsBoundTo(image, topic).find((each) => image.queue(each) !== undefined);
      if (other === undefined) continue;
      const message = `The queue ${other} is bound to ${topic.name}, and would lose that binding and its jobs from there. Unbind or delete that queue first.`;
      return failure('POLICY_VIOLATION', message);
    }
    const stays = (topic: TopicImage): boolean => !own.includes(topic);
    // Workers that still run are members of the group. Without any binding, they would get all records of a
    // topic that was bound.
    const unbound = image
      .boundTopics(name)
      .filter(stays)
      .flatMap(({ id: topicId }): readonly MetadataRecord[] => [
        { type: 'removeGroupBindings', topicId, groupId: name },
        { type: 'binding', topicId, groupId: name, id: `${nextOffset}`, value: PLACEHOLDER_BINDING },
      ]);
    return commandResult({}, [
      { type: 'removeQueue', name },
      ...unbound,
      ...[...image.topics()].filter(stays).flatMap((topic) => releaseRecords(topic, name)),
      ...topicDeletionRecords(image, own),
    ]);
  },
});

function releaseRecords({ id, configs }: TopicImage, queue: string): readonly MetadataRecord[] {
  const groups = retentionGroupsOf(configs.get(RETENTION_GROUPS_CONFIG));
  if (!groups.includes(queue)) return [];
  // Remove the override if no group remains, because an empty list would mean that an operator has switched
  // the setting off.
  const value = groups.filter((group) => group !== queue).join() || null;
  return [{ type: 'topicConfig', topicId: id, name: RETENTION_GROUPS_CONFIG, value }];
}
