// The settings that the topics and the group of a queue get, and the rules with which other commands leave a queue intact.

import {
  DEAD_LETTER_TOPIC_CONFIG,
  hasRetentionGroup,
  RETENTION_GROUPS_CONFIG,
  type ConfigOverrides,
} from '@tidemark/config';
import { deadLetterTopicName, failure, type Failure, type QueueTopicRole } from '@tidemark/core';
import { activeBindings } from '../bindings/binding-table.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';

/** Dead letters are larger than their jobs, whose topic may allow more than the default. */
const MAX_DEAD_LETTER_BYTES = 8 * 1024 * 1024;
/** Requests have timed out long before. */
const REPLY_RETENTION_MS = 3_600_000;

/** These settings of its group cannot be changed. */
export const fixedGroupSettings = (queue: string): ConfigOverrides =>
  new Map([
    ['share.auto.offset.reset', 'earliest'],
    ['share.isolation.level', 'read_committed'],
    [DEAD_LETTER_TOPIC_CONFIG, deadLetterTopicName(queue)],
  ]);

/** A topic of a queue gets these overrides when it becomes one, and again if they are removed. The defaults of the cluster could lose jobs. */
export function queueTopicSettings(queue: string, role: QueueTopicRole): ConfigOverrides {
  const own = {
    jobs: { [RETENTION_GROUPS_CONFIG]: queue },
    'dead-letters': {
      'retention.ms': '-1',
      'retention.bytes': '-1',
      'max.message.bytes': `${MAX_DEAD_LETTER_BYTES}`,
    },
    replies: { 'retention.ms': `${REPLY_RETENTION_MS}` },
  }[role];
  return new Map([['cleanup.policy', 'delete'], ...Object.entries<string>(own)]);
}

/** `overrides` with the missing settings of a queue's topic, or INVALID_CONFIG if they would lose jobs. Other topics keep `overrides`. */
export function withQueueTopicSettings(
  image: MetadataImage,
  topic: string,
  overrides: ConfigOverrides,
): ConfigOverrides | Failure {
  const owner = image.queueOwning(topic);
  if (owner === undefined) return overrides;
  const { name } = owner.queue;
  const all = new Map([...queueTopicSettings(name, owner.role), ...overrides]);
  if (all.get('cleanup.policy') !== 'delete') {
    const message = `${topic} belongs to the queue ${name}, so its cleanup.policy is always delete. Use another topic.`;
    return failure('INVALID_CONFIG', message);
  }
  if (owner.role !== 'jobs' || hasRetentionGroup(all.get(RETENTION_GROUPS_CONFIG), name)) return all;
  const message = `${RETENTION_GROUPS_CONFIG} must contain ${name}, or retention would delete unfinished jobs of that queue. To limit them, run: tidemark queue alter ${name} --max-jobs N`;
  return failure('INVALID_CONFIG', message);
}

/** The topic for replies can be deleted alone, because the next request creates it again. */
export function checkTopicDeletion(image: MetadataImage, topic: string): Failure | undefined {
  const owner = image.queueOwning(topic);
  if (owner === undefined || owner.role === 'replies') return undefined;
  const { name } = owner.queue;
  return failure(
    'POLICY_VIOLATION',
    `Topic ${topic} belongs to the queue ${name}. To delete it with all its jobs, also the dead ones, run: tidemark queue delete ${name}`,
  );
}

/** With more partitions, a new job would overtake an unfinished one with the same key, which is in another partition. */
export function checkAddedPartitions(image: MetadataImage, { id, name }: TopicImage): Failure | undefined {
  const bound = [...(image.bindings(id)?.entries() ?? [])].flatMap(([groupId, bindings]) =>
    activeBindings(bindings).length > 0 ? [groupId] : [],
  );
  const queue = [name, ...bound].find(
    (each) => image.queue(each) !== undefined && image.groupConfigs(each).get('share.order') === 'key',
  );
  if (queue === undefined) return undefined;
  return failure(
    'POLICY_VIOLATION',
    `The queue ${queue} runs jobs with the same key in order, and more partitions of ${name} would break that order. If its jobs have no keys, or none is unfinished, first run: tidemark group alter ${queue} --set share.order=none, and unset it afterwards.`,
  );
}

export const queueNotFound = (name: string): Failure =>
  failure('RESOURCE_NOT_FOUND', `The queue ${name.slice(0, 249)} does not exist.`);
