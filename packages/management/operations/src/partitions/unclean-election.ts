// Gives partitions a leader that may lack records. If the best copy is a retired log, its broker first
// becomes a replica again, because the controller elects only replicas.
import type { Admin } from '@tidemark/client/admin';
import { hostLookup, TidemarkError, type HostLookup } from '@tidemark/core';
import { targetReplicas } from '../moves/reassignment-plan.ts';
import type { PartitionExplanation } from '../partition-explanation/partition-explanation.ts';
import { formatPartition } from './partition-names.ts';

/** Elects the first available candidate of each partition. This can lose records. */
export async function electUncleanly(
  admin: Admin,
  explained: readonly PartitionExplanation[],
): Promise<void> {
  const revived = explained.flatMap((explanation) => {
    const chosen = explanation.candidates.find(({ available }) => available);
    return chosen?.by === 'retired' ? { explanation, brokerId: chosen.brokerId } : [];
  });
  if (revived.length > 0) await addRetiredCopies(admin, revived);
  const partitions = explained.map(({ topic, partition }) => ({ topic, partition }));
  for (const { error } of await admin.cluster.electLeaders('unclean', partitions))
    if (error !== undefined && error.error !== 'ELECTION_NOT_NEEDED') throw error;
}

interface RevivedCopy {
  readonly explanation: PartitionExplanation;
  readonly brokerId: number;
}

async function addRetiredCopies(admin: Admin, revived: readonly RevivedCopy[]): Promise<void> {
  // A stopped broker would lose the election to an empty replica, and then truncate its copy as a follower.
  const { brokers, nodes } = await admin.cluster.describe();
  const stopped = revived.find(({ brokerId }) => brokers.find(({ id }) => id === brokerId)?.fenced !== false);
  if (stopped !== undefined) {
    throw new TidemarkError(
      'ELIGIBLE_LEADERS_NOT_AVAILABLE',
      `Broker ${stopped.brokerId} has the best copy of ${formatPartition(stopped.explanation)}, but has stopped. Start it, and repeat the command.`,
    );
  }
  const hostOf = hostLookup(nodes);
  const moves = revived.map((each) => {
    const { topic, partition } = each.explanation;
    return { topic, partition, brokerIds: replicasWith(each, hostOf) };
  });
  // The broker may have lost the replica because it is unfit, but its records are still the best that is
  // left.
  const outcomes = await admin.cluster.reassignPartitions(moves, { allowUnfit: true });
  for (const { error } of outcomes) if (error !== undefined) throw error;
}

/**
 * The broker comes first, so that it is elected. It replaces the replica on its host, or else the worst one.
 */
function replicasWith({ explanation, brokerId }: RevivedCopy, hostOf: HostLookup): readonly number[] {
  const { replicaIds, removingReplicas, candidates } = explanation;
  const replicas = targetReplicas({ replicas: replicaIds, removingReplicas });
  const replaced =
    replicas.find((id) => hostOf(id) === hostOf(brokerId)) ??
    candidates.findLast((each) => replicas.includes(each.brokerId))?.brokerId;
  return [brokerId, ...replicas.filter((id) => id !== replaced)];
}
