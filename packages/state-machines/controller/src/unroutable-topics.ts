// Rules for commands that set `unroutable.topic.name`: the target exists, and topics form no cycle.

import type { Owner } from '@tidemark/codec';
import { MAX_UNROUTABLE_HOPS, UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import { failure, isInternalTopic, isTopicName, type Failure, type TopicId } from '@tidemark/core';
import type { MetadataImage } from './image/metadata-image.ts';
import { unroutableTargetTable } from './image/unroutable-targets.ts';
import type { MetadataRecord } from './metadata-record.ts';

/** The changes of one command. Each is checked as if the earlier ones were applied. */
export class UnroutableTopicChanges {
  readonly #image: MetadataImage;
  /** Map from topic name to the target that this command gives the topic. An empty string means no target. */
  readonly #targets = new Map<string, string>();

  constructor(image: MetadataImage) {
    this.#image = image;
  }

  /**
   * Validates and notes a topic's `unroutable.topic.name`. Call this for each new topic, and whenever a
   * command removes the setting or sets it, even to its current value. All other checks must have passed.
   */
  set(topic: string, value: string | undefined): Failure | undefined {
    const target = value?.trim() ?? '';
    const fault = target === '' ? undefined : this.#validate(topic, target);
    if (fault !== undefined) return failure('INVALID_CONFIG', `${UNROUTABLE_TOPIC_CONFIG}: ${fault}`);
    this.#targets.set(topic, target);
    return undefined;
  }

  /** `created`: the topics that the command creates. */
  records(owner: Owner | undefined, created?: ReadonlyMap<string, TopicId>): readonly MetadataRecord[] {
    const idOf = (name: string): TopicId | undefined =>
      created?.get(name) ?? this.#image.topicByName(name)?.id;
    return [...this.#targets].flatMap(([topic, target]): readonly MetadataRecord[] => {
      const [topicId, targetId] = [idOf(topic), idOf(target)];
      if (topicId === undefined) return [];
      if (targetId !== undefined) return [{ type: 'unroutableTarget', topicId, targetId, owner }];
      return this.#image.unroutableTarget(topicId) === undefined
        ? []
        : [{ type: 'removeUnroutableTarget', topicId }];
    });
  }

  #validate(topic: string, target: string): string | undefined {
    if (!isTopicName(target)) return 'the value is not a topic name.';
    if (isInternalTopic(target)) return `${target} is an internal topic. Use another one.`;
    for (let next: string = target, hops = 1; next !== ''; hops++) {
      if (next === topic) return `the records would return from ${target} to ${topic}. Use another topic.`;
      if (hops > MAX_UNROUTABLE_HOPS)
        return `the records would be forwarded more than ${MAX_UNROUTABLE_HOPS} times. Use a shorter chain of topics.`;
      next = this.#targets.get(next) ?? targetOf(this.#image, next);
    }
    const exists = this.#targets.has(target) || this.#image.topicByName(target) !== undefined;
    return exists ? undefined : `topic ${target} does not exist. Create it first.`;
  }
}

/**
 * Returns the records that point topics to the new ID of a recreated target, so that the target continues to
 * receive their unroutable records. This happens only if the creator is the user who set
 * `unroutable.topic.name`.
 */
export function unroutableRecreationRecords(
  image: MetadataImage,
  created: ReadonlyMap<string, TopicId>,
  creator: string | undefined,
): readonly MetadataRecord[] {
  return [...unroutableTargetTable.of(image.parts).values()].flatMap(
    ({ topicId, owner }): readonly MetadataRecord[] => {
      const targetId = created.get(targetOf(image, image.topicById(topicId)?.name ?? ''));
      if (targetId === undefined || creator === undefined || owner?.principal !== creator) return [];
      return [{ type: 'unroutableTarget', topicId, targetId, owner }];
    },
  );
}

const targetOf = (image: MetadataImage, topic: string): string =>
  image.topicByName(topic)?.configs.get(UNROUTABLE_TOPIC_CONFIG) ?? '';
