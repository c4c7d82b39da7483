// Finds the groups that a created, deleted or extended topic can concern, without looking at all groups.
//
// Contract: the owner reports every group whose subscriptions may have changed. They are read when the next
// topic changes.

import type { GroupId } from '../group-ids.ts';
import type { LiveGroup } from './live-group.ts';

/**
 * The index key for groups that subscribe by pattern, and which any topic can therefore affect. No topic has
 * this name.
 */
const PATTERN = '*';

export class SubscriptionIndex {
  readonly #find: (groupId: GroupId) => LiveGroup | undefined;
  readonly #groupsByTopic = new Map<string, Set<GroupId>>();
  readonly #topicsByGroup = new Map<GroupId, readonly string[]>();
  readonly #changed = new Set<GroupId>();

  constructor(find: (groupId: GroupId) => LiveGroup | undefined) {
    this.#find = find;
  }

  changed(groupId: GroupId): void {
    this.#changed.add(groupId);
  }

  remove(groupId: GroupId): void {
    for (const topic of this.#topicsByGroup.get(groupId) ?? []) {
      const groups = this.#groupsByTopic.get(topic);
      groups?.delete(groupId);
      if (groups?.size === 0) this.#groupsByTopic.delete(topic);
    }
    this.#topicsByGroup.delete(groupId);
    this.#changed.delete(groupId);
  }

  /** The groups that subscribe to one of these topics, or have a pattern. */
  groupsOf(topics: Iterable<string>): ReadonlySet<GroupId> {
    for (const groupId of [...this.#changed]) this.#update(groupId);
    return new Set([PATTERN, ...topics].flatMap((topic) => [...(this.#groupsByTopic.get(topic) ?? [])]));
  }

  #update(groupId: GroupId): void {
    this.remove(groupId);
    const live = this.#find(groupId);
    if (live === undefined) return;
    const { members, patterns } = live.state;
    const hasPattern =
      patterns.size + live.matches.size > 0 ||
      [...members.values()].some(({ pattern }) => pattern !== undefined);
    const topics = hasPattern ? [PATTERN] : [...live.state.subscribedTopics()];
    this.#topicsByGroup.set(groupId, topics);
    for (const topic of topics) {
      this.#groupsByTopic.set(topic, (this.#groupsByTopic.get(topic) ?? new Set<GroupId>()).add(groupId));
    }
  }
}
