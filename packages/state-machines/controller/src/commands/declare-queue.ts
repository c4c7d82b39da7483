// DeclareQueue: creates a queue with everything that it needs, or merges the options in the code of a process
// into an existing one. It can be repeated.
//
// Existing topics and bindings become part of a new queue only with `adopt`, because their records become
// jobs, and deleting the queue deletes them. The event log is always new, because brokers trust its records.

import { flag, listOf, text } from '@tidemark/codec';
import {
  DEAD_LETTER_TOPIC_CONFIG,
  fixedGroupSettings,
  lacksRetentionGroup,
  queueTopicSettings,
  REMOTE_STORAGE_CONFIG,
  RETENTION_GROUPS_CONFIG,
  retentionGroupsOf,
  topicConfigOf,
} from '@tidemark/config';
import {
  deadLetterTopicName,
  failure,
  isFailure,
  jobEventsTopicName,
  parseQueueTopicName,
  queueNameProblem,
  type Failure,
  type QueueTopicRole,
} from '@tidemark/core';
import { hasOnlyPlaceholder } from '../bindings/binding-rules.ts';
import { effectiveConfig } from '../brokers/safest-defaults.ts';
import { int64, signedVarint } from '../field-codecs.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { ConfiguredGroupQuota } from '../namespaces/configured-group-quota.ts';
import { originalReplicas } from '../image/partition-image.ts';
import { alteredQueue, configChange, declaredQueue } from '../queues/queue-changes.ts';
import { adoptionRequired, eventLogSettings, queueRecords } from '../queues/queue-parts.ts';
import type { QueueImage } from '../queues/queue-table.ts';
import { hasTieredJobs, queueTieringRecords } from '../queues/queue-tiering.ts';
import { commandResult, defineCommand, type CommandContext } from './command.ts';
import { createTopics, generateTopicId } from './create-topics.ts';

/**
 * Errors: INVALID_TOPIC_EXCEPTION, INVALID_CONFIG, TOPIC_AUTHORIZATION_FAILED, POLICY_VIOLATION, and those of
 * `createTopics`.
 */
export const declareQueue = defineCommand({
  type: 'declareQueue',
  code: 91,
  fields: {
    name: text,
    /** The two counts apply to a new topic. 0 selects the default. */
    partitionCount: signedVarint,
    replicationFactor: signedVarint,
    changes: listOf(configChange),
    /** How long ago the declaring process has started. */
    ageMs: int64<number>(),
    /** Leaves an existing queue unchanged. The changes count as those of an operator. */
    createOnly: flag,
    /** Lets a new queue take over existing topics with its names, and the bindings of its group. */
    adopt: flag,
    /** Whether the client may create the queue, and the existing topics whose settings it may change. */
    mayCreate: flag,
    alterableTopics: listOf(text),
    validateOnly: flag,
  },
  response: { isCreated: flag },
  growth: ({ name }, image) => (image.queue(name) === undefined ? 'new' : 'existing'),
  handle: (command, context) => {
    const { name, changes, ageMs, createOnly, validateOnly } = command;
    const { image, wallMs: nowMs } = context;
    const existing = image.queue(name);
    if (existing !== undefined && createOnly) return commandResult({ isCreated: false });
    const before = existing ?? newQueue(name, context);
    const queue = createOnly
      ? alteredQueue(before, changes, nowMs)
      : declaredQueue(before, changes, { nowMs, ageMs });
    if (isFailure(queue)) return queue;
    const parts = existing === undefined ? newParts(command, queue, context) : [];
    if (isFailure(parts)) return parts;
    const records = queue === existing || validateOnly ? [] : [...parts, ...queueRecords(image, queue)];
    return commandResult({ isCreated: existing === undefined }, records);
  },
});

interface Declaration {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly adopt: boolean;
  readonly mayCreate: boolean;
  readonly alterableTopics: readonly string[];
}

/** Returns a new queue, which inherits the settings of the group with the same name. */
const newQueue = (name: string, { image, prng }: CommandContext): QueueImage => ({
  name,
  id: generateTopicId(prng, image),
  settings: new Map([...image.groupOverrides(name), ...fixedGroupSettings(name)]),
  history: [],
});

