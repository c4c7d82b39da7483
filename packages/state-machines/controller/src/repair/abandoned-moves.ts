// Ends the moves of operators that wait for an absent broker. They would keep their partitions from being
// repaired, and commands from returning, for ever.

import type { BrokerId } from '@tidemark/core';
import {
  awaitedReplicas,
  originalReplicas,
  targetReplicas,
  type PartitionImage,
} from '../image/partition-image.ts';
import { MAX_RECONCILED_PARTITIONS } from '../partitions/partition-reconciliation.ts';
import { listReassignments } from '../partitions/reassignment.ts';
import type { RepairRound } from './repair-round.ts';

export function endAbandonedMoves(round: RepairRound, absent: readonly BrokerId[]): void {
  for (const { topic, partition } of listReassignments(round.image)) {
    if (round.moves.size >= MAX_RECONCILED_PARTITIONS) return;
    const awaited = awaitedReplicas(partition).find((id) => absent.includes(id));
    if (partition.repairCause !== undefined || awaited === undefined) continue;
    const place = { topic: round.image.topicByName(topic)!, partition };
    if (round.sourceObstacle(place) !== undefined) continue;
    const reason = `the move of an operator waits for broker ${awaited}, which has been away for longer than auto.replica.repair.delay.ms`;
    round.move(place, reachedReplicas(partition, round), 'absent-broker', reason);
  }
}

/**
 * Returns a target that completes at once. Unlike a cancellation, it keeps the finished copies, because the
 * replicas that they were to replace may be gone. Old replicas stay in place of the unfinished ones.
 */
function reachedReplicas(partition: PartitionImage, { hostOf }: RepairRound): readonly BrokerId[] {
  const { isr, removingReplicas } = partition;
  const original = originalReplicas(partition);
  const reached = targetReplicas(partition).filter((id) => isr.includes(id) || original.includes(id));
  const substitutes = removingReplicas
    .filter((id) => reached.every((other) => hostOf(other) !== hostOf(id)))
    .sort((a, b) => Number(isr.includes(b)) - Number(isr.includes(a)));
  return [...reached, ...substitutes].slice(0, Math.max(reached.length, original.length));
}
