// Empties brokers before a cluster shrinks. It starts from the state of the cluster, so it can be repeated
// after an interruption.
import type { Admin, OngoingMove } from '@tidemark/client/admin';
import { executeMoves, followMoves, listManualMoves, type MoveOptions } from '../moves/partition-moves.ts';
import { hasThrottle, removeThrottle } from '../moves/reassignment-throttle.ts';
import { planEvacuation } from '../moves/replica-rebalance.ts';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { setDrained } from './brokers.ts';

export interface ScalingOptions extends MoveOptions {
  readonly brokerTimeoutMs: number;
}

/**
 * Drains the brokers and returns when they have no replicas. If the other brokers cannot take all replicas,
 * it throws before it changes anything. Also throws when it is aborted.
 */
export async function emptyBrokers(
  admin: Admin,
  ids: readonly number[],
  options: ScalingOptions,
): Promise<void> {
  const plan = () => planEvacuation(admin, ids, options.brokerTimeoutMs);
  await plan();
  for (const id of ids) await setDrained(admin, id, true);
  // Moves between other brokers do not matter, and may never end.
  const isAwaited = ({ replicas }: OngoingMove) => replicas.some((id) => ids.includes(id));
  // Repeats because an operator can cancel a move or start another one.
  for (;;) {
    await cancelMovesTo(admin, ids);
    await finishMoves(admin, isAwaited, options);
    const moves = await plan();
    if (moves.plan.length === 0) return;
    await executeMoves(admin, moves, { ...options, isAwaited, inWaves: true });
  }
}

/**
 * Cancels the moves that add a replica on one of these brokers, because a move to a failed broker never ends.
 * A move that the controller cannot cancel safely continues.
 */
async function cancelMovesTo(admin: Admin, ids: readonly number[]): Promise<void> {
  for (const { topic, partition, addingReplicas } of await admin.cluster.listPartitionReassignments()) {
    if (addingReplicas.some((id) => ids.includes(id)))
      await admin.cluster.reassignPartitions([{ topic, partition, brokerIds: null }]);
  }
}

/** Waits for the moves of an interrupted run, and removes their throttle unless other moves need it. */
async function finishMoves(
  admin: Admin,
  isAwaited: (move: OngoingMove) => boolean,
  options: MoveOptions,
): Promise<void> {
  const { length } = (await admin.cluster.listPartitionReassignments()).filter(isAwaited);
  if (length > 0) await followMoves(admin, length, { ...options, isAwaited });
  options.signal.throwIfAborted();
  if ((await listManualMoves(admin)).length > 0) return;
  const topics = (await describeLatestTopics(admin)).map(({ name }) => name);
  if (await hasThrottle(admin, topics)) await removeThrottle(admin, topics);
}
