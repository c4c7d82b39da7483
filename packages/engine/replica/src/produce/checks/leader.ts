// This broker must lead the partition, with enough in-sync replicas for the `acks` of the request.

import { failure, isInternalTopic, partitionName, type Failure, type TopicName } from '@tidemark/core';
import type { AppendCheck, PendingAppend } from '../pending-append.ts';

export const leaderCheck: AppendCheck = (append) => {
  const { request, entry, partition } = append;
  return (
    checkProducible(partition.topic) ??
    partition.checkLeader(entry.currentLeaderEpoch) ??
    (partition.leaderEpoch === append.leaderEpoch
      ? partition.checkAppend(request.acks)
      : newLeadership(append))
  );
};

/** Rejects internal topics. */
export function checkProducible(topic: TopicName): Failure | undefined {
  if (!isInternalTopic(topic)) return undefined;
  return failure('INVALID_TOPIC_EXCEPTION', `only brokers can write to ${topic}; commit offsets instead`);
}

/** What was prepared holds for one leadership. Another broker may have led in between, and have ended the producer's transaction. */
function newLeadership({ partition, leaderEpoch }: PendingAppend): Failure {
  const name = partitionName(partition.topic, partition.index);
  const message = `leader epoch ${leaderEpoch} of ${name} ended before the batch was appended: try again`;
  return failure('NOT_LEADER_OR_FOLLOWER', message);
}