function newParts(
  declaration: Declaration,
  queue: QueueImage,
  context: CommandContext,
): readonly MetadataRecord[] | Failure {
  const { name, adopt, mayCreate, alterableTopics } = declaration;
  const { image } = context;
  const problem = queueNameProblem(name);
  if (problem !== undefined)
    return failure('INVALID_TOPIC_EXCEPTION', `The queue name ${name.slice(0, 249)} ${problem}.`);
  if (!mayCreate) return failure('TOPIC_AUTHORIZATION_FAILED', `The queue ${name} does not exist any more.`);
  const events = jobEventsTopicName(name);
  if (image.topicByName(events) !== undefined) {
    const message = `The queue ${name} needs the name ${events} for its event log, but that topic exists. Use another name, or delete the topic first.`;
    return failure('INVALID_CONFIG', message);
  }
  const taken = adopt ? undefined : checkNamesUnused(image, name);
  if (taken !== undefined) return taken;
  const adopted = topicsToAdopt(image, name);
  const foreign = adopted.find(({ topic }) => !alterableTopics.includes(topic.name));
  if (foreign !== undefined) {
    const message = `Topic ${foreign.topic.name} already exists. To make it part of the queue ${name}, a user with alter-configs on that topic must run: tidemark queue create ${name} --adopt`;
    return failure('TOPIC_AUTHORIZATION_FAILED', message);
  }
  const created =
    checkDeadLetterTopic(image, name) ??
    adopted.map((each) => checkNotCompacted(context, name, each)).find(isFailure) ??
    new ConfiguredGroupQuota(image).admit(name) ??
    missingTopics(declaration, queue, context);
  if (isFailure(created)) return created;
  return [
    ...created,
    ...adopted.flatMap((each) => adoptionRecords(name, each)),
    ...(hasTieredJobs(image, name) ? queueTieringRecords(context, name) : []),
    ...groupRemovals(image, name),
  ];
}

function checkNamesUnused(image: MetadataImage, queue: string): Failure | undefined {
  const topic = image.topicByName(queue) ?? image.topicByName(deadLetterTopicName(queue));
  if (topic !== undefined) return adoptionRequired(queue, `the topic ${topic.name} already exists`);
  // A deleted queue leaves placeholders, which must not keep it from being created again.
  const isBound = image.boundTopics(queue).some(({ id }) => !hasOnlyPlaceholder(image, id, queue));
  return isBound ? adoptionRequired(queue, `the group ${queue} already has bindings`) : undefined;
}

interface Adoption {
  readonly topic: TopicImage;
  readonly role: QueueTopicRole | 'bound';
}

/** The existing topics whose settings change when the queue is created. */
export function topicsToAdopt(image: MetadataImage, queue: string): readonly Adoption[] {
  const names = { jobs: queue, 'dead-letters': deadLetterTopicName(queue) };
  const own = Object.entries(names).flatMap(([role, name]) => {
    const topic = image.topicByName(name);
    return topic === undefined ? [] : [{ topic, role: role as QueueTopicRole }];
  });
  const bound = image
    .boundTopics(queue)
    .filter(
      (topic) => !Object.values(names).includes(topic.name) && !hasOnlyPlaceholder(image, topic.id, queue),
    )
    .filter(({ configs }) => lacksRetentionGroup(configs.get(RETENTION_GROUPS_CONFIG), queue));
  return [...own, ...bound.map((topic) => ({ topic, role: 'bound' }) as const)];
}

function adoptionRecords(queue: string, { topic, role }: Adoption): readonly MetadataRecord[] {
  const settings = new Map(role === 'bound' ? [] : queueTopicSettings(queue, role));
  // Turn off time-based retention, because it would also delete the adopted topic's records that are not dead
  // letters of this queue.
  if (role === 'dead-letters') settings.set('retention.ms', '-1');
  if (role === 'bound' || role === 'jobs') {
    const groups = retentionGroupsOf(topic.configs.get(RETENTION_GROUPS_CONFIG));
    settings.set(RETENTION_GROUPS_CONFIG, [...new Set([...groups, queue])].join());
  }
  return [...settings].map(([name, value]) => ({ type: 'topicConfig', topicId: topic.id, name, value }));
}

function checkNotCompacted(
  { config, image }: CommandContext,
  queue: string,
  { topic, role }: Adoption,
): Failure | undefined {
  const defaults = effectiveConfig(image, config);
  if (role === 'bound' || !topicConfigOf(defaults, topic.configs).get('cleanup.policy').includes('compact'))
    return undefined;
  const message = `Topic ${topic.name} is compacted, so it cannot be part of the queue ${queue}. Use another name, or set cleanup.policy=delete first.`;
  return failure('INVALID_CONFIG', message);
}

