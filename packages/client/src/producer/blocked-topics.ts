// Finds the topics whose records the cluster currently does not accept, as opposed to records that are merely
// slow to arrive.
import { partitionName, TidemarkError } from '@tidemark/core';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import type { PartitionQueue } from './partition-queue.ts';

/** The topics whose records wait for a leader or for another attempt, each with the reason. */
export type BlockedTopics = ReadonlyMap<string, TidemarkError>;

export function findBlockedTopics(
  queues: Iterable<PartitionQueue>,
  metadata: ClusterMetadata,
): BlockedTopics {
  const blocked = new Map<string, TidemarkError>();
  for (const { topic, partition, next, rejectedBy } of queues) {
    if (next === undefined) continue;
    const error =
      metadata.leader(topic, partition) === undefined
        ? new TidemarkError('LEADER_NOT_AVAILABLE', `${partitionName(topic, partition)} has no leader`)
        : next.lastError && (rejectedBy ?? next.lastError);
    if (error?.retriable === true) blocked.set(topic, error);
  }
  return blocked;
}
