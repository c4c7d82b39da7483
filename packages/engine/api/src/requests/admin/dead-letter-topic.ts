// Brokers write the dead letters of a share group for its workers. To choose the topic, a client must
// therefore be allowed to write to it, and to read the topics that the group is known to consume.

import { DEAD_LETTER_TOPIC_CONFIG as SETTING, topicConfigOf } from '@tidemark/config';
import { effectiveConfig } from '@tidemark/controller';
import { failure, isInternalTopic, type Failure } from '@tidemark/core';
import type { Caller } from '../../access/caller.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { NodeContext } from '../../node-context.ts';
import { retainingTopics } from '../groups/retention-groups.ts';

/**
 * Returns an error if the changes set a dead-letter topic that is unsuitable or that the caller may not use.
 */
export function checkDeadLetterTopic(
  context: NodeContext,
  caller: Caller,
  groupId: string,
  changes: readonly { readonly name: string; readonly value?: string | undefined }[],
): Failure | undefined {
  const topic = changes.find(({ name }) => name === SETTING)?.value ?? '';
  // For a queue, the controller checks this setting. A queue's dead letters are not written with any client's
  // permissions.
  if (topic === '' || context.metadata.image.queue(groupId) !== undefined) return undefined;
  const denied = topicPermission(context, caller, 'write')({ topic, topicId: '' });
  if (denied !== undefined) return denied;
  if (isInternalTopic(topic)) {
    return failure('INVALID_CONFIG', `${SETTING} is ${topic}, which is an internal topic. Use another one.`);
  }
  const { image } = context.metadata;
  if (image.topicByName(topic) === undefined) {
    return failure('INVALID_CONFIG', `${SETTING}: topic ${topic} does not exist. Create it first.`);
  }
  // Brokers will write the dead letters with this caller's permissions. If the caller could not read a source
  // topic, dead-lettering would pause for the whole group.
  for (const source of [image.topicByName(groupId), ...retainingTopics(image, groupId)]) {
    if (source === undefined || source.name === topic) continue;
    const unreadable = topicPermission(context, caller, 'read')({ topic: source.name, topicId: '' });
    if (unreadable === undefined) continue;
    const why = `the client that sets ${SETTING} must be allowed to read the records of the group`;
    return failure(unreadable.error, `${unreadable.message}: ${why}`);
  }
  const policy = topicConfigOf(effectiveConfig(image, context.config), image.topicConfigs(topic)).get(
    'cleanup.policy',
  );
  if (!policy.includes('compact')) return undefined;
  // Compaction removes all but the last dead letter of a key, and records without a key are rejected.
  const message = `${SETTING}: topic ${topic} has cleanup.policy=${policy.join()}, which loses dead letters. Use a topic with cleanup.policy=delete.`;
  return failure('INVALID_CONFIG', message);
}
