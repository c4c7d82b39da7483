// Finds the differences between two images by visiting only the parts that they do not share. A listener can
// thus handle one changed topic without checking ten thousand others.

import { bindingTable } from '../bindings/binding-table.ts';
import { queueTable } from '../queues/queue-table.ts';
import { remoteLogTable, type RemotePartition } from '../tiering/remote-tables.ts';
import { groupConfigTable } from './group-tables.ts';
import type { MetadataImage, TopicImage } from './metadata-image.ts';
import type { PartitionImage } from './partition-image.ts';

/**
 * `before` is undefined for a new topic, `after` for a deleted one. A recreated topic has two changes,
 * because its id differs.
 */
export interface TopicChange {
  readonly before: TopicImage | undefined;
  readonly after: TopicImage | undefined;
}

/** Returns deletions before creations, so that a recreated topic is handled in that order. */
export function changedTopics(image: MetadataImage, previous: MetadataImage): readonly TopicChange[] {
  const changes = [...image.parts.topics.changedSince(previous.parts.topics)];
  return [
    ...changes.filter(({ after }) => after === undefined),
    ...changes.filter(({ after }) => after !== undefined),
  ];
}

/** New or changed partitions of a topic. Partitions are only deleted together with their topic. */
export function changedPartitions({ before, after }: TopicChange): readonly PartitionImage[] {
  if (after === undefined || after.partitions === before?.partitions) return [];
  return after.partitions.filter((partition, index) => partition !== before?.partitions[index]);
}

/** Whether dynamic broker configs, and thus the defaults of all topics, have changed. */
export function brokerConfigsChanged(image: MetadataImage, previous: MetadataImage): boolean {
  return image.parts.brokerConfigs !== previous.parts.brokerConfigs;
}

/**
 * The IDs of the groups for which `groupConfigs` may differ. Undefined if that can be any group, because a
 * namespace has changed.
 */
export function changedGroupConfigs(
  image: MetadataImage,
  previous: MetadataImage,
): readonly string[] | undefined {
  if (image.access.namespaces !== previous.access.namespaces) return undefined;
  return [
    ...groupConfigTable.changes(image.parts, previous.parts).map(([{ groupId }]) => groupId),
    ...queueTable.changes(image.parts, previous.parts).map(([{ name }]) => name),
  ];
}

export function haveBindingsChanged(image: MetadataImage, previous: MetadataImage): boolean {
  return bindingTable.of(image.parts) !== bindingTable.of(previous.parts);
}

/** The partitions whose remote log is new, changed or removed. */
export function changedRemoteLogs(
  image: MetadataImage,
  previous: MetadataImage,
): readonly Omit<RemotePartition, 'state'>[] {
  return remoteLogTable.changes(image.parts, previous.parts).map(([partition]) => partition);
}
