// Finds in-sync followers that delay writes with acks=all. Such a follower may never leave the ISR: producers
// wait for it, so they send less, and its lag stays far below replica.lag.time.max.ms.

import { Sleeper } from '@tidemark/async';
import { groupBy, partitionName } from '@tidemark/core';
import type { ReplicaManager } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';
import type { ReportRequest } from './health-calls.ts';
import { named, type HealthInputs, type HealthReason } from './health-reason.ts';
import type { SlowFollower } from './node-report.ts';

/** A follower is slow if it lags this much in all samples, so that a single slow fsync does not count. */
const STEADY_LAG_MS = 500;
const FURTHER_SAMPLES = 4;
/** A follower is also slow if it lags this much once. */
const LONG_LAG_MS = 3_000;

/**
 * Returns the slow followers of the partitions that this broker leads. If a follower lags, sampling takes up
 * to half of `waitMs`; otherwise the function returns at once.
 */
export async function findSlowFollowers(
  { clock, replicas }: NodeContext,
  { running, waitMs }: ReportRequest,
): Promise<readonly SlowFollower[]> {
  if (replicas === undefined) return [];
  const lagging = [...laggingFollowers(replicas).values()].filter(({ brokerId }) =>
    running.includes(brokerId),
  );
  let steady = lagging.filter(({ lagMs }) => lagMs < LONG_LAG_MS);
  const sleeper = new Sleeper(clock);
  for (let sample = 0; sample < FURTHER_SAMPLES && steady.length > 0; sample++) {
    await sleeper.sleep(waitMs / 2 / FURTHER_SAMPLES);
    const current = laggingFollowers(replicas);
    steady = steady.filter(({ brokerId }) => current.has(brokerId));
  }
  return [...lagging.filter(({ lagMs }) => lagMs >= LONG_LAG_MS), ...steady];
}

/** Returns a map from the ID of each lagging in-sync follower to the partition in which it lags most. */
function laggingFollowers(replicas: ReplicaManager): ReadonlyMap<number, SlowFollower> {
  const longest = new Map<number, SlowFollower>();
  for (const { topic, index: partition, leading } of replicas.partitions) {
    if (leading === undefined) continue;
    for (const { broker: brokerId, isInSync, lagMs } of leading.followers()) {
      if (isInSync && Number.isFinite(lagMs) && lagMs >= (longest.get(brokerId)?.lagMs ?? STEADY_LAG_MS))
        longest.set(brokerId, { brokerId, topic, partition, lagMs: Math.round(lagMs) });
    }
  }
  return longest;
}

/**
 * Warns about slow followers. A follower that its leader cannot reach is left out, because the lost
 * connection is already reported as the root cause.
 */
export function slowFollowerReasons({ reports = [] }: HealthInputs): HealthReason[] {
  const slow = reports.flatMap(({ nodeId, reached, slowFollowers }) =>
    slowFollowers
      .filter(({ brokerId }) => reached.includes(brokerId))
      .map((each) => ({ ...each, leaderId: nodeId })),
  );
  return [...groupBy(slow, ({ brokerId }) => brokerId)].map(([brokerId, found]) => {
    const lags = found.map(
      ({ lagMs, leaderId, topic, partition }) =>
        `${(lagMs / 1_000).toFixed(1)} s behind broker ${leaderId} in ${partitionName(topic, partition)}`,
    );
    return {
      severity: 'warning',
      what: 'slow-followers',
      detail: `broker ${brokerId} is a slow follower, and writes with acks=all wait for it. It is ${named(lags)}`,
      remedy: `check the network, disk and CPU of broker ${brokerId}, and the network of the leader; a leader removes a follower that keeps delaying writes by over a second if enough others are much faster; to continue without a slow broker at once, stop it`,
      command: `tidemark cluster can-restart ${brokerId}`,
    };
  });
}
