// The topics that exist, as groups with the consumer protocol need them. The runtime provides it and replaces
// it when topics change.

import type { Failure, TopicId } from '@tidemark/core';

export interface DirectoryTopic {
  readonly id: TopicId;
  readonly name: string;
  readonly partitionCount: number;
  /** Racks of the partition's replicas, without unknown ones. */
  racksOf(partition: number): readonly string[];
}

export interface TopicDirectory {
  byName(name: string): DirectoryTopic | undefined;
  byId(id: TopicId): DirectoryTopic | undefined;
  names(): Iterable<string>;
  /** The namespace of a group, if it has one. */
  namespaceOf?(groupId: string): string | undefined;
  /**
   * Evaluates a regular expression (RE2) for the first `checkedCount` of the names: as many as possible in a
   * limited time, and at least one. It must match a name as a whole. Returns INVALID_REGULAR_EXPRESSION if it
   * cannot be used.
   */
  matching(pattern: string, names: readonly string[]): MatchedNames | Failure;
}

interface MatchedNames {
  readonly matched: readonly string[];
  readonly checkedCount: number;
}

export const NO_TOPICS: TopicDirectory = {
  byName: () => undefined,
  byId: () => undefined,
  names: () => [],
  matching: (_pattern, names) => ({ matched: [], checkedCount: names.length }),
};

/**
 * Returns a hash that changes if one of the named topics is created, deleted, recreated or gets more
 * partitions, or if `denials` (the subscriptions that members lack permission for) changes. The hash is at
 * most 2^53 - 1, so that records can store it.
 */
export function hashOfTopics(
  names: Iterable<string>,
  topics: TopicDirectory,
  denials: readonly string[] = [],
): number {
  let high = 0xdeadbeef;
  let low = 0x41c6ce57;
  const existing = [...names].sort().flatMap((name) => topics.byName(name) ?? []);
  for (const text of [
    ...existing.map(({ id, partitionCount }) => `${id}${partitionCount};`),
    ...denials.toSorted(),
  ]) {
    for (let at = 0; at < text.length; at++) {
      high = Math.imul(high ^ text.charCodeAt(at), 2654435761);
      low = Math.imul(low ^ text.charCodeAt(at), 1597334677);
    }
  }
  high = Math.imul(high ^ (high >>> 16), 2246822507) ^ Math.imul(low ^ (low >>> 13), 3266489909);
  low = Math.imul(low ^ (low >>> 16), 2246822507) ^ Math.imul(high ^ (high >>> 13), 3266489909);
  return (high & 0x1fffff) * 2 ** 32 + (low >>> 0);
}
