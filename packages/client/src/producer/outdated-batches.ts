// Finds batches whose partition was chosen before their topic was recreated with a different number of
// partitions. In the new topic their keys map to other partitions, so sending these batches would break the
// order of records with the same key.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import type { TopicInfo } from '../metadata/cluster-info.ts';
import type { ProducerBatch } from './producer-batch.ts';

/**
 * The error for a record whose topic was recreated with a different number of partitions. The record is not
 * stored in any existing topic, so it is safe to send it again.
 */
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

/**
 * Whether the batch was partitioned for a different incarnation of `topic`. Returns false if an attempt may
 * have stored the batch, because `topic` could itself be the deleted incarnation, as reported by a lagging
 * broker.
 */
export const isOutdated = (
  { chosenFor, attempts, rejections, misses }: ProducerBatch,
  topic: TopicInfo,
): boolean => isRecreatedWithOtherPartitions(chosenFor, topic) && rejections + misses === attempts;
