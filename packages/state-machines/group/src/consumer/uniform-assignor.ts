// `uniform`: the members have the same number of partitions, as far as their subscriptions allow. Partitions
// stay where they are unless that makes the result less even, and otherwise go to a member in the rack of a
// replica if possible.
//
// Contract: no single move would make the result more even. With equal subscriptions the counts differ by at
// most one. Assigning again without a change returns the same result.

import type { MemberId } from '../group-ids.ts';
import { partitionKey, type PartitionKey } from './partition-key.ts';
import {
  compareText,
  memberSortKey,
  type ServerAssignor,
  type ServerAssignorMember,
} from './server-assignor.ts';
import type { DirectoryTopic } from './topic-directory.ts';

/** The partitions of one member while an assignment is being computed. */
export interface MemberAssignment {
  readonly memberId: MemberId;
  readonly rack: string | undefined;
  readonly topics: ReadonlySet<string>;
  readonly partitions: Set<PartitionKey>;
}

interface PartitionRef {
  readonly topic: DirectoryTopic;
  readonly partition: number;
}

export type PartitionsByKey = ReadonlyMap<PartitionKey, PartitionRef>;

export const indexPartitions = (topics: readonly DirectoryTopic[]): PartitionsByKey =>
  new Map(
    topics.flatMap((topic) =>
      Array.from({ length: topic.partitionCount }, (_, partition) => [
        partitionKey(topic.id, partition),
        { topic, partition },
      ]),
    ),
  );

/** Returns the starting point of an assignment, in which each member has its previous partitions. */
export const initialAssignments = (members: readonly ServerAssignorMember[]): MemberAssignment[] =>
  [...members]
    .sort((one, other) => compareText(memberSortKey(one), memberSortKey(other)))
    .map(({ memberId, rack, topics, previous }) => {
      return { memberId, rack, topics, partitions: new Set(previous) };
    });

export const uniformAssignor: ServerAssignor = {
  name: 'uniform',
  assign: (members, topics) => {
    const partitions = indexPartitions(topics);
    const assignments = initialAssignments(members);
    const isSimple = assignments.every(
      (each) => each.rack === undefined && each.topics.size === topics.length,
    );
    if (isSimple) assignEvenly(assignments, partitions.keys());
    else {
      assignFree(assignments, members, partitions, topics);
      balanceAssignments(assignments, partitions);
    }
    return new Map(assignments.map(({ memberId, partitions }) => [memberId, partitions]));
  },
};

/**
 * For members without racks that subscribe to the same topics, which is the usual case. Takes linear time.
 */
function assignEvenly(assignments: readonly MemberAssignment[], all: Iterable<PartitionKey>): void {
  const free = new Set(all);
  const least = Math.floor(free.size / assignments.length);
  let larger = free.size % assignments.length;
  for (const { partitions } of assignments) {
    const most = partitions.size > least && larger > 0 ? least + 1 : least;
    if (most > least) larger--;
    let kept = 0;
    for (const key of partitions) {
      if (++kept > most) partitions.delete(key);
      else free.delete(key);
    }
  }
  const rest = free.values();
  for (const { partitions } of assignments) {
    const most = partitions.size <= least && larger > 0 ? least + 1 : least;
    if (most > least) larger--;
    while (partitions.size < most) partitions.add(rest.next().value!);
  }
}

function assignFree(
  assignments: readonly MemberAssignment[],
  members: readonly ServerAssignorMember[],
  partitions: PartitionsByKey,
  topics: readonly DirectoryTopic[],
): void {
  const kept = new Set(members.flatMap(({ previous }) => [...previous]));
  const takers = new Map(
    topics.map(({ name }) => [name, assignments.filter((assignment) => assignment.topics.has(name))]),
  );
  const even = Math.ceil(partitions.size / assignments.length);
  const free = [...partitions].filter(([key]) => !kept.has(key));
  // Partitions with the fewest possible owners come first. The others then even out the differences.
  const choice = ([, { topic }]: (typeof free)[number]): number => takers.get(topic.name)!.length;
  for (const [key, topicPartition] of free.sort((one, other) => choice(one) - choice(other))) {
    const all = takers.get(topicPartition.topic.name)!;
    const near = leastLoadedMember(all.filter((assignment) => isNear(assignment, topicPartition)));
    (near !== undefined && near.partitions.size < even ? near : leastLoadedMember(all)!).partitions.add(key);
  }
}

function isNear({ rack }: MemberAssignment, { topic, partition }: PartitionRef): boolean {
  return rack !== undefined && topic.racksOf(partition).includes(rack);
}

export function leastLoadedMember(assignments: readonly MemberAssignment[]): MemberAssignment | undefined {
  let least = assignments[0];
  for (const assignment of assignments) {
    if (assignment.partitions.size < least!.partitions.size) least = assignment;
  }
  return least;
}

/** Terminates, because each move reduces the sum of the squared partition counts. */
export function balanceAssignments(
  assignments: readonly MemberAssignment[],
  partitions: PartitionsByKey,
): void {
  const bySize = (one: MemberAssignment, other: MemberAssignment): number =>
    one.partitions.size - other.partitions.size;
  for (;;) {
    const sorted = [...assignments].sort(bySize);
    if (!sorted.some((to) => moveTo(to, sorted, partitions))) return;
  }
}

/**
 * Moves one partition to `to` from the most loaded member that has a suitable one, if this makes the
 * assignment more even.
 */
function moveTo(
  to: MemberAssignment,
  sorted: readonly MemberAssignment[],
  partitions: PartitionsByKey,
): boolean {
  for (let at = sorted.length - 1; at >= 0; at--) {
    const from = sorted[at]!;
    if (from.partitions.size <= to.partitions.size + 1) return false;
    const moved = choose(from, to, partitions);
    if (moved === undefined) continue;
    from.partitions.delete(moved);
    to.partitions.add(moved);
    return true;
  }
  return false;
}

/**
 * Chooses the partition to move. It prefers a partition that has a replica in the rack of `to` but not in the
 * rack of `from`, and then a partition whose rack locality stays the same.
 */
function choose(
  from: MemberAssignment,
  to: MemberAssignment,
  partitions: PartitionsByKey,
): PartitionKey | undefined {
  let best: PartitionKey | undefined;
  let bestGain = -Infinity;
  for (const key of from.partitions) {
    const topicPartition = partitions.get(key)!;
    // Members of a share group can have the same partition.
    if (!to.topics.has(topicPartition.topic.name) || to.partitions.has(key)) continue;
    const gain = Number(isNear(to, topicPartition)) - Number(isNear(from, topicPartition));
    // Among equally good partitions, take the last, so that the first partitions stay together.
    if (gain >= bestGain) [best, bestGain] = [key, gain];
  }
  return best;
}
