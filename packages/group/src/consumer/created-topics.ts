// Finds topics that were created after a consumer group had subscribed to them. The group reads them from the beginning, even with
// auto.offset.reset=latest, because all of their records are newer than its subscription (compare KIP-1327).

import type { TopicId } from '@tidemark/core';
import type { ConsumerGroup } from './consumer-group.ts';
import { parsePartitionKey } from './partition-key.ts';
import type { DirectoryTopic, TopicDirectory } from './topic-directory.ts';

export class CreatedTopics {
  /** Undefined: this coordinator has just started or a write has failed, and any topic may have been created before. */
  #ids: Set<TopicId> | undefined;

  /** `names` are those of changed topics; undefined stands for all. */
  see(names: ReadonlySet<string> | undefined, before: TopicDirectory, now: TopicDirectory): void {
    if (names === undefined) this.#ids = undefined;
    for (const name of names ?? []) {
      const id = now.byName(name)?.id;
      if (id !== undefined && before.byId(id) === undefined) this.#ids?.add(id);
    }
  }

  /** A group may have lost its new topics with a failed write. */
  lost(): void {
    this.#ids = undefined;
  }

  /** All groups have their new topics. */
  clear(): void {
    this.#ids = new Set();
  }

  /** Assigns new topics to the group with `assign` and returns those that were created after its subscription. */
  during(group: ConsumerGroup, topics: TopicDirectory, assign: () => void): readonly DirectoryTopic[] {
    const { isShare, epoch, targetEpoch, members } = group;
    // Otherwise, a member has subscribed and has no assignment yet.
    const isAssigned = !isShare && members.size > 0 && epoch === targetEpoch;
    if (!isAssigned || this.#ids?.size === 0) {
      assign();
      return [];
    }
    const before = assignedTopics(group);
    assign();
    if (group.targetEpoch === targetEpoch) return [];
    return [...assignedTopics(group)]
      .filter((id) => !before.has(id) && this.#ids?.has(id) !== false)
      .flatMap((id) => topics.byId(id) ?? []);
  }
}

function assignedTopics(group: ConsumerGroup): ReadonlySet<TopicId> {
  const ids = new Set<TopicId>();
  for (const memberId of group.members.keys()) {
    for (const partition of group.target(memberId)) ids.add(parsePartitionKey(partition).topicId);
  }
  return ids;
}
