// Tracks the topics that were created after a group had subscribed to them, for both protocols. The group
// reads them from the beginning, even with auto.offset.reset=latest, because all of their records are newer
// than its subscription (compare KIP-1327). The coordinator stores this, because the member that notices a
// topic may be gone before the first offset is committed.

import { isFailure, type TopicId } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE } from './classic-group.ts';
import { decodeAssignment, decodeSubscription } from './consumer-protocol.ts';
import { isConsumerGroupRecord } from './consumer/consumer-group-record.ts';
import type { ConsumerGroup } from './consumer/consumer-group.ts';
import { parsePartitionKey } from './consumer/partition-key.ts';
import { NO_TOPICS, type DirectoryTopic, type TopicDirectory } from './consumer/topic-directory.ts';
import type { GroupId } from './group-ids.ts';
import type { GroupContext } from './group-output.ts';
import type { CommittedOffset, GroupRecord, StoredGroup } from './group-record.ts';
import { initialOffsetRecords, isInitialOffsetRecord } from './recreated-topics.ts';

/** The latest offsets of a group. Undefined if it does not exist. */
type OffsetsOf = (groupId: GroupId) => ReadonlyMap<string, CommittedOffset> | undefined;

export class NewTopicTracker {
  readonly #offsetsOf: OffsetsOf;
  #topics = NO_TOPICS;
  /**
   * The newly created topics for which some groups have not been checked yet. Undefined means that any topic
   * may be new, because the coordinator has just started or a write has failed.
   */
  #created: Set<TopicId> | undefined;
  /** The names of the topics whose start offset must be written. */
  readonly #pending = new Map<GroupId, Set<string>>();
  readonly #unassigned = new WeakMap<StoredGroup, readonly string[]>();

  constructor(offsetsOf: OffsetsOf) {
    this.#offsetsOf = offsetsOf;
  }

  get nextDeadlineMs(): number {
    return this.#pending.size > 0 ? 0 : Infinity;
  }

  /** `changed` are the names of created, deleted and extended topics; undefined stands for all. */
  useTopics(topics: TopicDirectory, changed: ReadonlySet<string> | undefined): void {
    if (changed === undefined) this.#created = undefined;
    for (const name of changed ?? []) {
      const id = topics.byName(name)?.id;
      if (id !== undefined && this.#topics.byId(id) === undefined) this.#created?.add(id);
    }
    this.#topics = topics;
  }

  /**
   * Classic protocol: a topic can be new if the stored generation subscribes to it and has none of its
   * partitions.
   */
  checkGeneration(groupId: GroupId, stored: StoredGroup): void {
    let names = this.#unassigned.get(stored);
    if (names === undefined) this.#unassigned.set(stored, (names = unassignedTopics(stored)));
    for (const name of names) this.#addIfCreated(groupId, this.#topics.byName(name));
  }

  /**
   * Consumer protocol: a topic can be new if `assign` adds it to the group's target. Its start offset becomes
   * part of the same write.
   */
  checkAssignment(group: ConsumerGroup, context: GroupContext, assign: () => void): void {
    const { groupId, isShare, epoch, targetEpoch, members } = group;
    // If the two epochs differ, a member has subscribed and has no assignment yet, so a newly assigned topic
    // need not be a newly created one.
    const isAssigned = !isShare && members.size > 0 && epoch === targetEpoch;
    const before = isAssigned && this.#created?.size !== 0 ? assignedTopics(group) : undefined;
    assign();
    if (before !== undefined && group.targetEpoch !== targetEpoch) {
      for (const id of assignedTopics(group))
        if (!before.has(id)) this.#addIfCreated(groupId, this.#topics.byId(id));
    }
    this.#writeGroup(groupId, context, Infinity);
  }

  /** Called when all groups have been checked for the current topics. */
  onAllChecked(): void {
    this.#created = new Set();
  }

  /** Adds pending start offsets to the output while it has fewer than `maxRecords` records. */
  write(context: GroupContext, maxRecords: number): void {
    for (const groupId of this.#pending.keys()) {
      if (context.records.length >= maxRecords) return;
      this.#writeGroup(groupId, context, maxRecords);
    }
  }

  writeFailed(records: readonly GroupRecord[]): void {
    // A group may be back at an earlier subscription, for which it was not checked.
    if (records.some(isConsumerGroupRecord)) this.#created = undefined;
    for (const record of records) if (isInitialOffsetRecord(record)) this.#add(record.groupId, record.topic);
  }

  #addIfCreated(groupId: GroupId, topic: DirectoryTopic | undefined): void {
    if (topic !== undefined && this.#created?.has(topic.id) !== false) this.#add(groupId, topic.name);
  }

  #add(groupId: GroupId, name: string): void {
    this.#pending.set(groupId, (this.#pending.get(groupId) ?? new Set<string>()).add(name));
  }

  #writeGroup(groupId: GroupId, { records, time }: GroupContext, maxRecords: number): void {
    const names = this.#pending.get(groupId);
    if (names === undefined) return;
    const offsets = this.#offsetsOf(groupId);
    for (const name of names) {
      if (records.length >= maxRecords) return;
      names.delete(name);
      const topic = this.#topics.byName(name);
      // The group or the topic may have been deleted since.
      if (offsets !== undefined && topic !== undefined)
        records.push(...initialOffsetRecords(groupId, offsets, topic, time.timestampMs));
    }
    this.#pending.delete(groupId);
  }
}

function unassignedTopics({ protocolType, members }: StoredGroup): readonly string[] {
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

function assignedTopics(group: ConsumerGroup): ReadonlySet<TopicId> {
  const ids = new Set<TopicId>();
  for (const memberId of group.members.keys()) {
    for (const partition of group.target(memberId)) ids.add(parsePartitionKey(partition).topicId);
  }
  return ids;
}
