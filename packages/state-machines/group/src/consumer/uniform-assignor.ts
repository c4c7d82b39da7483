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
  /** The racks of the replicas, once they were needed. */
  racks?: readonly string[];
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

const racksOf = (ref: PartitionRef): readonly string[] => (ref.racks ??= ref.topic.racksOf(ref.partition));

function isNear({ rack }: MemberAssignment, ref: PartitionRef): boolean {
  return rack !== undefined && racksOf(ref).includes(rack);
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
  const mover = new PartitionMover(assignments, partitions);
  for (;;) {
    const sorted = [...assignments].sort(bySize);
    if (!sorted.some((to) => moveTo(to, sorted, mover))) return;
  }
}

/**
 * Moves one partition to `to` from the most loaded member that has a suitable one, if this makes the
 * assignment more even.
 */
function moveTo(to: MemberAssignment, sorted: readonly MemberAssignment[], mover: PartitionMover): boolean {
  for (let at = sorted.length - 1; at >= 0; at--) {
    const from = sorted[at]!;
    if (from.partitions.size <= to.partitions.size + 1) return false;
    if (mover.move(from, to)) return true;
  }
  return false;
}

interface OwnedPartition {
  readonly key: PartitionKey;
  /** Higher for partitions that the member got later. */
  readonly order: number;
}

/**
 * Moves partitions between members. Partitions with the same subscribers and racks are of one kind, and
 * equally good for every move. So a move looks at the kinds that a member has, not at its thousands of
 * partitions.
 */
class PartitionMover {
  readonly #assignments: readonly MemberAssignment[];
  readonly #partitions: PartitionsByKey;
  readonly #hasRacks: boolean;
  /** Map from a topic to a number that topics with the same subscribers share. */
  readonly #audiences = new Map<DirectoryTopic, number>();
  readonly #audienceNumbers = new Map<string, number>();
  /** The partitions of the members that were asked for one, by kind and in order. */
  readonly #owned = new Map<MemberAssignment, Map<string, OwnedPartition[]>>();
  #nextOrder = 0;

  constructor(assignments: readonly MemberAssignment[], partitions: PartitionsByKey) {
    this.#assignments = assignments;
    this.#partitions = partitions;
    this.#hasRacks = assignments.some(({ rack }) => rack !== undefined);
  }

  /**
   * Returns false if `to` can take no partition of `from`. It prefers a partition that has a replica in the
   * rack of `to` but not in the rack of `from`, and then a partition whose rack locality stays the same.
   */
  move(from: MemberAssignment, to: MemberAssignment): boolean {
    let best:
      | { readonly kind: OwnedPartition[]; readonly owned: OwnedPartition; readonly gain: number }
      | undefined;
    for (const kind of this.#kindsOf(from).values()) {
      // Members of a share group can have the same partition.
      const owned = kind.findLast(({ key }) => !to.partitions.has(key));
      const ref = owned && this.#partitions.get(owned.key)!;
      if (ref === undefined || !to.topics.has(ref.topic.name)) continue;
      const gain = Number(isNear(to, ref)) - Number(isNear(from, ref));
      // Among equally good partitions, take the last, so that the first partitions stay together.
      if (best === undefined || gain > best.gain || (gain === best.gain && owned!.order > best.owned.order))
        best = { kind, owned: owned!, gain };
    }
    if (best === undefined) return false;
    const { kind, owned } = best;
    kind.splice(kind.lastIndexOf(owned), 1);
    from.partitions.delete(owned.key);
    to.partitions.add(owned.key);
    const kinds = this.#owned.get(to);
    if (kinds !== undefined) this.#add(kinds, owned.key);
    return true;
  }

  #kindsOf(member: MemberAssignment): ReadonlyMap<string, OwnedPartition[]> {
    let kinds = this.#owned.get(member);
    if (kinds !== undefined) return kinds;
    this.#owned.set(member, (kinds = new Map<string, OwnedPartition[]>()));
    for (const key of member.partitions) this.#add(kinds, key);
    return kinds;
  }

  #add(kinds: Map<string, OwnedPartition[]>, key: PartitionKey): void {
    const ref = this.#partitions.get(key)!;
    const name = JSON.stringify([this.#audienceOf(ref.topic), this.#hasRacks && racksOf(ref).toSorted()]);
    if (!kinds.has(name)) kinds.set(name, []);
    kinds.get(name)!.push({ key, order: this.#nextOrder++ });
  }

  #audienceOf(topic: DirectoryTopic): number {
    let number = this.#audiences.get(topic);
    if (number !== undefined) return number;
    const subscribers = this.#assignments.map(({ topics }) => Number(topics.has(topic.name))).join('');
    number = this.#audienceNumbers.get(subscribers) ?? this.#audienceNumbers.size;
    this.#audienceNumbers.set(subscribers, number);
    this.#audiences.set(topic, number);
    return number;
  }
}
