// Finds topics that were created after a group with the classic protocol had subscribed to them (compare `consumer/created-topics.ts`).
// The group's leader notices them, too, but another member may lead the group before the first offset is committed.
//
// A group awaits a topic if its stored generation subscribes to the topic and has none of its partitions.

import { isFailure } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE } from './classic-group.ts';
import { decodeAssignment, decodeSubscription } from './consumer-protocol.ts';
import type { GroupId } from './group-ids.ts';
import type { GroupRecord, StoredGroup } from './group-record.ts';
import { isBeginning } from './recreated-topics.ts';

export interface AwaitedTopic {
  readonly groupId: GroupId;
  readonly name: string;
}

export class AwaitedTopics {
  readonly #byGeneration = new WeakMap<StoredGroup, readonly string[]>();
  readonly #due = new Map<string, AwaitedTopic>();

  get isDue(): boolean {
    return this.#due.size > 0;
  }

  /** `changed` are the names of changed topics; undefined stands for all. */
  see(groupId: GroupId, stored: StoredGroup, changed: ReadonlySet<string> | undefined): void {
    let awaited = this.#byGeneration.get(stored);
    if (awaited === undefined) this.#byGeneration.set(stored, (awaited = awaitedBy(stored)));
    for (const name of awaited) if (changed?.has(name) ?? true) this.#add(groupId, name);
  }

  writeFailed(records: readonly GroupRecord[]): void {
    for (const record of records) if (isBeginning(record)) this.#add(record.groupId, record.topic);
  }

  /** Removes and returns an awaited topic that may exist now. */
  take(): AwaitedTopic | undefined {
    const [next] = this.#due;
    if (next !== undefined) this.#due.delete(next[0]);
    return next?.[1];
  }

  #add(groupId: GroupId, name: string): void {
    // Topic names have no colon.
    this.#due.set(`${name}:${groupId}`, { groupId, name });
  }
}

function awaitedBy({ protocolType, members }: StoredGroup): readonly string[] {
  if (protocolType !== CONSUMER_PROTOCOL_TYPE) return [];
  const subscribed = new Set<string>();
  const known = new Set<string>();
  for (const member of members) {
    const wanted = decodeSubscription(member.subscription);
    const given = decodeAssignment(member.assignment);
    if (isFailure(wanted) || isFailure(given)) return [];
    for (const topic of wanted.subscription.topics) subscribed.add(topic);
    for (const { topic } of given.assignment.partitions) known.add(topic);
    // With the cooperative protocol, a partition that moves to another member is missing from one generation.
    for (const { topic } of wanted.subscription.ownedPartitions) known.add(topic);
  }
  return [...subscribed].filter((topic) => !known.has(topic));
}
