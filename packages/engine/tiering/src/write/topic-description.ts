// What each manifest says about its topic.

import { NO_LIMIT } from '@tidemark/config';
import { borrowedPrefixesOf, type MetadataImage } from '@tidemark/controller';
import type { Partition } from '@tidemark/replica';
import { encodeObject, topicDescriptionCodec, type TopicDescription } from '../format/object-formats.ts';

/** True for settings that name the brokers of one cluster during a reassignment. */
export const isTransient = (name: string): boolean => name.endsWith('.replication.throttled.replicas');
const limitText = (limit: number): string => String(limit === NO_LIMIT ? -1 : limit);

/** The partition must be tiered in `image`. */
export function describeTopic(
  image: MetadataImage,
  { topicId, index, settings }: Partition,
): TopicDescription {
  const { name, partitions, configs } = image.topicById(topicId)!;
  const remote = image.remoteTopic(topicId)!;
  const { replicas, removingReplicas } = partitions[index]!;
  return {
    clusterId: image.clusterId,
    name,
    partitionCount: partitions.length,
    replicationFactor: replicas.length - removingReplicas.length,
    configs: new Map(
      [...configs].filter(([key]) => !isTransient(key)).sort(([one], [other]) => (one < other ? -1 : 1)),
    ),
    retention: new Map([
      ['retention.bytes', limitText(settings.tiering!.retentionBytes)],
      ['retention.ms', limitText(settings.tiering!.retentionMs)],
    ]),
    prefixes: [remote.prefix, ...remote.adoptedPrefixes],
    borrowedPrefixes: borrowedPrefixesOf(remote),
  };
}

export function isSameDescription(one: TopicDescription, other: TopicDescription): boolean {
  const [left, right] = [
    encodeObject(topicDescriptionCodec, one),
    encodeObject(topicDescriptionCodec, other),
  ];
  return left.length === right.length && left.every((byte, at) => byte === right[at]);
}
