// An image while records are replayed into it. Collects the changes of many records, so that adding 10,000
// partitions to a topic copies its list only once. The records define their effects; see records/.

import { MalformedRecord } from '@tidemark/codec';
import { invariant, type TopicId, type TopicName } from '@tidemark/core';
import { accessImageOf } from '../access.ts';
import {
  topicCollisionKey,
  MetadataImage,
  type BrokerImage,
  type ImageContents,
  type TopicImage,
} from './metadata-image.ts';
import type { PartitionImage } from './partition-image.ts';
import { PersistentMap } from './persistent-map.ts';
import { ReplicaIndexUpdate, type ReplicaIndex } from './replica-index.ts';

type Draft<T> = { -readonly [K in keyof T]: T[K] };

/** A changed topic. `partitions` and `configs` are private copies once they were modified. */
interface TopicDraft {
  /** The topic before the changes. For a new topic, it has no partitions and no configs. */
  readonly before: TopicImage;
  partitions: PartitionImage[] | undefined;
  configs: Map<string, string> | undefined;
}

const NOTHING = { partitions: [], configs: new Map<string, string>() };

export class ImageDraft {
  /** Topics change only through the methods below. */
  readonly parts: Draft<ImageContents>;
  readonly #isLoading: boolean;
  readonly #topics = new Map<TopicId, TopicDraft>();
  #index: ReplicaIndex;
  #indexUpdate: ReplicaIndexUpdate;

  /**
   * `isLoading`: the records come from a file or another node, so one that does not fit is not a bug of this
   * process.
   */
  constructor(base: MetadataImage, isLoading = false) {
    this.parts = { ...base.parts };
    this.#isLoading = isLoading;
    this.#index = base.index;
    this.#indexUpdate = new ReplicaIndexUpdate(base.index);
  }

  /**
   * Throws if a record does not fit the image: InvariantViolation, or MalformedRecord while an image is
   * loaded.
   */
  check(fits: boolean, what: string, details?: Readonly<Record<string, unknown>>): asserts fits {
    if (!fits && this.#isLoading) throw new MalformedRecord(`has ${what}`);
    invariant(fits, what, details);
  }

  putBroker(broker: BrokerImage): void {
    const brokers = new Map(this.parts.brokers).set(broker.id, broker);
    const isNew = brokers.size > this.parts.brokers.size;
    this.parts.brokers = isNew ? new Map([...brokers].sort(([a], [b]) => a - b)) : brokers;
  }

  addTopic(id: TopicId, name: TopicName): void {
    const { parts } = this;
    const key = topicCollisionKey(name);
    this.check(parts.topicIds.get(key) === undefined, 'two topics with the same name', { name });
    const isKnown = this.#topics.has(id) || parts.topics.get(id) !== undefined;
    this.check(!isKnown, 'two topics with the same ID', { topicId: id });
    parts.topicIds = parts.topicIds.set(key, id);
    this.#topics.set(id, { before: { name, id, ...NOTHING }, partitions: undefined, configs: undefined });
  }

  removeTopic(id: TopicId): void {
    const { before, partitions } = this.#topic(id);
    const { parts } = this;
    parts.partitionCount -= (partitions ?? before.partitions).length;
    parts.topicIds = parts.topicIds.delete(topicCollisionKey(before.name));
    parts.topics = parts.topics.delete(id);
    this.#indexUpdate.topic(id, before.partitions, []);
    this.#topics.delete(id);
  }

  /** The topic's partitions, to change in place. */
  partitions(id: TopicId): PartitionImage[] {
    const topic = this.#topic(id);
    topic.partitions ??= [...topic.before.partitions];
    return topic.partitions;
  }

  /** The topic's configs, to change in place. */
  configs(id: TopicId): Map<string, string> {
    const topic = this.#topic(id);
    topic.configs ??= new Map(topic.before.configs);
    return topic.configs;
  }

  /** Returns the image with all changes so far. The draft can be used further. */
  build(): MetadataImage {
    const { parts } = this;
    const changed: [TopicId, TopicImage][] = [];
    for (const [id, { before, partitions, configs }] of this.#topics) {
      const topic: TopicImage = {
        name: before.name,
        id,
        partitions: partitions ?? before.partitions,
        configs: configs ?? before.configs,
      };
      changed.push([id, topic]);
      this.#indexUpdate.topic(id, before.partitions, topic.partitions);
    }
    if (parts.topics.size === 0) parts.topics = PersistentMap.from(changed);
    else for (const [id, topic] of changed) parts.topics = parts.topics.set(id, topic);
    this.#topics.clear();
    this.#index = this.#indexUpdate.build();
    this.#indexUpdate = new ReplicaIndexUpdate(this.#index);
    return new MetadataImage({ ...parts, access: accessImageOf(parts.tables) }, this.#index);
  }

  #topic(id: TopicId): TopicDraft {
    let topic = this.#topics.get(id);
    if (topic === undefined) {
      const before = this.parts.topics.get(id);
      this.check(before !== undefined, 'a record for an unknown topic', { topicId: id });
      topic = { before, partitions: undefined, configs: undefined };
      this.#topics.set(id, topic);
    }
    return topic;
  }
}
