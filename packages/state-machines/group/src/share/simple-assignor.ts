// `simple`, the assignor of share groups (KIP-932): all members have the same number of partitions, as far as
// their subscriptions allow, and several members share a partition. Partitions stay where they are unless
// that makes the result less even.
//
// Contract: every partition has a member, and every member has `PARTITIONS_PER_MEMBER` partitions if its
// topics have as many that are ready. With equal subscriptions, the number of partitions per member differs
// by at most one, and all partitions have the same number of members. Assigning again without a change
// returns the same result.

import type { PartitionKey } from '../consumer/partition-key.ts';
import type { ServerAssignor } from '../consumer/server-assignor.ts';
import {
  balanceAssignments,
  initialAssignments,
  indexPartitions,
  leastLoadedMember,
  type MemberAssignment,
} from '../consumer/uniform-assignor.ts';

/**
 * The number of partitions that each member should get. Kafka gives a member only one partition if there are
 * more members than partitions, so the member is idle whenever that partition is empty.
 */
const PARTITIONS_PER_MEMBER = 4;

type Sharers = Map<PartitionKey, Set<MemberAssignment>>;

export const simpleAssignor: ServerAssignor = {
  name: 'simple',
  assign: (members, topics, isReady) => {
    const partitions = new Map([...indexPartitions(topics)].filter(([key]) => isReady(key)));
    const assignments = initialAssignments(members);
    const previous = new Map(members.map((member) => [member.memberId, member.previous]));
    const subscribers = new Map(
      topics.map(({ name }) => [name, assignments.filter((assignment) => assignment.topics.has(name))]),
    );
    const readers = new Set([...partitions.values()].flatMap(({ topic }) => subscribers.get(topic.name)!));
    const partitionsPerMember = Math.min(PARTITIONS_PER_MEMBER, partitions.size);
    const sharersPerPartition = Math.ceil((readers.size * partitionsPerMember) / partitions.size);
    for (const [key, sharers] of sharersOf(assignments, partitions.keys())) {
      dropSurplus(key, sharers, sharersPerPartition);
      const all = subscribers.get(partitions.get(key)!.topic.name)!;
      while (sharers.size < Math.min(sharersPerPartition, all.length)) {
        const next = leastLoadedMember(all.filter((assignment) => !sharers.has(assignment)))!;
        next.partitions.add(key);
        sharers.add(next);
      }
    }
    balanceAssignments(assignments, partitions);
    // Give one partition to each member that still has none. This can happen to members that subscribe to
    // fewer topics than the rest of the group.
    const sharers = sharersOf(assignments, partitions.keys());
    for (const assignment of readers) {
      if (assignment.partitions.size > 0) continue;
      const eligible = [...partitions].filter(([, { topic }]) => assignment.topics.has(topic.name));
      const count = ([key]: (typeof eligible)[number]): number =>
        2 * sharers.get(key)!.size - (previous.get(assignment.memberId)!.has(key) ? 1 : 0);
      const [key] = eligible.reduce((least, each) => (count(each) < count(least) ? each : least));
      assignment.partitions.add(key);
      sharers.get(key)!.add(assignment);
    }
    return new Map(assignments.map(({ memberId, partitions }) => [memberId, partitions]));
  },
};

function sharersOf(assignments: readonly MemberAssignment[], keys: Iterable<PartitionKey>): Sharers {
  const sharers: Sharers = new Map([...keys].map((key) => [key, new Set()]));
  for (const assignment of assignments)
    for (const key of assignment.partitions) sharers.get(key)?.add(assignment);
  return sharers;
}

/**
 * Takes the partition away from members until only `wanted` members share it, starting with the members that
 * have the most partitions.
 */
function dropSurplus(key: PartitionKey, sharers: Set<MemberAssignment>, wanted: number): void {
  if (sharers.size <= wanted) return;
  const largestFirst = [...sharers]
    .reverse()
    .sort((one, other) => other.partitions.size - one.partitions.size);
  for (const assignment of largestFirst.slice(0, sharers.size - wanted)) {
    assignment.partitions.delete(key);
    sharers.delete(assignment);
  }
}
