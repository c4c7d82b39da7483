// An assignor maps subscriptions and partition counts to assignments. It is a pure function that the group
// leader runs. All clients must compute the same result, so it must not depend on the order of the members.

import type { Failure, TopicPartition } from '@tidemark/core';
import { decodeSubscription } from '../consumer-protocol.ts';
import type { InstanceId, MemberId } from '../group-ids.ts';
import type { JoinedMember } from '../group-request.ts';
import { decodeStickyUserData } from './sticky-user-data.ts';

export interface AssignorMember {
  readonly memberId: MemberId;
  readonly instanceId: InstanceId | undefined;
  readonly topics: readonly string[];
  /**
   * Partitions that the member owns or owned last, and the generation in which it got them; -1 if unknown.
   */
  readonly ownedPartitions: readonly TopicPartition[];
  readonly generation: number;
}

/** Partition counts by topic. Topics that do not exist are missing. */
export type PartitionCounts = ReadonlyMap<string, number>;

/** Contains all members, even those without partitions. */
export type AssignedPartitions = ReadonlyMap<MemberId, readonly TopicPartition[]>;

export interface Assignor {
  /** The name in `partition.assignment.strategy` and in the group's protocol. */
  readonly name: string;
  readonly assign: (counts: PartitionCounts, members: readonly AssignorMember[]) => AssignedPartitions;
}

/**
 * Sorts static members by instance id, so that restarts do not change the order, followed by the others by
 * member id (Kafka's `MemberInfo`).
 */
export function sortedMembers(members: readonly AssignorMember[]): readonly AssignorMember[] {
  return [...members].sort((one, other) => {
    if (one.instanceId !== undefined && other.instanceId !== undefined) {
      return compareStrings(one.instanceId, other.instanceId);
    }
    if (one.instanceId !== undefined) return -1;
    if (other.instanceId !== undefined) return 1;
    return compareStrings(one.memberId, other.memberId);
  });
}

/** Compares UTF-16 code units, like Java. */
export function compareStrings(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0;
}

/** Existing topics with subscribers, sorted by name. Each has its subscribers in the order of `sorted`. */
export function subscribersByTopic(
  counts: PartitionCounts,
  sorted: readonly AssignorMember[],
): ReadonlyMap<string, readonly AssignorMember[]> {
  const subscribers = new Map<string, AssignorMember[]>();
  for (const member of sorted) {
    for (const topic of new Set(member.topics)) {
      if (!counts.has(topic)) continue;
      const list = subscribers.get(topic);
      if (list === undefined) subscribers.set(topic, [member]);
      else list.push(member);
    }
  }
  return new Map([...subscribers].sort(([one], [other]) => compareStrings(one, other)));
}

/** Converts the members of a JoinGroup response to assignor input. */
export function assignorMembers(
  members: readonly JoinedMember[],
): { readonly ok: true; readonly members: readonly AssignorMember[] } | Failure {
  const result: AssignorMember[] = [];
  for (const { memberId, instanceId, metadata } of members) {
    const decoded = decodeSubscription(metadata);
    if (!decoded.ok) return decoded;
    const { topics, ownedPartitions, generation, userData } = decoded.subscription;
    // With the eager protocol, members revoke all partitions before they join. Their previous partitions are
    // in the sticky assignor's user data.
    const had = ownedPartitions.length === 0 ? decodeStickyUserData(userData) : undefined;
    result.push({ memberId, instanceId, topics, ownedPartitions, generation, ...had });
  }
  return { ok: true, members: result };
}
