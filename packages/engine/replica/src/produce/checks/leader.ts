// This broker must lead the partition, with enough in-sync replicas for the `acks` of the request.

import type { MetadataImage } from '@tidemark/controller';
import {
  failure,
  isInternalTopic,
  jobEventsTopicName,
  partitionName,
  type Failure,
  type TopicName,
} from '@tidemark/core';
import type { AppendCheck, PendingAppend } from '../pending-append.ts';

const JOB_EVENTS_SUFFIX = jobEventsTopicName('');

export const leaderCheck =
  ({ image }: { readonly image: () => MetadataImage }): AppendCheck =>
  (append) => {
    const { request, entry, partition } = append;
    return (
      checkProducible(image(), partition.topic) ??
      partition.checkLeader(entry.currentLeaderEpoch) ??
      (partition.leaderEpoch === append.leaderEpoch
        ? partition.checkAppend(request.acks)
        : newLeadership(append))
    );
  };

/** Rejects internal topics and the event logs of queues. */
export function checkProducible(image: MetadataImage, topic: TopicName): Failure | undefined {
  if (isInternalTopic(topic))
    return failure('INVALID_TOPIC_EXCEPTION', `only brokers can write to ${topic}; commit offsets instead`);
  if (!topic.endsWith(JOB_EVENTS_SUFFIX) || image.queueOwning(topic) === undefined) return undefined;
  return failure(
    'INVALID_TOPIC_EXCEPTION',
    `only brokers can write to ${topic}, which is the event log of a queue`,
  );
}

/**
 * Returns the error for an append whose leader epoch has ended during a wait, even though this broker leads
 * again. The results of its earlier stages are invalid: another broker may have led in between, and may have
 * ended the producer's transaction.
 */
function newLeadership({ partition, leaderEpoch }: PendingAppend): Failure {
  const name = partitionName(partition.topic, partition.index);
  const message = `leader epoch ${leaderEpoch} of ${name} ended before the batch was appended: try again`;
  return failure('NOT_LEADER_OR_FOLLOWER', message);
}
