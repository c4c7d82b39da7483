// Encodes subscriptions, computes assignments as the group leader, and decodes assignments, using Kafka's
// ConsumerProtocol and the assignors of `group`. Synchronous.
import { invariant, partitionName, TidemarkError, type TopicPartition as GroupPlace } from '@tidemark/core';
import {
  assignorMembers,
  cooperativeStickyAssignor,
  decodeAssignment,
  encodeAssignment,
  encodeStickyUserData,
  encodeSubscription,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
  type Assignor,
  type AssignorMember,
  type JoinedMember,
} from '@tidemark/group';
import type { TopicPartition } from '../metadata/cluster-info.ts';

const assignors: readonly Assignor[] = [
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
  cooperativeStickyAssignor,
];

export interface PartitionOwnership {
  /** Partitions that the member currently owns. */
  readonly owned: readonly TopicPartition[];
  /** Partitions of the member's last assignment, including those it no longer owns. */
  readonly before: readonly TopicPartition[];
  /** Generation of that assignment; -1 if there was none. */
  readonly generation: number;
}

/** Converts plain partition numbers to the branded ones of `group`, which validates them when reading. */
const partitions = (partitions: readonly TopicPartition[]): readonly GroupPlace[] =>
  partitions as readonly GroupPlace[];

/** The member's metadata for each assignor, in order of preference. */
export function joinProtocols(
  names: readonly string[],
  topics: readonly string[],
  { owned, before, generation }: PartitionOwnership,
): { readonly name: string; readonly metadata: Uint8Array }[] {
  return names.map((name) => {
    const userData =
      name === 'sticky' && generation >= 0
        ? encodeStickyUserData({ ownedPartitions: partitions(before), generation })
        : undefined;
    const subscription = {
      topics,
      userData,
      ownedPartitions: partitions(owned),
      generation,
      rack: undefined,
    };
    return { name, metadata: encodeSubscription(subscription) };
  });
}

export interface GroupMember {
  readonly memberId: string;
  readonly groupInstanceId: string;
  readonly metadata: Uint8Array;
}

/** Decodes the members' subscriptions. Throws if one of them is invalid. */
export function subscriptionsOf(members: readonly GroupMember[]): readonly AssignorMember[] {
  const joined = members.map(({ memberId, groupInstanceId, metadata }) => ({
    memberId,
    instanceId: groupInstanceId === '' ? undefined : groupInstanceId,
    metadata,
  }));
  const read = assignorMembers(joined as unknown as readonly JoinedMember[]);
  if (!read.ok) throw TidemarkError.from(read);
  return read.members;
}

export function subscribedTopicsOf(members: readonly AssignorMember[]): readonly string[] {
  return [...new Set(members.flatMap(({ topics }) => topics))].sort();
}

/**
 * Computes one assignment per member. `counts` contains the partition counts of existing topics. `isNew`
 * names partitions that were created after the group started reading. Each member learns which of its
 * partitions are new from the `userData` of its assignment, encoded as a second assignment.
 */
export function computeAssignments(
  protocol: string,
  members: readonly AssignorMember[],
  counts: ReadonlyMap<string, number>,
  isNew: ReadonlySet<string> = new Set(),
): { readonly memberId: string; readonly assignment: Uint8Array }[] {
  const assignor = assignors.find(({ name }) => name === protocol);
  invariant(assignor !== undefined, 'the coordinator chose a protocol this member did not offer', {
    protocol,
  });
  return [...assignor.assign(counts, members)].map(([memberId, partitions]) => {
    const newPartitions = partitions.filter((each) => isNew.has(topicPartitionKey(each)));
    const userData =
      newPartitions.length === 0
        ? undefined
        : encodeAssignment({ partitions: newPartitions, userData: undefined });
    return { memberId, assignment: encodeAssignment({ partitions, userData }) };
  });
}

export interface AssignedPartition extends TopicPartition {
  /**
   * The partition was created after the group started reading. Without a committed offset, it is read from
   * its start.
   */
  readonly isNew?: true;
}

/** Decodes an assignment. Ignores `userData` from other clients' assignors. */
export function assignedPartitions(bytes: Uint8Array): readonly AssignedPartition[] {
  const decoded = decodeAssignment(bytes);
  if (!decoded.ok) throw TidemarkError.from(decoded);
  const { partitions, userData } = decoded.assignment;
  const reported = userData === undefined ? undefined : decodeAssignment(userData);
  const newPartitions = new Set(
    reported?.ok === true ? reported.assignment.partitions.map(topicPartitionKey) : [],
  );
  return partitions.map(({ topic, partition }) => {
    const topicPartition = { topic, partition };
    return newPartitions.has(topicPartitionKey(topicPartition))
      ? { ...topicPartition, isNew: true }
      : topicPartition;
  });
}

export const topicPartitionKey = ({ topic, partition }: TopicPartition): string =>
  partitionName(topic, partition);

/** The elements of `all` that are not in `others`. */
export function subtractPartitions<T extends TopicPartition>(
  all: readonly T[],
  others: readonly TopicPartition[],
): readonly T[] {
  if (all.length === 0) return [];
  const byTopic = new Map<string, Set<number>>();
  for (const { topic, partition } of others) {
    const numbers = byTopic.get(topic);
    if (numbers === undefined) byTopic.set(topic, new Set([partition]));
    else numbers.add(partition);
  }
  return all.filter(({ topic, partition }) => byTopic.get(topic)?.has(partition) !== true);
}
