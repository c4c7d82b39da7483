// Places the replicas of new partitions. Each partition has at most one replica on a host, and is spread over
// as many racks as possible. Leaders and then replicas are balanced over the brokers within a request. Ties
// are broken at random, so that topics with a single partition do not all start on the first broker, and the
// second replicas of a leader's partitions are spread over the others.
//
// The goals match Kafka's StripedReplicaPlacer: racks first, then unfenced before fenced brokers within a
// rack, and always an unfenced broker for the first replica (the preferred leader).

import { hostCount, hostOf, invariant, type BrokerId, type HostKey, type Prng } from '@tidemark/core';
import type { BrokerImage } from '../image/metadata-image.ts';

interface Candidate {
  readonly broker: BrokerImage;
  leaders: number;
  replicas: number;
}

/**
 * Returns replicas for `partitionCount` partitions, preferred leader first. The caller must ensure that there
 * are at least `replicationFactor` hosts and that one of the brokers is unfenced.
 */
export function placeReplicas(
  brokers: readonly BrokerImage[],
  partitionCount: number,
  replicationFactor: number,
  prng: Prng,
): readonly (readonly BrokerId[])[] {
  invariant(hostCount(brokers) >= replicationFactor, 'more replicas than hosts');
  const candidates = brokers.map((broker): Candidate => ({ broker, leaders: 0, replicas: 0 }));
  return Array.from({ length: partitionCount }, () => placeOne(candidates, replicationFactor, prng));
}

function placeOne(
  candidates: readonly Candidate[],
  replicationFactor: number,
  prng: Prng,
): readonly BrokerId[] {
  const chosen = new Map<HostKey, BrokerId>();
  const inRack = new Map<string, number>();
  for (let slot = 0; slot < replicationFactor; slot++) {
    const rank = ({ broker, leaders, replicas }: Candidate): readonly number[] =>
      slot === 0 ? [leaders, replicas] : [inRack.get(broker.rack) ?? 0, broker.fenced ? 1 : 0, replicas];
    const open = candidates.filter(
      ({ broker }) => !chosen.has(hostOf(broker)) && (slot > 0 || !broker.fenced),
    );
    const next = lowest(open, rank, prng);
    invariant(next !== undefined, 'all brokers are fenced');
    chosen.set(hostOf(next.broker), next.broker.id);
    inRack.set(next.broker.rack, (inRack.get(next.broker.rack) ?? 0) + 1);
    next.replicas++;
    if (slot === 0) next.leaders++;
  }
  return [...chosen.values()];
}

/** Returns the member with the lowest rank. Ties are broken with equal probability. */
function lowest<T>(members: readonly T[], rank: (member: T) => readonly number[], prng: Prng): T | undefined {
  let best: readonly number[] | undefined;
  let equals: T[] = [];
  for (const member of members) {
    const own = rank(member);
    const order = best === undefined ? -1 : compare(own, best);
    if (order < 0) {
      best = own;
      equals = [member];
    } else if (order === 0) {
      equals.push(member);
    }
  }
  return equals.length < 2 ? equals[0] : equals[prng.below(equals.length)];
}

function compare(a: readonly number[], b: readonly number[]): number {
  for (let at = 0; at < a.length; at++) {
    const difference = a[at]! - b[at]!;
    if (difference !== 0) return difference;
  }
  return 0;
}
