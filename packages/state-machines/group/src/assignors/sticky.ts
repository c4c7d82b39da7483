// Sticky assignor: balances partitions with as few moves as possible (KIP-54). With the cooperative protocol
// (KIP-429), a partition that must move is left unassigned at first. Its owner revokes it, all members
// rejoin, and the partition goes to its new owner.
//
// Contract: no single move would improve the balance. With equal subscriptions, the counts differ by at most
// one. Reassigning a result leaves it unchanged.

import type { PartitionIndex, TopicPartition } from '@tidemark/core';
import type { MemberId } from '../group-ids.ts';
import { offsetKey } from '../offset-key.ts';
import {
  compareStrings,
  sortedMembers,
  subscribersByTopic,
  type AssignedPartitions,
  type Assignor,
  type AssignorMember,
  type PartitionCounts,
} from './assignor.ts';

interface MemberAssignment {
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
    const mayHave = (memberId: MemberId, topicPartition: TopicPartition): boolean => {
      const key = offsetKey(topicPartition);
      if (claims.keeper.get(key) === memberId) return true;
      const claimants = claims.claimants.get(key);
      // If two members claim a partition in the same generation, both revoke it.
      return claimants === undefined || (claimants.size === 1 && claimants.has(memberId));
    };
    return new Map(
      [...assigned].map(([memberId, partitions]) => [
        memberId,
        partitions.filter((topicPartition) => mayHave(memberId, topicPartition)),
      ]),
    );
  },
};

function claimsOf(members: readonly AssignorMember[]): Claims {
  const keeper = new Map<string, MemberId>();
  const newest = new Map<string, number>();
  const claimants = new Map<string, Set<MemberId>>();
  for (const { memberId, ownedPartitions, generation } of members) {
    for (const key of new Set(ownedPartitions.map(offsetKey))) {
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
  const assignments = sorted.map(({ memberId, topics }): MemberAssignment => ({
    memberId,
    topics: new Set(topics),
    partitions: [],
  }));
  const byMember = new Map(assignments.map((assignment) => [assignment.memberId, assignment]));
  const takers = new Map(
    [...subscribersByTopic(counts, sorted)].map(([topic, subscribers]) => [
      topic,
      subscribers.map(({ memberId }) => byMember.get(memberId)!),
    ]),
  );
  const free: TopicPartition[] = [];
  for (const topic of takers.keys()) {
    for (let partition = 0; partition < counts.get(topic)!; partition++) {
      const topicPartition = { topic, partition: partition as PartitionIndex };
      const owner = byMember.get(keeper.get(offsetKey(topicPartition)) ?? ('' as MemberId));
      if (owner?.topics.has(topic) === true) owner.partitions.push(topicPartition);
      else free.push(topicPartition);
    }
  }
  // Assign partitions with the fewest possible owners first. The others then even out the differences.
  const choice = (topicPartition: TopicPartition): number => takers.get(topicPartition.topic)!.length;
  for (const topicPartition of free.sort((one, other) => choice(one) - choice(other))) {
    fewest(takers.get(topicPartition.topic)!).partitions.push(topicPartition);
  }
  balance(assignments, keeper);
  for (const { partitions } of assignments) {
    partitions.sort(
      (one, other) => compareStrings(one.topic, other.topic) || one.partition - other.partition,
    );
  }
  return new Map(assignments.map(({ memberId, partitions }) => [memberId, partitions]));
}

function fewest(assignments: readonly MemberAssignment[]): MemberAssignment {
  let least = assignments[0]!;
  for (const assignment of assignments) {
    if (assignment.partitions.length < least.partitions.length) least = assignment;
  }
  return least;
}

/** Terminates, because each move reduces the sum of the squared partition counts. */
function balance(assignments: readonly MemberAssignment[], keeper: ReadonlyMap<string, MemberId>): void {
  const size = (assignment: MemberAssignment): number => assignment.partitions.length;
  for (;;) {
    const bySize = [...assignments].sort((one, other) => size(one) - size(other));
    if (!bySize.some((to) => bySize.findLast((from) => move(from, to, keeper)) !== undefined)) return;
  }
}

/** Moves one partition if this improves the balance. Prefers a partition that `from` did not own before. */
function move(from: MemberAssignment, to: MemberAssignment, keeper: ReadonlyMap<string, MemberId>): boolean {
  if (from.partitions.length <= to.partitions.length + 1) return false;
  const canMove = ({ topic }: TopicPartition): boolean => to.topics.has(topic);
  const isNew = (topicPartition: TopicPartition): boolean =>
    keeper.get(offsetKey(topicPartition)) !== from.memberId;
  const topicPartition =
    from.partitions.findLast((each) => canMove(each) && isNew(each)) ?? from.partitions.findLast(canMove);
  if (topicPartition === undefined) return false;
  from.partitions = from.partitions.filter((each) => each !== topicPartition);
  to.partitions.push(topicPartition);
  return true;
}
