// Previews, starts and follows the moves of a plan. Moves that have started continue when the signal is
// aborted.
import { setTimeout } from 'node:timers/promises';
import type { Admin, OngoingMove } from '@tidemark/client/admin';
import type { TidemarkError } from '@tidemark/core';
import { obstaclesOf } from '../cluster/brokers.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { undefinedOnError } from '../operation-context.ts';
import {
  targetReplicas,
  planMoveThrottle,
  type PartitionPlacement,
  type PlannedPartition,
} from './reassignment-plan.ts';
import { hasThrottle, removeThrottle, setThrottle } from './reassignment-throttle.ts';
import type { WeightedPartition } from './rebalance-plan.ts';

export interface MovePreview {
  readonly topic: string;
  readonly partition: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
  /** Bytes to copy to brokers that do not have a replica yet. */
  readonly copiedBytes: number;
}

/** The controller's limit for one request (MAX_CHANGED_PARTITIONS). */
const MOVES_PER_REQUEST = 1_000;

const POLL_INTERVAL_MS = 1_000;

const MAX_CHECKS = 3;

const MIN_WAVE_MOVES = 8;
const MAX_WAVES = 12;
const WAVE_POLL_INTERVAL_MS = 250;
/**
 * Number of polls after which the next wave starts anyway. Moves that take longer are busy copying data,
 * which the throttle limits.
 */
const MAX_WAVE_POLLS = 20;

/** The current state of a partition with its size. */
export interface SizedPartition extends PartitionPlacement {
  /** Size of the largest replica, or 0 if no broker responded. */
  readonly sizeBytes: number;
}

export const weightBySize = (placement: SizedPartition): WeightedPartition => ({
  ...placement,
  weight: placement.sizeBytes,
});

/**
 * Returns the replicas and sizes of partitions, as they will be after all moves in progress. Without topics,
 * those of all topics including internal ones.
 */
export async function fetchPartitionPlacements(
  admin: Admin,
  timeoutMs: number,
  topics: readonly string[] = [],
): Promise<readonly SizedPartition[]> {
  const found = await describeLatestTopics(admin, topics);
  // A frozen broker must not hold up the operation that replaces it: other brokers know the sizes of its
  // partitions.
  const { replicas } = await admin.topics.describeReplicas(topics, { timeoutMs });
  const sizes = new Map<string, number>();
  for (const each of replicas) {
    if (each.error === undefined)
      sizes.set(formatPartition(each), Math.max(sizes.get(formatPartition(each)) ?? 0, each.sizeBytes));
  }
  return found.flatMap(({ name, partitions, error }) => {
    if (error !== undefined) throw error;
    return partitions.map((each) => ({
      topic: name,
      partition: each.partition,
      replicas: targetReplicas(each),
      addingReplicas: each.addingReplicas,
      sizeBytes: sizes.get(formatPartition({ topic: name, partition: each.partition })) ?? 0,
    }));
  });
}

/** `places` is the current state, and contains every partition of `plan`. */
export interface MovePlan {
  readonly places: readonly SizedPartition[];
  readonly plan: readonly PlannedPartition[];
}

export function previewMoves({ places, plan }: MovePlan): readonly MovePreview[] {
  const known = new Map(places.map((placement) => [formatPartition(placement), placement]));
  return plan.map(({ topic, partition, replicas }): MovePreview => {
    const { replicas: from, sizeBytes } = known.get(formatPartition({ topic, partition }))!;
    const added = replicas.filter((id) => !from.includes(id));
    return { topic, partition, from, to: replicas, copiedBytes: added.length * sizeBytes };
  });
}

export interface FollowMovesOptions {
  readonly signal: AbortSignal;
  /** Called whenever the number of moved partitions changes. */
  readonly onProgress?: (moved: number, total: number) => void;
  /** Called once for each fenced broker for which a move waits. */
  readonly onBrokerAway?: (brokerId: number) => void;
  /** Selects the moves to wait for. */
  readonly isAwaited?: (move: OngoingMove) => boolean;
}

