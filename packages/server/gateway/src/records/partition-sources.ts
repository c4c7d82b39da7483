// The sources of the partitions that streams on this broker read. A source exists while it has readers, and
// follows the metadata for all of them.

import type { MemoryAccount } from '@tidemark/async';
import { invariant, type TopicId } from '@tidemark/core';
import { SOURCE_BYTES } from '../client-memory.ts';
import { PartitionSource, type SourceContext } from './partition-source.ts';

interface TopicSources {
  readonly partitions: Map<number, PartitionSource>;
  /** The topic's entry in the metadata image that the sources have seen. */
  image: unknown;
}

export class PartitionSources {
  readonly #topics = new Map<TopicId, TopicSources>();
  /** It is set while there are sources. They belong to no single stream, so they have their own account. */
  #open: { readonly memory: MemoryAccount; readonly stopFollowing: () => void } | undefined;

  /** The caller must `release` the result. Throws THROTTLING_QUOTA_EXCEEDED. */
  acquire(context: SourceContext, topicId: TopicId, partition: number): PartitionSource {
    const source =
      this.#topics.get(topicId)?.partitions.get(partition) ?? this.#add(context, topicId, partition);
    source.readerCount += 1;
    return source;
  }

  release(source: PartitionSource): void {
    invariant(source.readerCount > 0, 'a reader releases its source once');
    if (--source.readerCount > 0) return;
    const { partitions } = this.#topics.get(source.topicId)!;
    source.close();
    partitions.delete(source.partition);
    if (partitions.size === 0) this.#topics.delete(source.topicId);
    this.#open!.memory.release(SOURCE_BYTES);
    this.#closeIfEmpty();
  }

  #add(context: SourceContext, topicId: TopicId, partition: number): PartitionSource {
    const { memory } = (this.#open ??= {
      memory: context.memory.open('', { shares: [context.memoryShares.readers] }),
      stopFollowing: context.imageFollowers.add(() => this.#followMetadata(context)),
    });
    if (!memory.tryCharge(SOURCE_BYTES)) {
      const error = memory.shortageError(SOURCE_BYTES);
      this.#closeIfEmpty();
      throw error;
    }
    let topic = this.#topics.get(topicId);
    if (topic === undefined) {
      topic = { partitions: new Map(), image: context.metadata.image.topicById(topicId) };
      this.#topics.set(topicId, topic);
    }
    const source = new PartitionSource(context, topicId, partition);
    topic.partitions.set(partition, source);
    return source;
  }

  #followMetadata({ metadata }: SourceContext): void {
    for (const [topicId, topic] of this.#topics) {
      const image = metadata.image.topicById(topicId);
      if (image === topic.image) continue;
      topic.image = image;
      for (const source of topic.partitions.values()) source.followMetadata();
    }
  }

  #closeIfEmpty(): void {
    if (this.#topics.size > 0) return;
    this.#open!.memory.close();
    this.#open!.stopFollowing();
    this.#open = undefined;
  }
}
