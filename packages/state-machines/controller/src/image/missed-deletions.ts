// DeleteRecords requests that succeeded while a replica was out of sync. Such a replica can serve consumers
// while its partition has no leader, and then only the metadata tells it which records it must not return.

import type { Offset, PartitionIndex, TopicId } from '@tidemark/core';
import { ImageTable } from './image-table.ts';

interface MissedDeletion {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly beforeOffset: Offset;
}

export const missedDeletionKey = (topicId: TopicId, partition: number): string => `${topicId}-${partition}`;

export const missedDeletionTable = new ImageTable<MissedDeletion>(
  'missedDeletions',
  ({ topicId, partition }) => missedDeletionKey(topicId, partition),
);
