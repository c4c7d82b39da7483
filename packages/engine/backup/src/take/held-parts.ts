// Decides which parts of a cluster (partitions, groups and producers) are held back: they keep their state
// from the previous backup because they depend, directly or indirectly, on an offline partition.
//
// If the previous backup was consistent, then so is the combination of these old parts with the current state
// of all other parts.

import type { MetadataImage } from '@tidemark/controller';
import { scheduleKey } from '@tidemark/coordinators';
import {
  coordinatorPartitionFor,
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  type TopicId,
  type TopicIdPartition,
} from '@tidemark/core';
import { shareStateKey, type SharePartitionId } from '@tidemark/queue';
import { groupPart, partitionPart, type PartitionCut, type ProducerLink } from '../backup-format.ts';

export interface DependencyFacts {
  /** The cluster's metadata at the moment of the new backup. */
  readonly image: MetadataImage;
  readonly isIncluded: (topicId: TopicId) => boolean;
  readonly offline: readonly TopicIdPartition[];
  /**
   * For each producer with transactions that the previous backup lacks, the partitions and groups that these
   * transactions touch.
   */
  readonly producers: readonly ProducerLink[];
  /** The partitions that have had scheduled records. */
  readonly scheduling: readonly TopicIdPartition[];
  readonly previousCuts: readonly Pick<PartitionCut, 'awaitedLogs' | 'partition' | 'topicId'>[];
  readonly previousShareStates: readonly SharePartitionId[];
}

/**
 * Map from each partition, group or producer that is carried over from the previous backup to an offline
 * partition on which it depends.
 */
export type HeldParts = ReadonlyMap<string, TopicIdPartition>;

/**
 * An edge of the dependency graph: if `cause` is carried over from the previous backup, `dependent` must be
 * carried over too.
 */
type Dependency = readonly [cause: string, dependent: string];

export const producerPart = (producerId: number): string => `producer ${producerId}`;
/**
 * A node of the dependency graph on which every queue depends, so that a single edge to this node can hold
 * back all queues.
 */
const ALL_QUEUES = 'queues';

export function findHeldParts(facts: DependencyFacts): HeldParts {
  // Ignore dependencies on and of topics that are excluded from backups. Their records are not restored, so
  // nothing can be inconsistent with them.
  const excluded = new Set(
    [...facts.image.topics()].flatMap(({ id }) => (facts.isIncluded(id) ? [] : topicParts(facts.image, id))),
  );
  const dependents = new Map<string, string[]>();
  for (const rule of [transactions, queues, flows, shareStates, schedules]) {
    for (const [cause, dependent] of rule(facts)) {
      if (excluded.has(cause) || excluded.has(dependent)) continue;
      if (dependents.get(cause)?.push(dependent) === undefined) dependents.set(cause, [dependent]);
    }
  }
  const held = new Map(facts.offline.map((each) => [partitionPart(each), each]));
  // This loop computes the transitive closure, because iterating over a Map also visits the entries that are
  // added meanwhile.
  for (const [part, offline] of held)
    for (const dependent of dependents.get(part) ?? [])
      if (!held.has(dependent)) held.set(dependent, offline);
  return held;
}

/**
 * Ties together everything that a producer's transactions touched, because a backup must contain either all
 * records and offsets of a transaction or none.
 */
function* transactions({ producers }: DependencyFacts): Iterable<Dependency> {
  for (const { producerId, written, needed } of producers) {
    yield* together(producerPart(producerId), written);
    for (const part of needed) yield [part, producerPart(producerId)];
  }
}

/**
 * Ties together the topics and the share group of each queue. Jobs move between these topics, so all of them
 * must be backed up at the same moment.
 */
