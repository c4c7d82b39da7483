// Sticky assignor: balances partitions with as few moves as possible (KIP-54). With the cooperative protocol (KIP-429), a partition that
// must move is left unassigned at first. Its owner gives it up, all members rejoin, and the partition goes to its new owner.
//
// Contract: no single move would improve the balance. With equal subscriptions, the counts differ by at most one. Reassigning a result
// leaves it unchanged.

import type { PartitionIndex, TopicPartition } from '@tidemark/core';
import type { MemberId } from '../group-ids.ts';
import { offsetKey as keyOf } from '../offset-key.ts';
import {
  compare,
  sortedMembers,
  subscribersByTopic,
  type AssignedPartitions,
  type Assignor,
  type AssignorMember,
  type PartitionCounts,
} from './assignor.ts';

interface Holding {
  readonly memberId: MemberId;
  readonly topics: ReadonlySet<string>;
  partitions: TopicPartition[];
}

interface Claims {
  /** The member that keeps the partition: its only claimant, or the one with the newest generation. */
  readonly keeper: ReadonlyMap<string, MemberId>;
  readonly claimants: ReadonlyMap<string, ReadonlySet<MemberId>>;
}

export const stickyAssignor: Assignor = {
  name: 'sticky',
  assign: (counts, members) => assignSticky(counts, members, claimsOf(members)),
};

export const cooperativeStickyAssignor: Assignor = {
  name: 'cooperative-sticky',
  assign: (counts, members) => {
    const claims = claimsOf(members);
    const assigned = assignSticky(counts, members, claims);
    const mayHave = (memberId: MemberId, place: TopicPartition): boolean => {
      const key = keyOf(place);
      if (claims.keeper.get(key) === memberId) return true;
      const claimants = claims.claimants.get(key);
      // If two members claim a partition in the same generation, both give it up.
      return claimants === undefined || (claimants.size === 1 && claimants.has(memberId));
    };
    return new Map(
      [...assigned].map(([memberId, places]) => [
        memberId,
        places.filter((place) => mayHave(memberId, place)),
      ]),
    );
  },
};

function claimsOf(members: readonly AssignorMember[]): Claims {
  const keeper = new Map<string, MemberId>();
  const newest = new Map<string, number>();
  const claimants = new Map<string, Set<MemberId>>();
  for (const { memberId, ownedPartitions, generation } of members) {
    for (const key of new Set(ownedPartitions.map(keyOf))) {
      const others = claimants.get(key);
      if (others === undefined) claimants.set(key, new Set([memberId]));
      else others.add(memberId);
      const known = newest.get(key) ?? -Infinity;
      if (generation > known) keeper.set(key, memberId);
      else if (generation === known) keeper.delete(key);
      newest.set(key, Math.max(generation, known));
    }
  }
  return { keeper, claimants };
}

function assignSticky(
  counts: PartitionCounts,
  members: readonly AssignorMember[],
  { keeper }: Claims,
): AssignedPartitions {
  const sorted = sortedMembers(members);
  const holdings = sorted.map(({ memberId, topics }): Holding => ({
    memberId,
    topics: new Set(topics),
    partitions: [],
  }));
  const byMember = new Map(holdings.map((holding) => [holding.memberId, holding]));
  const takers = new Map(
    [...subscribersByTopic(counts, sorted)].map(([topic, subscribers]) => [
      topic,
      subscribers.map(({ memberId }) => byMember.get(memberId)!),
    ]),
  );
  const free: TopicPartition[] = [];
  for (const topic of takers.keys()) {
    for (let partition = 0; partition < counts.get(topic)!; partition++) {
      const place = { topic, partition: partition as PartitionIndex };
      const owner = byMember.get(keeper.get(keyOf(place)) ?? ('' as MemberId));
      if (owner?.topics.has(topic) === true) owner.partitions.push(place);
      else free.push(place);
    }
  }
  // Assign partitions with the fewest possible owners first. The others then even out the differences.
  const choice = (place: TopicPartition): number => takers.get(place.topic)!.length;
  for (const place of free.sort((one, other) => choice(one) - choice(other))) {
    fewest(takers.get(place.topic)!).partitions.push(place);
  }
  balance(holdings, keeper);
  for (const { partitions } of holdings) {
    partitions.sort((one, other) => compare(one.topic, other.topic) || one.partition - other.partition);
  }
  return new Map(holdings.map(({ memberId, partitions }) => [memberId, partitions]));
}

function fewest(holdings: readonly Holding[]): Holding {
  let least = holdings[0]!;
  for (const holding of holdings) {
    if (holding.partitions.length < least.partitions.length) least = holding;
  }
  return least;
}

/** Terminates, because each move reduces the sum of the squared partition counts. */
function balance(holdings: readonly Holding[], keeper: ReadonlyMap<string, MemberId>): void {
  const size = (holding: Holding): number => holding.partitions.length;
  for (;;) {
    const bySize = [...holdings].sort((one, other) => size(one) - size(other));
    if (!bySize.some((to) => bySize.findLast((from) => move(from, to, keeper)) !== undefined)) return;
  }
}

/** Moves one partition if this improves the balance. Prefers a partition that `from` did not own before. */
function move(from: Holding, to: Holding, keeper: ReadonlyMap<string, MemberId>): boolean {
  if (from.partitions.length <= to.partitions.length + 1) return false;
  const canMove = ({ topic }: TopicPartition): boolean => to.topics.has(topic);
  const isNew = (place: TopicPartition): boolean => keeper.get(keyOf(place)) !== from.memberId;
  const place =
    from.partitions.findLast((each) => canMove(each) && isNew(each)) ?? from.partitions.findLast(canMove);
  if (place === undefined) return false;
  from.partitions = from.partitions.filter((each) => each !== place);
  to.partitions.push(place);
  return true;
}
