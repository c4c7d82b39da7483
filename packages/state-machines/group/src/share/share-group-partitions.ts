// The partitions that a share group reads. Before members get a partition, the runtime creates its share
// state at the position where the group starts: where the log was when the group first heard of the partition
// (`share.auto.offset.reset`), or the beginning if the partition was created later.

import { failure, type TimestampMs } from '@tidemark/core';
import type { InitializingTopic, ShareGroupPartitions } from '../consumer/consumer-group-record.ts';
import { maybeBumpGroupEpoch, reconcileGroup } from '../consumer/group-reconciliation.ts';
import type { ConsumerContext, LiveGroup } from '../consumer/live-group.ts';
import { partitionKey, type PartitionKey, type PartitionSet } from '../consumer/partition-key.ts';
import type { GroupId } from '../group-ids.ts';
import type { ShareGroupTopic, ChangeSharesRequest } from '../group-request.ts';

/** A partition whose share state does not exist yet. */
export interface UninitializedShare extends Omit<ShareGroupTopic, 'partitions'> {
  readonly partition: number;
  readonly heardAtMs: TimestampMs;
}

export interface UninitializedShares {
  readonly groupId: GroupId;
  /** The group epoch. It is the epoch of the new states, which replaces earlier ones. */
  readonly stateEpoch: number;
  readonly partitions: readonly UninitializedShare[];
}

/**
 * Adds the partitions that the group has not heard of. `isCreated`: they were found because topics have
 * changed, so the group had subscribed to them before they existed.
 */
export function addShareGroupPartitions(live: LiveGroup, isCreated: boolean, context: ConsumerContext): void {
  const { state } = live;
  if (!state.isShare) return;
  const { initializing, initialized, deleting } = state.shared;
  const all = [...initializing, ...initialized];
  const known = partitionsOf(all);
  const readNames = new Set(all.map(({ topic }) => topic));
  const subscribed = state.subscribedTopics();
  const added = [...subscribed].sort().flatMap((name): InitializingTopic[] => {
    const topic = context.topics.byName(name);
    if (topic === undefined) return [];
    const indexes = Array.from({ length: topic.partitionCount }, (_, partition) => partition);
    const partitions = indexes.filter((partition) => !known.has(partitionKey(topic.id, partition)));
    if (partitions.length === 0) return [];
    // Partitions that were created after the group subscribed are read from the beginning. This includes the
    // partitions of a topic that was deleted and created again.
    const isLater = isCreated || readNames.has(name);
    const heardAtMs = isLater ? 0 : context.time.timestampMs;
    return [{ topicId: topic.id, topic: name, partitions, heardAtMs }];
  });
  if (added.length === 0) return;
  const addedNames = new Set(added.map(({ topic }) => topic));
  // A deleted topic is remembered until another one has its name, or until the group does not subscribe to
  // it.
  const isCurrent = ({ topicId, topic }: Pick<ShareGroupTopic, 'topicId' | 'topic'>): boolean =>
    context.topics.byId(topicId) !== undefined || (subscribed.has(topic) && !addedNames.has(topic));
  write(live, context, {
    initializing: [...initializing.filter(isCurrent), ...added],
    initialized: initialized.filter(isCurrent),
    deleting: deleting.filter((topic) => isCurrent(topic) && !addedNames.has(topic.topic)),
  });
}

function write(live: LiveGroup, context: ConsumerContext, value: ShareGroupPartitions): void {
  live.write({ type: 'sharedPartitions', groupId: live.state.groupId, value }, context);
}

/**
 * Returns the group's partitions that have no share state yet, or undefined if there are none. Partitions of
 * deleted topics are left out.
 */
export function uninitializedShares(
  { state }: LiveGroup,
  { topics }: Pick<ConsumerContext, 'topics'>,
): UninitializedShares | undefined {
  const partitions = state.shared.initializing
    .filter(({ topicId }) => topics.byId(topicId) !== undefined)
    .flatMap(({ partitions: indexes, ...topic }) => indexes.map((partition) => ({ ...topic, partition })));
  return partitions.length === 0
    ? undefined
    : { groupId: state.groupId, stateEpoch: state.epoch, partitions };
}

/**
 * Updates the group's list of partitions with share state. The runtime sends the request before or after it
 * changes the share states themselves; see `ChangeSharesRequest`.
 */
