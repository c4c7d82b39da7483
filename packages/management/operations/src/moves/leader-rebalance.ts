// Balances leaders: changes the order of replicas, and elects the preferred leaders. No data is copied.
import { retry, Sleeper } from '@tidemark/async';
import type { TopicPartition } from '@tidemark/client';
import type { Admin, PartitionOutcome } from '@tidemark/client/admin';
import { failure } from '@tidemark/core';
import { nodeClock } from '@tidemark/grpc';
import { describeLatestTopics } from '../partitions/partition-selection.ts';
import { balanceLeaderPlan, leaderChanges, type LeaderChange } from './leader-plan.ts';
import { startMoves } from './partition-moves.ts';
import { targetReplicas } from './reassignment-plan.ts';

/** How long to wait for preferred leaders that are not in sync yet, for example after a restart, in ms. */
const IN_SYNC_MS = 10_000;

const POLL_INTERVAL_MS = 200;

interface LeaderPlan {
  readonly changes: readonly LeaderChange[];
  readonly fenced: readonly number[];
}

export async function planLeaderRebalance(admin: Admin): Promise<LeaderPlan> {
  const { nodes } = await admin.cluster.describe();
  const drained = new Set(nodes.filter((node) => node.drained).map(({ id }) => id));
  const fenced = new Set(nodes.filter((node) => node.fenced).map(({ id }) => id));
  const ranks = new Map(nodes.map(({ id, leaderRank }) => [id, leaderRank]));
  const states = {
    leaderRank: (id: number): number => ranks.get(id) ?? 0,
    isDrained: (id: number): boolean => drained.has(id),
    isFenced: (id: number): boolean => fenced.has(id),
  };
  const partitions = (await describeLatestTopics(admin)).flatMap(({ name: topic, partitions: found }) =>
    found.map((each) => ({ ...each, topic, replicas: targetReplicas(each) })),
  );
  const changes = leaderChanges(partitions, balanceLeaderPlan(partitions, states), states);
  return { changes, fenced: [...fenced] };
}

/** Returns the elections that failed. If the order of replicas changes, call `requireNoMoves` first. */
export async function changeLeaders(
  admin: Admin,
  changes: readonly LeaderChange[],
  signal: AbortSignal,
): Promise<readonly PartitionOutcome[]> {
  const reordered = changes.filter(({ from, to }) => from.join() !== to.join());
  const { refused } = await startMoves(
    admin,
    reordered.map(({ topic, partition, to }) => ({ topic, partition, replicas: to })),
    signal,
  );
  if (refused !== undefined) throw refused;
  const elected = changes.filter(({ leaderId, newLeaderId }) => leaderId !== newLeaderId);
  return elected.length === 0 ? [] : elect(admin, elected, signal);
}

/** Retries while preferred leaders are not in sync. */
async function elect(
  admin: Admin,
  partitions: readonly TopicPartition[],
  signal: AbortSignal,
): Promise<readonly PartitionOutcome[]> {
  let failed: readonly PartitionOutcome[] = [];
  const policy = {
    firstMs: POLL_INTERVAL_MS,
    maxMs: POLL_INTERVAL_MS,
    timeoutMs: IN_SYNC_MS,
    isRetriable: () => !signal.aborted,
  };
  await retry(new Sleeper(nodeClock), policy, async () => {
    const open = (failed.length > 0 ? failed : partitions).map(({ topic, partition }) => ({
      topic,
      partition,
    }));
    const outcomes = await admin.cluster.electLeaders('preferred', open);
    failed = outcomes.filter(({ error }) => error !== undefined && error.error !== 'ELECTION_NOT_NEEDED');
    const lagging = failed.find(({ error }) => error!.error === 'PREFERRED_LEADER_NOT_AVAILABLE')?.error;
    return lagging === undefined ? failed : failure(lagging.error, lagging.message);
  });
  return failed;
}