export interface MoveOptions extends FollowMovesOptions {
  /** Limit of the data that each broker sends and receives for the moves. Default: no limit. */
  readonly throttleBytesPerSecond?: number | undefined;
  /** Whether unfit brokers may get replicas. Default: such moves are refused. */
  readonly allowUnfit?: boolean | undefined;
  /** See `startMovesInWaves`. Default: all moves start at once. */
  readonly inWaves?: boolean;
  /** Called before an error is thrown, if the throttle may still be set. */
  readonly onThrottleLeft?: () => void;
}

/**
 * After `aborted`, the moves continue, and the controller removes their throttle. `missed` names the
 * partitions whose moves were cancelled or changed.
 */
export type MoveResult =
  | { readonly status: 'complete' | 'aborted' }
  | { readonly status: 'incomplete'; readonly missed: readonly string[] };

/** Sets the throttle, moves the partitions and removes the throttle. Call `requireNoMoves` first. */
export async function executeMoves(
  admin: Admin,
  { places, plan }: MovePlan,
  options: MoveOptions,
): Promise<MoveResult> {
  const { throttleBytesPerSecond: throttle, signal } = options;
  const topics = [...new Set(plan.map(({ topic }) => topic))];
  let isThrottled = false;
  try {
    if (throttle === undefined) {
      // A throttle that a killed process has left behind would slow these moves down too, so it is removed.
      if (await hasThrottle(admin, topics)) await removeThrottle(admin, topics);
    } else {
      isThrottled = true;
      await setThrottle(admin, planMoveThrottle(places, plan), throttle);
    }
    const { started, refused } = await (options.inWaves === true ? startMovesInWaves : startMoves)(
      admin,
      plan,
      signal,
      options.allowUnfit,
    );
    // The plan counts on the moves that were in progress. Later ones of the controller can go on for hours.
    const assumed = new Set(
      places.filter(({ addingReplicas }) => addingReplicas.length > 0).map(formatPartition),
    );
    const isAwaited = (move: OngoingMove) => move.repairCause === '' || assumed.has(formatPartition(move));
    if (started > 0 && !(await followMoves(admin, started, { isAwaited, ...options }))) {
      isThrottled = false;
      return { status: 'aborted' };
    }
    if (isThrottled) await removeThrottle(admin, topics);
    isThrottled = false;
    if (refused !== undefined) throw refused;
  } finally {
    if (isThrottled) options.onThrottleLeft?.();
  }
  return checkMoved(admin, plan);
}

/** Lists the moves that operators have started. Those of the controller give way to a new plan. */
export async function listManualMoves(admin: Admin): Promise<readonly OngoingMove[]> {
  return (await admin.cluster.listPartitionReassignments()).filter(({ repairCause }) => repairCause === '');
}

/**
 * Fails if an operator is moving partitions. The controller could replace these moves, and the result would
 * differ from the plan shown.
 */
export async function requireNoMoves(admin: Admin): Promise<void> {
  const ongoing = await listManualMoves(admin);
  if (ongoing.length === 0) return;
  throw new OperationError(
    { type: 'moves-in-progress' },
    `${ongoing.length} other partitions are being moved`,
  );
}

/** Fails if a move adds a replica to an unfit broker, before a part of the plan is carried out. */
export async function requireFitTargets(admin: Admin, moves: readonly MovePreview[]): Promise<void> {
  const cluster = await admin.cluster.describe();
  const targets = new Set(moves.flatMap(({ from, to }) => to.filter((id) => !from.includes(id))));
  const unfit = [...targets].find((id) => obstaclesOf(cluster, id).includes('unfit'));
  if (unfit === undefined) return;
  throw new OperationError({ type: 'broker-unfit' }, `broker ${unfit} is unfit and cannot take replicas`);
}

/** Stops at the first request in which a move is rejected, and does not begin if it is interrupted. */
export async function startMoves(
  admin: Admin,
  plan: readonly PlannedPartition[],
  signal: AbortSignal,
  allowUnfit = false,
): Promise<{ readonly started: number; readonly refused: TidemarkError | undefined }> {
  let started = 0;
  for (let at = 0; at < plan.length && (at > 0 || !signal.aborted); at += MOVES_PER_REQUEST) {
    const outcomes = await admin.cluster.reassignPartitions(
      plan
        .slice(at, at + MOVES_PER_REQUEST)
        .map(({ topic, partition, replicas }) => ({ topic, partition, brokerIds: replicas })),
      { allowUnfit },
    );
    started += outcomes.filter(({ error }) => error === undefined).length;
    const error = outcomes.find(({ error }) => error !== undefined)?.error;
    if (error !== undefined) return { started, refused: error };
  }
  return { started, refused: undefined };
}

