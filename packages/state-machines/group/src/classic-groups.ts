// The groups with the classic protocol of one partition of `__consumer_offsets`. `GroupShard` passes on what
// concerns them.

import { DeadlineQueue, failure, invariant, TimelineMap, type Failure, type ShardTime } from '@tidemark/core';
import { ClassicGroup } from './classic-group.ts';
import type { GroupId } from './group-ids.ts';
import type { GroupContext } from './group-output.ts';
import type { GroupRecord, StoredGroup } from './group-record.ts';
import type { GroupSettings } from './group-settings.ts';
import { classicGroupBytes, storedGroupBytes } from './group-sizes.ts';
import type { NewTopicTracker } from './new-topic-tracker.ts';
import {
  onAssignmentCommitted,
  onAssignmentWriteFailed,
  failPendingRequests,
  prepareRebalance,
  renewDeadlines,
  resignGroup,
  tickGroup,
} from './rebalance.ts';

/** The only key in the timeline of a group's metadata. */
const METADATA = '';

export class ClassicGroups {
  readonly #settings: GroupSettings;
  readonly #hasOffsets: (groupId: GroupId) => boolean;
  readonly #metadata = new TimelineMap<StoredGroup>(storedGroupBytes);
  /** Groups with members or a rebalance history. Others are created from stored data on demand. */
  readonly #groups = new Map<GroupId, ClassicGroup>();
  readonly #deadlines = new DeadlineQueue();
  readonly #newTopics: NewTopicTracker;
  /** Uncommitted assignments, in offset order. */
  #pendingAssignments: { readonly groupId: GroupId; readonly offset: number }[] = [];
  /** The sum of `chargedBytes` in `#groups`. */
  #liveBytes = 0;

  /** A group for which `hasOffsets` returns true exists, even if it never had members. */
  constructor(
    settings: GroupSettings,
    newTopics: NewTopicTracker,
    hasOffsets: (groupId: GroupId) => boolean,
  ) {
    this.#settings = settings;
    this.#newTopics = newTopics;
    this.#hasOffsets = hasOffsets;
  }

  get nextDeadlineMs(): number {
    return this.#deadlines.nextDeadlineMs;
  }

  get sizeBytes(): number {
    return this.#metadata.sizeBytes + this.#liveBytes;
  }

  get hasPending(): boolean {
    return this.#metadata.hasPending;
  }