function* queues({ image }: DependencyFacts): Iterable<Dependency> {
  for (const { id: topicId, name, partitions } of image.topics()) {
    const groupId = image.queueOwning(name)?.queue.name;
    if (groupId === undefined) continue;
    yield* together(groupPart(groupId), topicParts(image, topicId));
    yield [ALL_QUEUES, groupPart(groupId)];
    if (name !== groupId) continue;
    yield* storedIn(image, OFFSETS_TOPIC, groupId, groupPart(groupId));
    // The queue also depends on the share state with the empty group ID, which stores its cancelled jobs.
    for (const { partition } of partitions)
      for (const key of [groupId, ''].map((each) => shareStateKey({ groupId: each, topicId, partition })))
        yield* storedIn(image, SHARE_STATE_TOPIC, key, groupPart(groupId));
  }
}

/**
 * If a queue with waiting parent jobs is carried over from the previous backup, so are the queues of their
 * children. Otherwise, a restored parent would wait forever for a child that has already reported its
 * outcome.
 */
function* flows({ image, previousCuts }: DependencyFacts): Iterable<Dependency> {
  for (const cut of previousCuts)
    for (const child of cut.awaitedLogs?.flatMap((id) => topicParts(image, id)) ?? [ALL_QUEUES])
      yield [partitionPart(cut), child];
}

/**
 * Ties a share group to its dead-letter topic and to the partitions that it reads. Otherwise, a restored
 * record could count as finished while its dead letter is missing, or a dead letter as resent while the new
 * record is missing.
 */
function* shareStates({ image, previousShareStates }: DependencyFacts): Iterable<Dependency> {
  for (const groupId of image.configuredGroups())
    yield* together(groupPart(groupId), topicParts(image, image.deadLetterOwner(groupId)?.topicId));
  for (const id of previousShareStates) {
    if (image.deadLetterOwner(id.groupId) === undefined) continue;
    yield* together(groupPart(id.groupId), [partitionPart(id)]);
    yield* storedIn(image, OFFSETS_TOPIC, id.groupId, groupPart(id.groupId));
    yield* storedIn(image, SHARE_STATE_TOPIC, shareStateKey(id), groupPart(id.groupId));
  }
}

/**
 * Yields the dependencies of scheduled and unroutable records, which travel from their partition through
 * `__schedules` to a destination. If a later stop is carried over from the previous backup, the origin must
 * be too, or records in transit would be lost.
 */
function* schedules({ image, scheduling }: DependencyFacts): Iterable<Dependency> {
  for (const each of scheduling)
    yield* storedIn(image, SCHEDULES_TOPIC, scheduleKey(each), partitionPart(each));
  for (const { id } of image.topics()) {
    const targetId = image.unroutableTarget(id)?.targetId;
    if (targetId === undefined) continue;
    const route = `unroutable ${id}`;
    for (const origin of topicParts(image, id)) yield [route, origin];
    for (const { partition } of image.topicById(targetId)?.partitions ?? []) {
      const target = { topicId: targetId, partition };
      yield [partitionPart(target), route];
      yield* storedIn(image, SCHEDULES_TOPIC, scheduleKey(target), route);
    }
  }
}

function* together(one: string, others: readonly string[]): Iterable<Dependency> {
  for (const other of others) {
    yield [one, other];
    yield [other, one];
  }
}

/** `part` depends on the partition of the internal topic that stores `key`. */
function* storedIn(image: MetadataImage, topic: string, key: string, part: string): Iterable<Dependency> {
  for (const cause of coordinatorParts(image, topic, key)) yield [cause, part];
}

/**
 * Returns a list with the one partition of the internal `topic` that stores `key`, or an empty list if the
 * topic does not exist.
 */
export function coordinatorParts(image: MetadataImage, topic: string, key: string): readonly string[] {
  const internal = image.topicByName(topic);
  if (internal === undefined) return [];
  return [
    partitionPart({
      topicId: internal.id,
      partition: coordinatorPartitionFor(key, internal.partitions.length),
    }),
  ];
}

function topicParts(image: MetadataImage, topicId: TopicId | undefined): readonly string[] {
  const topic = topicId && image.topicById(topicId);
  return topic?.partitions.map(({ partition }) => partitionPart({ topicId: topic.id, partition })) ?? [];
}