/**
 * Like `startMoves`, but gives each part of the plan a few seconds to finish. Creating and deleting many
 * replicas at once delays all writes of a broker that is short of CPU. When it is interrupted, it starts the
 * rest at once, so that no half of a plan is left behind.
 */
export async function startMovesInWaves(
  admin: Admin,
  plan: readonly PlannedPartition[],
  signal: AbortSignal,
  allowUnfit = false,
): ReturnType<typeof startMoves> {
  const size = Math.max(MIN_WAVE_MOVES, Math.ceil(plan.length / MAX_WAVES));
  let started = 0;
  while (started < plan.length && (started > 0 || !signal.aborted)) {
    const wave = plan.slice(started, signal.aborted ? undefined : started + size);
    const result = await startMoves(admin, wave, new AbortController().signal, allowUnfit);
    started += result.started;
    if (result.refused !== undefined) return { started, refused: result.refused };
    if (started < plan.length) await awaitWave(admin, signal);
  }
  return { started, refused: undefined };
}

async function awaitWave(admin: Admin, signal: AbortSignal): Promise<void> {
  for (let poll = 0; poll < MAX_WAVE_POLLS && !signal.aborted; poll++) {
    // An outage of the controller must not end the plan here.
    if ((await undefinedOnError(admin.cluster.listPartitionReassignments()))?.length === 0) return;
    await setTimeout(WAVE_POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
}

/**
 * Checks that the partitions have their planned replicas, because a move also ends when an operator cancels
 * it. Partitions that were deleted in the meantime are ignored.
 */
async function checkMoved(admin: Admin, plan: readonly PlannedPartition[]): Promise<MoveResult> {
  const wanted = new Map(plan.map((each) => [formatPartition(each), each.replicas.join()]));
  const missed = await misplacedPartitions(admin, (name, replicas) => {
    const expected = wanted.get(name);
    return expected !== undefined && expected !== replicas.join();
  });
  return missed.length === 0 ? { status: 'complete' } : { status: 'incomplete', missed };
}

/**
 * Names of the partitions for which `isMisplaced` holds. A broker may learn of a move a moment late, so
 * others are queried, too.
 */
export async function misplacedPartitions(
  admin: Admin,
  isMisplaced: (name: string, replicas: readonly number[]) => boolean,
): Promise<readonly string[]> {
  let found: readonly string[] = [];
  for (let attempt = 1; attempt <= MAX_CHECKS; attempt++) {
    if (attempt > 1) await setTimeout(POLL_INTERVAL_MS);
    found = (await describeLatestTopics(admin)).flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ partition, replicas }) => isMisplaced(formatPartition({ topic, partition }), replicas))
        .map(({ partition }) => formatPartition({ topic, partition })),
    );
    if (found.length === 0) break;
  }
  return found;
}

/**
 * Waits until the awaited moves have ended. Returns false if aborted. `total` is the number of moves that
 * were started.
 */
export async function followMoves(
  admin: Admin,
  total: number,
  { signal, onProgress, onBrokerAway, isAwaited = () => true }: FollowMovesOptions,
): Promise<boolean> {
  let shown = -1;
  const reported = new Set<number>();
  while (!signal.aborted) {
    const moves = (await admin.cluster.listPartitionReassignments()).filter(isAwaited);
    const left = moves.length;
    const done = Math.max(0, total - left);
    if (done !== shown) onProgress?.(done, total);
    shown = done;
    if (left === 0) return true;
    const brokers = (await undefinedOnError(admin.cluster.describe()))?.brokers ?? [];
    const away = brokers.filter(({ fenced }) => fenced).map(({ id }) => id);
    // A move that takes a replica from a running broker waits for its whole target.
    const awaitedBy = (move: OngoingMove): readonly number[] =>
      move.removingReplicas.every((id) => away.includes(id)) ? move.addingReplicas : targetReplicas(move);
    for (const id of away) {
      if (reported.has(id) || !moves.some((move) => awaitedBy(move).includes(id))) continue;
      reported.add(id);
      onBrokerAway?.(id);
    }
    await setTimeout(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
  return false;
}
