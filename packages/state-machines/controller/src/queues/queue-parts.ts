// Checks and helpers that keep a queue intact when commands change or delete its topics.

import {
  eventLogRetention,
  hasRetentionGroup,
  queueTopicSettings,
  RETENTION_GROUPS_CONFIG,
  type ConfigOverrides,
} from '@tidemark/config';
import { failure, jobEventsTopicName, type Failure } from '@tidemark/core';
import { groupsBoundTo } from '../bindings/binding-rules.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import type { QueueImage } from './queue-table.ts';

/**
 * Returns the retention settings of a queue's event log. They are derived from the queue's settings and the
 * group defaults of its namespace, as these are at the time when the queue is changed.
 */
export const eventLogSettings = (image: MetadataImage, { name, settings }: QueueImage): ConfigOverrides =>
  eventLogRetention(new Map([...(image.namespaceOf(name)?.groupDefaults ?? []), ...settings]));

/** Stores a changed queue, with the settings of its event log that follow from it. */
export function queueRecords(image: MetadataImage, queue: QueueImage): readonly MetadataRecord[] {
  const topic = image.topicByName(jobEventsTopicName(queue.name));
  const changed = [...eventLogSettings(image, queue)].flatMap(([name, value]): MetadataRecord[] =>
    topic === undefined || topic.configs.get(name) === value
      ? []
      : [{ type: 'topicConfig', topicId: topic.id, name, value }],
  );
  return [...changed, { type: 'queue', ...queue }];
}

/**
 * If the topic belongs to a queue, returns `overrides` plus the settings that the queue requires, or
 * INVALID_CONFIG if the overrides could lose jobs. For other topics, returns `overrides` unchanged.
 */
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
  if (owner.role === 'job-events') {
    const stored = image.topicConfigs(topic);
    for (const [setting, derived] of eventLogSettings(image, owner.queue)) {
      const value = stored.get(setting) ?? derived;
      if ((all.get(setting) ?? value) !== value) {
        const message = `${setting} of ${topic} follows from the option keepFinished of its queue. To change it, run: tidemark queue alter ${name} --keep-finished DURATION --keep-finished-bytes SIZE`;
        return failure('INVALID_CONFIG', message);
      }
      all.set(setting, value);
    }
  }
  if (owner.role !== 'jobs' || hasRetentionGroup(all.get(RETENTION_GROUPS_CONFIG), name)) return all;
  const message = `${RETENTION_GROUPS_CONFIG} must contain ${name}, or retention would delete unfinished jobs of that queue. To limit them, run: tidemark queue alter ${name} --max-jobs N`;
  return failure('INVALID_CONFIG', message);
}

export function checkTopicDeletion(image: MetadataImage, topic: string): Failure | undefined {
  const owner = image.queueOwning(topic);
  if (owner === undefined) return undefined;
  const { name } = owner.queue;
  return failure(
    'POLICY_VIOLATION',
    `Topic ${topic} belongs to the queue ${name}. To delete it with all its jobs, also the dead ones, run: tidemark queue delete ${name}`,
  );
}

/**
 * Rejects new partitions for a queue's event log, and for a topic from which a queue runs jobs in key order.
 * With more partitions, a new job could overtake an unfinished job with the same key, which is in another
 * partition.
 */
export function checkAddedPartitions(image: MetadataImage, topic: TopicImage): Failure | undefined {
  const { name } = topic;
  if (image.queueOwning(name)?.role === 'job-events')
    return failure(
      'POLICY_VIOLATION',
      `${name} is the event log of a queue, which always has one partition.`,
    );
  const queue = [name, ...groupsBoundTo(image, topic)].find(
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

/** `conflict` says which existing topic or group the new queue would take over. */
export const adoptionRequired = (name: string, conflict: string): Failure =>
  failure(
    'INVALID_CONFIG',
    `There is no queue ${name}, and ${conflict}. Use another name. To make it part of a queue, with which it would also be deleted, run: tidemark queue create ${name} --adopt`,
  );
