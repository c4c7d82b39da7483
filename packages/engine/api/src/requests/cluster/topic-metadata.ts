// What clients learn of the topics in a metadata image. It is computed once, and shared by all requests and
// watches. The caches are keyed by parts of the immutable image, so they live exactly as long as those parts.

import { changedTopics, type MetadataImage, type TopicImage } from '@tidemark/controller';
import { isInternalTopic, type BrokerId } from '@tidemark/core';
import type { TopicMetadata } from '@tidemark/messages';

interface Described {
  /** The result of `liveBrokersKey` for which `metadata` was computed. */
  readonly liveBrokers: string;
  readonly metadata: TopicMetadata;
}

const described = new WeakMap<TopicImage, Described>();
const liveBrokerKeys = new WeakMap<object, string>();
const sorted = new WeakMap<object, readonly TopicImage[]>();
const changes = new WeakMap<MetadataImage, { readonly since: number; readonly topics: ChangedTopics }>();

const NO_BROKERS: BrokerId[] = [];

const isOffline = (image: MetadataImage, id: BrokerId): boolean => image.broker(id)?.fenced ?? true;

function liveBrokersKey(image: MetadataImage): string {
  let key = liveBrokerKeys.get(image.parts.brokers);
  if (key !== undefined) return key;
  key = image
    .brokers()
    .flatMap(({ id, fenced }) => (fenced ? [] : id))
    .join();
  liveBrokerKeys.set(image.parts.brokers, key);
  return key;
}

/**
 * Returns the same object until the topic changes or a broker is fenced or unfenced. It is frozen, which lets
 * the transport keep its encoding. Its lists of brokers are those of the image, and must not be changed.
 */
export function topicMetadata(image: MetadataImage, topic: TopicImage): TopicMetadata {
  const liveBrokers = liveBrokersKey(image);
  const known = described.get(topic);
  if (known?.liveBrokers === liveBrokers) return known.metadata;
  const offline = (id: BrokerId): boolean => isOffline(image, id);
  const metadata = Object.freeze({
    name: topic.name,
    topicId: topic.id,
    internal: isInternalTopic(topic.name),
    partitions: topic.partitions.map((partition) => ({
      partition: partition.partition,
      leaderId: partition.leader,
      leaderEpoch: partition.leaderEpoch,
      partitionEpoch: partition.partitionEpoch,
      replicas: partition.replicas as BrokerId[],
      inSyncReplicas: partition.isr as BrokerId[],
      offlineReplicas: partition.replicas.some(offline) ? partition.replicas.filter(offline) : NO_BROKERS,
      eligibleLeaderReplicas: partition.elr as BrokerId[],
      lastKnownLeaderReplicas: partition.lastKnownElr as BrokerId[],
      lostReplicas: partition.lostReplicas?.map(({ brokerId }) => brokerId) ?? NO_BROKERS,
      addingReplicas: partition.addingReplicas as BrokerId[],
      removingReplicas: partition.removingReplicas as BrokerId[],
      recovering: partition.leaderRecoveryState === 'recovering',
    })),
  });
  described.set(topic, { liveBrokers, metadata });
  return metadata;
}

/** Returns all topics, ordered by name. */
export function sortedTopics(image: MetadataImage): readonly TopicImage[] {
  let topics = sorted.get(image.parts.topics);
  if (topics !== undefined) return topics;
  topics = [...image.topics()].sort((a, b) => (a.name < b.name ? -1 : 1));
  sorted.set(image.parts.topics, topics);
  return topics;
}

export interface ChangedTopics {
  readonly names: ReadonlySet<string>;
  readonly ids: ReadonlySet<string>;
}

/**
 * Returns the topics whose metadata differs between two images: those that were created or deleted, or have
 * a changed partition, or a replica on a broker that was fenced or unfenced.
 */
export function topicsWithNewMetadata(image: MetadataImage, previous: MetadataImage): ChangedTopics {
  const known = changes.get(image);
  if (known?.since === previous.offset) return known.topics;
  const changed = changedTopics(image, previous)
    .filter(({ before, after }) => before?.partitions !== after?.partitions)
    .map(({ before, after }) => (after ?? before)!);
  if (liveBrokersKey(image) !== liveBrokersKey(previous)) {
    const hasChanged = (id: BrokerId): boolean => isOffline(image, id) !== isOffline(previous, id);
    for (const topic of image.topics())
      if (topic.partitions.some(({ replicas }) => replicas.some(hasChanged))) changed.push(topic);
  }
  const topics = {
    names: new Set(changed.map(({ name }) => name)),
    ids: new Set(changed.map(({ id }) => id)),
  };
  changes.set(image, { since: previous.offset, topics });
  return topics;
}
