// Decides which parts of a cluster keep their state from the previous backup, because they depend on a partition that is offline.
// Contract: if the previous backup was consistent, it stays so when all other parts advance to the new cut.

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
  /** The metadata of the new cut. */
  readonly image: MetadataImage;
  readonly isIncluded: (topicId: TopicId) => boolean;
  readonly offline: readonly TopicIdPartition[];
  /** The transactions that the previous backup lacks. */
  readonly producers: readonly ProducerLink[];
  /** The partitions that have had scheduled records. */
  readonly scheduling: readonly TopicIdPartition[];
  readonly previousCuts: readonly Pick<PartitionCut, 'awaitedLogs' | 'partition' | 'topicId'>[];
  readonly previousShareStates: readonly SharePartitionId[];
}

/** For each part that is held back, an offline partition on which it depends. */
export type HeldParts = ReadonlyMap<string, TopicIdPartition>;

/** If `cause` is held back, so is `dependent`. */
type Dependency = readonly [cause: string, dependent: string];

export const producerPart = (producerId: number): string => `producer ${producerId}`;
/** Stands for all queues, so that a dependency on all of them takes one entry. */
const ALL_QUEUES = 'queues';

export function findHeldParts(facts: DependencyFacts): HeldParts {
  // The records of an excluded topic do not come back, so nothing can be inconsistent with them.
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
  // The iteration also visits the entries that it adds.
  for (const [part, offline] of held)
    for (const dependent of dependents.get(part) ?? [])
      if (!held.has(dependent)) held.set(dependent, offline);
  return held;
}

/** A transaction is in a backup with all its records and offsets, or not at all. */
function* transactions({ producers }: DependencyFacts): Iterable<Dependency> {
  for (const { producerId, written, needed } of producers) {
    yield* together(producerPart(producerId), written);
    for (const part of needed) yield [part, producerPart(producerId)];
  }
}

/** A job moves between the topics of its queue, so they all keep the same moment as its group. */
function* queues({ image }: DependencyFacts): Iterable<Dependency> {
  for (const { id: topicId, name, partitions } of image.topics()) {
    const groupId = image.queueOwning(name)?.queue.name;
    if (groupId === undefined) continue;
    yield* together(groupPart(groupId), topicParts(image, topicId));
    yield [ALL_QUEUES, groupPart(groupId)];
    if (name !== groupId) continue;
    yield* storedIn(image, OFFSETS_TOPIC, groupId, groupPart(groupId));
    // The state with the empty group ID has the cancelled jobs.
    for (const { partition } of partitions)
      for (const key of [groupId, ''].map((each) => shareStateKey({ groupId: each, topicId, partition })))
        yield* storedIn(image, SHARE_STATE_TOPIC, key, groupPart(groupId));
  }
}

/** A restored parent would wait for ever for a child that has already reported its outcome. */
function* flows({ image, previousCuts }: DependencyFacts): Iterable<Dependency> {
  for (const cut of previousCuts)
    for (const child of cut.awaitedLogs?.flatMap((id) => topicParts(image, id)) ?? [ALL_QUEUES])
      yield [partitionPart(cut), child];
}

/** A record must not count as finished without its dead letter, nor a dead letter as resent without its record. */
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

/** Scheduled and unroutable records move from a partition through `__schedules` to their destination. */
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

/** The partition of an internal topic that stores `key`. Empty if the topic does not exist. */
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