/**
 * Rejects a new queue in two cases:
 * - Its group writes dead letters to another topic. Those dead letters would no longer be listed.
 * - Another group writes to the queue's dead-letter topic. That group's dead letters would be deleted with
 *   the queue.
 */
function checkDeadLetterTopic(image: MetadataImage, queue: string): Failure | undefined {
  const own = deadLetterTopicName(queue);
  // Other groups are checked only if the dead-letter topic exists, because their setting can name only a
  // topic that has existed.
  const groups = image.topicByName(own) === undefined ? [queue] : image.configuredGroups();
  for (const groupId of groups) {
    const topic = image.groupOverrides(groupId).get(DEAD_LETTER_TOPIC_CONFIG) ?? '';
    if (topic === '' || (groupId === queue) === (topic === own)) continue;
    const message = `The queue ${queue} needs ${own} for its own dead letters, but group ${groupId.slice(0, 249)} has ${DEAD_LETTER_TOPIC_CONFIG}=${topic}. Use another name, or change that setting first.`;
    return failure('INVALID_CONFIG', message);
  }
  return undefined;
}

function missingTopics(
  { name, partitionCount, replicationFactor }: Declaration,
  queue: QueueImage,
  context: CommandContext,
): readonly MetadataRecord[] | Failure {
  const { image } = context;
  const [first] = image.topicByName(name)?.partitions ?? [];
  const topic = (topicName: string, role: QueueTopicRole, count: number) => ({
    name: topicName,
    partitionCount: count,
    replicationFactor: first === undefined ? replicationFactor : originalReplicas(first).length,
    assignments: [],
    configs: new Map([
      ...queueTopicSettings(name, role),
      ...(role === 'job-events' ? eventLogSettings(image, queue) : []),
      ...(hasTieredJobs(image, name) ? [[REMOTE_STORAGE_CONFIG, 'true'] as const] : []),
    ]),
  });
  const topics = [
    topic(name, 'jobs', partitionCount),
    topic(deadLetterTopicName(name), 'dead-letters', 1),
    topic(jobEventsTopicName(name), 'job-events', 1),
  ].filter((each) => image.topicByName(each.name) === undefined);
  const created = createTopics.handle({ topics, validateOnly: false }, context);
  if (!created.ok) return created;
  const failed = created.response.topics.find(isFailure);
  return isFailure(failed)
    ? failure(failed.error, failed.message)
    : withEventsBesideJobs(name, created.records);
}

/**
 * Gives the event log the replicas of the first partition of a new topic for jobs. Its events then need no
 * call to another broker.
 */
function withEventsBesideJobs(queue: string, records: readonly MetadataRecord[]): readonly MetadataRecord[] {
  const firstPartition = (name: string) => {
    const topicId = records.flatMap((each) =>
      each.type === 'topic' && each.name === name ? [each.topicId] : [],
    )[0];
    return records.flatMap((each) =>
      each.type === 'partition' && each.topicId === topicId ? [each] : [],
    )[0];
  };
  const [jobs, events] = [firstPartition(queue), firstPartition(jobEventsTopicName(queue))];
  if (jobs === undefined || events === undefined) return records;
  return records.map((each) => (each === events ? { ...jobs, topicId: events.topicId } : each));
}

/**
 * The queue record replaces the settings of the group. Bindings to its own topics would hide jobs or repeat
 * dead ones.
 */
function groupRemovals(image: MetadataImage, groupId: string): readonly MetadataRecord[] {
  const obsolete = image
    .boundTopics(groupId)
    .filter(
      (topic) =>
        parseQueueTopicName(topic.name).queue === groupId || hasOnlyPlaceholder(image, topic.id, groupId),
    );
  return [
    ...[...image.groupOverrides(groupId).keys()].map(
      (name) => ({ type: 'groupConfig', groupId, name, value: null }) as const,
    ),
    ...(image.deadLetterOwner(groupId) ? [{ type: 'removeDeadLetterOwner', groupId } as const] : []),
    ...obsolete.map(({ id }) => ({ type: 'removeGroupBindings', topicId: id, groupId }) as const),
  ];
}
