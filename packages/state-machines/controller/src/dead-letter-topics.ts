// Rules for commands that affect the dead-letter topic of a group.

import type { Owner } from '@tidemark/codec';
import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import { failure, type Failure, type TopicId } from '@tidemark/core';
import type { MetadataImage } from './image/metadata-image.ts';
import type { MetadataRecord } from './metadata-record.ts';

/**
 * Returns the records that update the owner of a group's dead-letter topic. Call it when a command sets the
 * dead-letter topic, even to its current value, or removes the setting.
 */
export function deadLetterOwnerRecords(
  image: MetadataImage,
  groupId: string,
  topic: string | undefined,
  owner: Owner | undefined,
): readonly MetadataRecord[] | Failure {
  const known = image.deadLetterOwner(groupId);
  if (topic === undefined || topic === '' || owner === undefined) {
    return known === undefined ? [] : [{ type: 'removeDeadLetterOwner', groupId }];
  }
  const topicId = image.topicByName(topic)?.id;
  if (topicId === undefined) {
    return failure(
      'INVALID_CONFIG',
      `${DEAD_LETTER_TOPIC_CONFIG}: topic ${topic} does not exist. Create it first.`,
    );
  }
  const queue = image.queueOwning(topic);
  if (queue !== undefined && queue.role !== 'jobs') {
    const message = `${DEAD_LETTER_TOPIC_CONFIG}: topic ${topic} belongs to the queue ${queue.queue.name}. Use another topic.`;
    return failure('INVALID_CONFIG', message);
  }
  const fields = ['principal', 'host', 'clientId'] as const;
  const isSame = known?.topicId === topicId && fields.every((field) => known.owner[field] === owner[field]);
  return isSame ? [] : [{ type: 'deadLetterOwner', groupId, owner, topicId }];
}

/**
 * Returns the records that point groups to the new ID of a recreated dead-letter topic, so that the topic
 * continues to receive their dead letters. This happens only if the creator is the user who configured the
 * dead-letter topic.
 */
export function deadLetterRecreationRecords(
  image: MetadataImage,
  created: ReadonlyMap<string, TopicId>,
  creator: string | undefined,
): readonly MetadataRecord[] {
  if (creator === undefined || created.size === 0) return [];
  return image.configuredGroups().flatMap((groupId): readonly MetadataRecord[] => {
    const topicId = created.get(deadLetterTopicOf(image, groupId));
    const owner = image.deadLetterOwner(groupId)?.owner;
    if (topicId === undefined || owner?.principal !== creator) return [];
    return [{ type: 'deadLetterOwner', groupId, owner, topicId }];
  });
}

/**
 * Rejects compaction for a dead-letter topic. Compaction would remove all but the last dead letter of a key,
 * and dead letters without a key would be rejected.
 */
export function checkCleanupPolicy(image: MetadataImage, topic: string, policy: string): Failure | undefined {
  if (!policy.includes('compact')) return undefined;
  const groupId = image.configuredGroups().find((each) => deadLetterTopicOf(image, each) === topic);
  if (groupId === undefined) return undefined;
  const message = `cleanup.policy=${policy} would lose dead letters: ${topic} is the dead-letter topic of group ${groupId.slice(0, 64)}. Change ${DEAD_LETTER_TOPIC_CONFIG} of the group first.`;
  return failure('INVALID_CONFIG', message);
}

const deadLetterTopicOf = (image: MetadataImage, groupId: string): string =>
  image.groupConfigs(groupId).get(DEAD_LETTER_TOPIC_CONFIG) ?? '';
