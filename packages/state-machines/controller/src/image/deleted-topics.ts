// The names of the last deleted topics. A producer that outlives its topic continues its sequences in a new
// topic with the same name, so every broker must be able to distinguish such a topic from one with a new
// name, also if it was down during the deletion.

import type { ProducerId, TopicName } from '@tidemark/core';
import { ImageTable } from './image-table.ts';

export interface DeletedTopic {
  readonly name: TopicName;
  /** Producers with a lower ID may have written to the topic. */
  readonly nextProducerId: ProducerId;
  /** The offset of the image from which the topic was deleted. */
  readonly imageOffset: number;
}

/** Beyond this number, the oldest deletions are forgotten. Each takes up to 400 bytes. */
export const MAX_DELETED_TOPICS = 10_000;

export const deletedTopicTable = new ImageTable<DeletedTopic>('deletedTopics', ({ name }) => name);
