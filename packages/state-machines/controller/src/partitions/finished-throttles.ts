// Removes the replication throttle of reassignments that have ended. It would otherwise slow down every later
// recovery of these replicas, and the client that has set it may be gone.

import {
  FOLLOWER_THROTTLED_REPLICAS_CONFIG,
  THROTTLED_RATE_CONFIGS,
  THROTTLED_REPLICAS_CONFIGS,
} from '@tidemark/config';
import type { BrokerId, TopicId } from '@tidemark/core';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord, PartitionChangeRecord } from '../metadata-record.ts';

/** Returns the changes of settings that follow from `records`. `image` is the state before them. */
export function finishedThrottleRecords(
  image: MetadataImage,
  records: readonly MetadataRecord[],
): readonly MetadataRecord[] {
  const ended = new Map<TopicId, PartitionChangeRecord[]>();
  for (const record of records) {
    if (record.type !== 'partitionChange' || record.addingReplicas?.length !== 0) continue;
    if (!ended.has(record.topicId)) ended.set(record.topicId, []);
    ended.get(record.topicId)!.push(record);
  }
  const lists = [...ended].flatMap(([id, changes]) => shortenedLists(image.topicById(id)!, changes));
  if (lists.length === 0) return [];
  const emptiedCount = lists.filter(({ value }) => value === null).length;
  const listCount = [...image.topics()].flatMap((topic) =>
    THROTTLED_REPLICAS_CONFIGS.filter((name) => entriesOf(topic, name).length > 0),
  ).length;
  return emptiedCount < listCount ? lists : [...lists, ...rateRemovals(image)];
}

const entriesOf = ({ configs }: TopicImage, name: string): readonly string[] =>
  (configs.get(name) ?? '').split(',').filter((entry) => entry.trim() !== '');

function shortenedLists(topic: TopicImage, changes: readonly PartitionChangeRecord[]) {
  const finished = finishedPartitions(topic, changes);
  return THROTTLED_REPLICAS_CONFIGS.flatMap((name) => {
    const before = entriesOf(topic, name);
    const after = before.filter((entry) => !finished.has(Number(entry.split(':')[0])));
    const record = { type: 'topicConfig', topicId: topic.id, name, value: after.join() || null } as const;
    return after.length < before.length ? [record] : [];
  });
}

/**
 * Returns the partitions to remove from the topic's lists of throttled replicas.
 * - Completed reassignments are removed together when the topic's last one ends, because a list can have
 *   thousands of entries.
 * - A reassignment that has not begun keeps its entries, because clients set the throttle first.
 * - A cancelled reassignment is removed at once, because it would later look like one that has not begun.
 */
function finishedPartitions(
  topic: TopicImage,
  changes: readonly PartitionChangeRecord[],
): ReadonlySet<number> {
  const { partitions } = topic;
  const ended = new Set<number>(changes.map(({ partition }) => partition));
  if (
    partitions.some(({ partition, addingReplicas }) => addingReplicas.length > 0 && !ended.has(partition))
  ) {
    const isCancelled = ({ partition, replicas }: PartitionChangeRecord): boolean =>
      partitions[partition]!.addingReplicas.some((id) => replicas?.includes(id) === false);
    return new Set(changes.filter(isCancelled).map(({ partition }) => partition));
  }
  const [completed, notBegun] = [new Set<number>(), new Set<number>()];
  for (const entry of entriesOf(topic, FOLLOWER_THROTTLED_REPLICAS_CONFIG)) {
    if (!entry.includes(':')) continue;
    const [partition, broker] = entry.split(':').map(Number) as [number, BrokerId];
    (partitions[partition]?.replicas.includes(broker) === true ? completed : notBegun).add(partition);
  }
  return new Set([...ended, ...[...completed].filter((partition) => !notBegun.has(partition))]);
}

const rateRemovals = (image: MetadataImage): readonly MetadataRecord[] =>
  image
    .brokers()
    .flatMap(({ id: brokerId }) =>
      THROTTLED_RATE_CONFIGS.filter((name) => image.brokerConfigs(brokerId).has(name)).map(
        (name) => ({ type: 'brokerConfig', brokerId, name, value: null }) as const,
      ),
    );
