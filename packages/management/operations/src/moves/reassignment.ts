// Starts, verifies and cancels a reassignment without waiting for it, like the reassignment tool of Kafka.
import type { Admin, OngoingMove, PartitionOutcome } from '@tidemark/client/admin';
import { OperationError } from '../operation-error.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { listManualMoves } from './partition-moves.ts';
import { planMoveThrottle, type PartitionPlacement, type PlannedPartition } from './reassignment-plan.ts';
import { removeThrottle, setThrottle } from './reassignment-throttle.ts';

export async function currentAssignment(
  admin: Admin,
  topics: readonly string[],
): Promise<readonly PartitionPlacement[]> {
  const found = await describeLatestTopics(admin, [...new Set(topics)]);
  return found.flatMap(({ name, partitions, error }) => {
    if (error !== undefined) throw error;
    return partitions.map(({ partition, replicas, addingReplicas }) => ({
      topic: name,
      partition,
      replicas,
      addingReplicas,
    }));
  });
}

const countOf = ({ length }: readonly unknown[]): string =>
  length === 1 ? '1 partition is' : `${length} partitions are`;

export interface MoveRow extends PlannedPartition {
  readonly status: string;
  readonly message?: string;
}

export interface ReassignmentOptions {
  /** Limit for the replication traffic of the moves, in bytes per second and broker. */
  readonly throttle?: number | undefined;
  readonly additional?: boolean;
  /** Whether unfit brokers may get replicas. Default: such moves are refused. */
  readonly allowUnfit?: boolean;
}

/**
 * Sets the throttle, if there is one, and starts the moves. The throttle is removed again if no move begins
 * and none is in progress.
 */
export async function beginReassignment(
  admin: Admin,
  plan: readonly PlannedPartition[],
  { throttle: rate, additional = false, allowUnfit }: ReassignmentOptions,
): Promise<{ readonly outcomes: readonly PartitionOutcome[]; readonly throttle: string }> {
  const ongoing = await listManualMoves(admin);
  if (ongoing.length > 0 && !additional) {
    throw new OperationError({ type: 'reassignment-in-progress' }, `${countOf(ongoing)} already being moved`);
  }
  const topics = [...new Set(plan.map(({ topic }) => topic))];
  const placements = await currentAssignment(admin, topics);
  const moves = plan.map(({ topic, partition, replicas }) => ({ topic, partition, brokerIds: replicas }));
  const begin = () => admin.cluster.reassignPartitions(moves, { allowUnfit });
  if (rate === undefined) return { outcomes: await begin(), throttle: '' };
  let hasBegun = false;
  try {
    // Set the throttle before the reassignment, so that it applies from the start.
    const throttle = await setThrottle(admin, planMoveThrottle(placements, plan), rate);
    const outcomes = await begin();
    hasBegun = outcomes.some(({ error }) => error === undefined);
    return { outcomes, throttle: hasBegun ? throttle : '' };
  } finally {
    // The throttle stays while any move is in progress. If the response was lost, the moves of this plan may
    // be running even though `hasBegun` is false.
    if (!hasBegun && (await admin.cluster.listPartitionReassignments()).length === 0) {
      await removeThrottle(admin, topics);
    }
  }
}

/**
 * Returns the status of each partition. When no moves are left in the cluster, removes the throttles of moves
 * that never began.
 */
export async function verifyReassignment(
  admin: Admin,
  plan: readonly PlannedPartition[],
): Promise<{ readonly rows: readonly MoveRow[]; readonly throttle: string }> {
  const topics = [...new Set(plan.map(({ topic }) => topic))];
  const ongoing = await admin.cluster.listPartitionReassignments();
  const placements = await currentAssignment(admin, topics);
  const moving = new Map(ongoing.map((move) => [formatPartition(move), move]));
  const now = new Map(placements.map((placement) => [formatPartition(placement), placement]));
  return {
    rows: plan.map((each) => ({
      ...each,
      ...statusOf(each, moving.get(formatPartition(each)), now.get(formatPartition(each))),
    })),
    throttle:
      ongoing.length > 0
        ? `throttles were not removed: ${countOf(ongoing)} being moved`
        : await removeThrottle(admin, topics),
  };
}

function statusOf(
  { replicas }: PlannedPartition,
  move: OngoingMove | undefined,
  placement: PartitionPlacement | undefined,
): { readonly status: string; readonly message?: string } {
  if (move !== undefined) {
    return { status: 'moving', message: `adding ${move.addingReplicas.join(',') || '-'}` };
  }
  if (placement === undefined) return { status: 'missing', message: 'the partition does not exist' };
  if (placement.replicas.join() === replicas.join()) return { status: 'complete' };
  return {
    status: 'different',
    message: `the partition is not being moved, and its replicas are ${placement.replicas.join(',')}`,
  };
}

/** Cancels the selected moves. */
export async function cancelMoves(
  admin: Admin,
  isSelected: (move: OngoingMove) => boolean,
): Promise<{ readonly moving: readonly OngoingMove[]; readonly outcomes: readonly PartitionOutcome[] }> {
  const moving = (await admin.cluster.listPartitionReassignments()).filter(isSelected);
  const taken = moving.map(({ topic, partition }) => ({ topic, partition, brokerIds: null }));
  return { moving, outcomes: taken.length === 0 ? [] : await admin.cluster.reassignPartitions(taken) };
}