export function changeSharePartitions(
  live: LiveGroup,
  request: ChangeSharesRequest,
  context: ConsumerContext,
): void {
  const { type, requestId, change, partitions } = request;
  const { groupId, members } = live.state;
  if (['reset', 'deleting', 'deleted'].includes(change) && members.size > 0) {
    const message = `Share group ${groupId} has ${members.size} members. Stop them first.`;
    context.replies.push({ type, requestId, response: failure('NON_EMPTY_GROUP', message) });
    return;
  }
  const { initializing, initialized, deleting } = live.state.shared;
  const changed = partitionsOf(partitions);
  const isChanged = ({ topicId }: Pick<ShareGroupTopic, 'topicId'>): boolean =>
    partitions.some((each) => each.topicId === topicId);
  const rest = {
    initializing: without(initializing, changed),
    initialized: without(initialized, changed),
    deleting: deleting.filter((topic) => !isChanged(topic)),
  };
  switch (change) {
    case 'initialized': {
      // Ignore partitions for which the group no longer waits. It may have dropped their topic in the
      // meantime.
      const expected = partitionsOf(initializing);
      const ready = without(partitions, new Set([...changed].filter((key) => !expected.has(key))));
      if (ready.length === 0) break;
      write(live, context, { ...rest, initialized: merged([...initialized, ...ready]), deleting });
      // Start a new group epoch, so that the initialized partitions are assigned to members.
      maybeBumpGroupEpoch(live, { type: 'partitionsInitialized' }, context);
      reconcileGroup(live, context);
      break;
    }
    case 'subscribe':
    case 'subscribeFromStart':
      subscribe(live, partitions, change === 'subscribeFromStart', context);
      break;
    case 'reset':
      write(live, context, { ...rest, initialized: merged([...initialized, ...partitions]) });
      maybeBumpGroupEpoch(live, { type: 'partitionsInitialized' }, context);
      reconcileGroup(live, context);
      break;
    case 'deleting':
      write(live, context, { ...rest, deleting: [...rest.deleting, ...merged(partitions).map(nameOf)] });
      break;
    case 'deleted':
      write(live, context, rest);
      break;
  }
  context.replies.push({ type, requestId, response: { ok: true } });
}

function subscribe(
  live: LiveGroup,
  topics: readonly ShareGroupTopic[],
  isFromStart: boolean,
  context: ConsumerContext,
): void {
  const { initializing, initialized, deleting } = live.state.shared;
  const all = [...initializing, ...initialized];
  const added = without(topics, partitionsOf(all)).map((topic): InitializingTopic => {
    const isLater = all.some((known) => known.topic === topic.topic);
    return { ...topic, heardAtMs: isFromStart || isLater ? 0 : context.time.timestampMs };
  });
  if (added.length === 0) return;
  const isCurrent = (known: ShareGroupTopic): boolean =>
    !added.some(({ topic, topicId }) => topic === known.topic && topicId !== known.topicId);
  write(live, context, {
    initializing: [...initializing.filter(isCurrent), ...added],
    initialized: initialized.filter(isCurrent),
    deleting: deleting.filter((known) => !added.some(({ topic }) => topic === known.topic)),
  });
  // Start a new group epoch, which becomes the epoch of the new share states.
  maybeBumpGroupEpoch(live, { type: 'partitionsInitialized' }, context);
  reconcileGroup(live, context);
}

const nameOf = ({ topicId, topic }: ShareGroupTopic) => ({ topicId, topic });

function partitionsOf(topics: readonly ShareGroupTopic[]): PartitionSet {
  return new Set(
    topics.flatMap(({ topicId, partitions }) =>
      partitions.map((partition): PartitionKey => partitionKey(topicId, partition)),
    ),
  );
}

function without<T extends ShareGroupTopic>(topics: readonly T[], removed: PartitionSet): readonly T[] {
  return topics.flatMap((topic) => {
    const partitions = topic.partitions.filter(
      (partition) => !removed.has(partitionKey(topic.topicId, partition)),
    );
    return partitions.length === 0 ? [] : [{ ...topic, partitions }];
  });
}

/** One entry for each topic, with its partitions in ascending order. */
function merged(topics: readonly ShareGroupTopic[]): readonly ShareGroupTopic[] {
  const byId = new Map<string, ShareGroupTopic>();
  for (const { topicId, topic, partitions } of topics) {
    const all = new Set([...(byId.get(topicId)?.partitions ?? []), ...partitions]);
    byId.set(topicId, { topicId, topic, partitions: [...all].sort((one, other) => one - other) });
  }
  return [...byId.values()];
}