  /**
   * Returns the IDs of the classic groups, except for groups that consist only of committed offsets. An ID
   * can occur twice.
   */
  groupIds(): Iterable<GroupId> {
    return [...this.#groups.keys(), ...(this.#metadata.latestOwners() as Iterable<GroupId>)];
  }

  replay({ groupId, value }: Extract<GroupRecord, { readonly type: 'group' }>, offset: number): void {
    this.#metadata.set(offset, groupId, METADATA, value);
    const group = this.#groups.get(groupId);
    if (group === undefined) return;
    if (value === undefined) {
      invariant(group.members.size === 0, 'a group with members was deleted', { groupId });
      this.forget(group);
    } else if (group.pendingAssignment !== undefined && group.pendingAssignment.offset === undefined) {
      group.pendingAssignment.offset = offset;
      this.#pendingAssignments.push({ groupId, offset });
    }
  }

  /** Starts a session for each member. */
  activate(context: GroupContext): void {
    for (const groupId of this.#metadata.latestOwners() as Iterable<GroupId>) {
      this.startSessions(groupId, this.stored(groupId), context);
    }
  }

  /** Continues a group from its record. Adds no records to the output. */
  startSessions(groupId: GroupId, stored: StoredGroup | undefined, context: GroupContext): void {
    if (stored === undefined || stored.members.length === 0) return;
    const group = ClassicGroup.fromStore(groupId, stored, context.time.nowMs);
    if (stored.leader === undefined) prepareRebalance(group, { type: 'groupDowngraded' }, context);
    this.keep(group);
  }

  checkNewTopics(): void {
    for (const groupId of this.#metadata.latestOwners() as Iterable<GroupId>) {
      this.#newTopics.checkGeneration(groupId, this.stored(groupId)!);
    }
  }

  tick(context: GroupContext, maxRecords: number): void {
    while (context.records.length < maxRecords) {
      const groupId = this.#deadlines.takeDue(context.time.nowMs);
      if (groupId === undefined) return;
      const group = this.#groups.get(groupId as GroupId);
      if (group === undefined) continue;
      tickGroup(group, context);
      this.keepOrForget(group, context);
    }
  }

  failAll(failed: Failure, context: GroupContext): void {
    for (const group of this.#groups.values()) {
      failPendingRequests(group, failed, context);
      this.keep(group);
    }
  }

  renewDeadlines(time: ShardTime): void {
    for (const group of this.#groups.values()) {
      renewDeadlines(group, time, this.#settings);
      this.keep(group);
    }
  }

  commit(highWatermark: number, context: GroupContext): void {
    this.#metadata.commit(highWatermark);
    const pending = this.#pendingAssignments;
    let count = 0;
    for (const { groupId, offset } of pending) {
      if (offset >= highWatermark) break;
      count++;
      const group = this.#groups.get(groupId);
      if (group?.pendingAssignment?.offset !== offset) continue;
      onAssignmentCommitted(group, context);
      this.keep(group);
    }
    if (count > 0) this.#pendingAssignments = pending.slice(count);
  }

  revertTo(endOffset: number): void {
    for (const groupId of this.#metadata.revertTo(endOffset)) {
      const group = this.#groups.get(groupId as GroupId);
      const stored = this.stored(groupId as GroupId);
      // The reverted records may have deleted and recreated the group. Continue with its earlier generation.
      if (group !== undefined && stored !== undefined && group.generation < stored.generation) {
        group.generation = stored.generation;
      }
    }
    this.#pendingAssignments = this.#pendingAssignments.filter(({ offset }) => offset < endOffset);
  }

  /**
   * Cancels generations that depended on these records. `hasMoved`: the group still uses the consumer
   * protocol.
   */
  writeFailed(
    records: readonly GroupRecord[],
    failed: Failure,
    context: GroupContext,
    { isActive, hasMoved }: { readonly isActive: boolean; readonly hasMoved: (groupId: GroupId) => boolean },
  ): void {
    for (const record of records) {
      if (record.type !== 'group') continue;
      const group = this.#groups.get(record.groupId);
      if (group !== undefined && hasMoved(record.groupId)) {
        // The downgrade to the classic protocol was not written, so the group keeps the consumer protocol.
        failPendingRequests(group, failed, context);
        this.forget(group);
        continue;
      }
      // If the group's deletion was not written, its stored members are valid again.
      if (group === undefined && isActive)
        this.startSessions(record.groupId, this.stored(record.groupId), context);
      if (record.value === undefined || group === undefined) continue;
      if (group.generation !== record.value.generation) continue;
      onAssignmentWriteFailed(group, failed, context);
      this.keep(group);
    }
  }

  resign(context: GroupContext): void {
    for (const group of this.#groups.values()) resignGroup(group, failure('NOT_COORDINATOR'), context);
    this.#groups.clear();
    this.#liveBytes = 0;
    this.#pendingAssignments = [];
  }

  stored(groupId: GroupId): StoredGroup | undefined {
    return this.#metadata.latest(groupId).get(METADATA);
  }

  isStored(groupId: GroupId): boolean {
    return this.stored(groupId) !== undefined || this.#hasOffsets(groupId);
  }

  has(groupId: GroupId): boolean {
    return this.#groups.has(groupId) || this.isStored(groupId);
  }

  find(groupId: GroupId, time: ShardTime): ClassicGroup | undefined {
    const group = this.#groups.get(groupId);
    if (group !== undefined || !this.isStored(groupId)) return group;
    return ClassicGroup.fromStore(groupId, this.stored(groupId), time.nowMs);
  }

  keep(group: ClassicGroup): void {
    this.#liveBytes -= this.#groups.get(group.groupId)?.chargedBytes ?? 0;
    group.chargedBytes = classicGroupBytes(group);
    this.#liveBytes += group.chargedBytes;
    this.#groups.set(group.groupId, group);
    group.refreshDeadline();
    this.#deadlines.set(group.groupId, group.earliestDeadlineMs);
  }

  /** Drops a group without members and stored data, e.g. after an abandoned join. */
  keepOrForget(group: ClassicGroup, context: GroupContext): void {
    const { groupId } = group;
    const isEmpty = group.state === 'Empty' && group.pendingMembers.size === 0;
    const isWritten = context.records.some((record) => record.groupId === groupId);
    if (isEmpty && !isWritten && !this.isStored(groupId)) this.forget(group);
    else this.keep(group);
  }

  forget(group: ClassicGroup): void {
    this.#liveBytes -= this.#groups.get(group.groupId)?.chargedBytes ?? 0;
    this.#groups.delete(group.groupId);
    this.#deadlines.set(group.groupId, Infinity);
  }
}
