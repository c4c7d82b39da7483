// Ends the moves that wait for an unusable replica. They would keep their partitions from being repaired, and
// commands from returning, for ever.

import type { BrokerId } from '@tidemark/core';
import { originalReplicas, targetReplicas, type PartitionImage } from '../image/partition-image.ts';
import { awaitedReplicas } from '../partitions/durable-copies.ts';
import { MAX_RECONCILED_PARTITIONS } from '../partitions/partition-reconciliation.ts';
import { listReassignments, unfinishedCopies } from '../partitions/reassignment.ts';
import type { UnusableReplicas } from './absences.ts';
import type { RepairRound } from './repair-round.ts';

export function endAbandonedMoves(round: RepairRound, { faultOf }: UnusableReplicas): void {
  for (const { topic, partition } of listReassignments(round.image)) {
    if (round.moves.size >= MAX_RECONCILED_PARTITIONS) return;
    const place = { topic: round.image.topicByName(topic)!, partition };
    // An in-sync replica is a durable copy, even on a broker that keeps crashing.
    const faultAt = (brokerId: BrokerId) =>
      partition.isr.includes(brokerId)
        ? undefined
        : faultOf({ topicId: place.topic.id, partition: partition.partition, brokerId }, false);
    const isUnusable = (id: BrokerId): boolean => faultAt(id) !== undefined;
    // Copies that can finish do so first, because the partition needs them all the more.
    const copying = unfinishedCopies(partition);
    const awaited = (copying.length > 0 ? copying : awaitedReplicas(partition, round.hostOf)).find(
      isUnusable,
    );
    if (awaited === undefined || round.moves.has(partition) || round.sourceObstacle(place) !== undefined)
      continue;
    const reason = `the move waits for broker ${awaited}, which ${faultAt(awaited)} for longer than auto.replica.repair.delay.ms`;
    round.move(place, reachedReplicas(partition, isUnusable, round), 'absent-broker', reason);
  }
}

/**
 * Returns a target that needs no further copy. Unlike a cancellation, it keeps the finished copies, because
 * the replicas that they were to replace may be gone. Old replicas stay in place of the unfinished copies and
 * of unusable replicas.
 */
function reachedReplicas(
  partition: PartitionImage,
  isUnusable: (id: BrokerId) => boolean,
  { hostOf }: RepairRound,
): readonly BrokerId[] {
  const { isr, removingReplicas } = partition;
  const unfinished = unfinishedCopies(partition);
  const reached = targetReplicas(partition).filter((id) => !unfinished.includes(id));
  const substitutes = removingReplicas
    .filter((id) => reached.every((other) => hostOf(other) !== hostOf(id)))
    .sort((a, b) => Number(isr.includes(b)) - Number(isr.includes(a)));
  const candidates = [...reached, ...substitutes];
  const kept = candidates
    .toSorted((a, b) => Number(isUnusable(a)) - Number(isUnusable(b)))
    .slice(0, Math.max(reached.length, originalReplicas(partition).length));
  return candidates.filter((id) => kept.includes(id));
}
