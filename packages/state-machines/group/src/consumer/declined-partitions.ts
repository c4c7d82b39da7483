// A member can decline partitions in which its handler is stuck. The group then assigns them to other members
// if it can. Declines exist only in memory, and members repeat them for a new coordinator.

import type { MemberId } from '../group-ids.ts';
import { parsePartitionKey, type PartitionKey, type PartitionSet } from './partition-key.ts';
import type { ServerAssignorMember } from './server-assignor.ts';
import type { DirectoryTopic, TopicDirectory } from './topic-directory.ts';

/** The number of partitions that a member can decline at a time. */
export const MAX_DECLINED_PARTITIONS = 1_000;

/** Map from each partition that a member has declined to the time at which it did so. */
export type Declines = ReadonlyMap<PartitionKey, number>;

export const NO_DECLINES: Declines = new Map();

/**
 * Returns the declines after a heartbeat that lists `declined`, which are `before` if nothing has changed.
 * Partitions that do not exist are left out, because a client could make their keys arbitrarily long.
 */
export function updateDeclines(
  before: Declines,
  declined: PartitionSet,
  topics: Pick<TopicDirectory, 'byId'>,
  nowMs: number,
): Declines {
  const keys = [...declined].filter((key) => {
    const { topicId, partition } = parsePartitionKey(key);
    return partition >= 0 && partition < (topics.byId(topicId)?.partitionCount ?? 0);
  });
  if (keys.length === before.size && keys.every((key) => before.has(key))) return before;
  return new Map(keys.map((key) => [key, before.get(key) ?? nowMs]));
}

/**
 * Moves each partition that its owner has declined to the least loaded subscriber that has not. If all have
 * declined it, it goes to the one that did so first. No other partition moves.
 */
export function avoidDeclined(
  assigned: ReadonlyMap<MemberId, PartitionSet>,
  members: readonly Pick<ServerAssignorMember, 'memberId' | 'topics'>[],
  topics: ReadonlyMap<string, Pick<DirectoryTopic, 'name'>>,
  declinesOf: (memberId: MemberId) => Declines,
): ReadonlyMap<MemberId, PartitionSet> {
  if (members.every(({ memberId }) => declinesOf(memberId).size === 0)) return assigned;
  const result = new Map([...assigned].map(([memberId, keys]) => [memberId, new Set(keys)]));
  const load = (memberId: MemberId): number => result.get(memberId)!.size;
  for (const [owner, keys] of assigned) {
    for (const key of declinesOf(owner).keys()) {
      if (!keys.has(key)) continue;
      const { name } = topics.get(parsePartitionKey(key).topicId)!;
      const declinedMs = (memberId: MemberId): number => declinesOf(memberId).get(key) ?? -Infinity;
      const isBetter = (one: MemberId, other: MemberId): boolean =>
        declinedMs(one) === declinedMs(other) ? load(one) < load(other) : declinedMs(one) < declinedMs(other);
      result.get(owner)!.delete(key);
      let best = owner;
      for (const { memberId, topics: subscribed } of members)
        if (subscribed.has(name) && isBetter(memberId, best)) best = memberId;
      result.get(best)!.add(key);
    }
  }
  return result;
}
