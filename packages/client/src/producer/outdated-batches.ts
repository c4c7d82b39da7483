// Finds batches whose partition was chosen for a topic that was then created again with another number of partitions. In the new topic, their
// keys belong to other partitions, so later records with these keys would have no order with them.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import type { TopicInfo } from '../metadata/cluster-info.ts';
import type { ProducerBatch } from './producer-batch.ts';

/** The record is in no existing topic, so it can be sent again. */
export class PartitionsChanged extends TidemarkError {
  constructor({ name, partitions }: TopicInfo) {
    const text = `topic "${name}" was created again with ${partitions.length} partitions; send the record again`;
    super('INCONSISTENT_TOPIC_ID', text);
  }
}

export const isMissingTopicError = (error: ErrorName): boolean =>
  error === 'UNKNOWN_TOPIC_ID' || error === 'INCONSISTENT_TOPIC_ID' || error === 'UNKNOWN_TOPIC_OR_PARTITION';

export const isRecreatedWithOtherPartitions = (before: TopicInfo | undefined, now: TopicInfo): boolean =>
  before !== undefined && before.partitions.length !== now.partitions.length && before.id !== now.id;

/** False for a batch that may be stored, because `topic` can also be the deleted one, from a broker that lags. */
export const isOutdated = (
  { chosenFor, attempts, rejections, misses }: ProducerBatch,
  topic: TopicInfo,
): boolean => isRecreatedWithOtherPartitions(chosenFor, topic) && rejections + misses === attempts;
