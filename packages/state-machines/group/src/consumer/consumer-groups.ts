// The consumer groups (KIP-848) of one partition of `__consumer_offsets`, including share groups (KIP-932).
// `GroupShard` passes on what concerns them.
//
// Contract: the state of a group results from its records. What a request writes is applied at once, so that
// its next step sees it. If the records cannot be written, the state is built again from those that are.

import { DeadlineQueue, failure, TimelineMap, type Failure, type ShardTime } from '@tidemark/core';
import type { GroupId, MemberId } from '../group-ids.ts';
import type { GroupContext } from '../group-output.ts';
import type {
  ChangeSharesRequest,
  ConsumerHeartbeatRequest,
  EndWaitRequest,
  NonHeartbeatRequest,
} from '../group-request.ts';
import type { GroupSettings } from '../group-settings.ts';
import { consumerRecordBytes } from '../group-sizes.ts';
import type { NewTopicTracker } from '../new-topic-tracker.ts';
import { handleNonHeartbeatShareRequest } from '../share/non-heartbeat-share-requests.ts';
import {
  addShareGroupPartitions,
  changeSharePartitions,
  uninitializedShares,
  type UninitializedShares,
} from '../share/share-group-partitions.ts';
import { isConsumerGroupRecord, type ConsumerGroupRecord } from './consumer-group-record.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { consumerHeartbeat, removeMember } from './consumer-heartbeat.ts';
import { JOIN_EPOCH } from './consumer-request.ts';
import {
  expireWaitingHeartbeat,
  failWaitingHeartbeat,
  maybeBumpGroupEpoch,
  reconcileGroup,
} from './group-reconciliation.ts';
import { LiveGroup, type ConsumerContext } from './live-group.ts';
import { wrongGroupTypeFailure } from './member-check.ts';
import { handleNonHeartbeatRequest, type GroupOffsets } from './non-heartbeat-requests.ts';
import { SubscriptionIndex } from './subscription-index.ts';
import { matchTopics, updateSubscriptions } from './subscriptions.ts';
import { NO_TOPICS, type TopicDirectory } from './topic-directory.ts';

export class ConsumerGroups {
  readonly #newTopics: NewTopicTracker;
  readonly #settings: GroupSettings;
  readonly #shareSettings: GroupSettings;
  readonly #deadlines = new DeadlineQueue();
  readonly #records = new TimelineMap<ConsumerGroupRecord>(consumerRecordBytes);
  readonly #live = new Map<GroupId, LiveGroup>();
  /** Offset of the last uncommitted record by group. */
  readonly #uncommitted = new Map<GroupId, number>();
  /** Share groups that may have partitions without share state. */
  readonly #initializing = new Set<GroupId>();
  /** Groups whose subscribed topics or permissions may have changed. */
  readonly #outdated = new Set<GroupId>();
  readonly #classicOnly = new Set<GroupId>();
  readonly #subscriptions = new SubscriptionIndex((groupId) => this.find(groupId));
  #topics: TopicDirectory = NO_TOPICS;

  constructor(settings: GroupSettings, newTopics: NewTopicTracker) {
    this.#settings = settings;
    this.#newTopics = newTopics;
    this.#shareSettings = { ...settings, consumer: { ...settings.consumer, ...settings.share } };
  }

  get nextDeadlineMs(): number {
    // Ask for an immediate tick while the topics of any group are outdated, which is also the case after a
    // failed write.
    return this.#outdated.size > 0 ? 0 : this.#deadlines.nextDeadlineMs;
  }

  get sizeBytes(): number {
    return this.#records.sizeBytes;
  }

  get hasPending(): boolean {
    return this.#records.hasPending;
  }

  has(groupId: GroupId): boolean {
    return this.#records.latest(groupId).size > 0;
  }

  get topics(): TopicDirectory {
    return this.#topics;
  }

  groupIds(): readonly GroupId[] {
    return [...this.#records.latestOwners()] as GroupId[];
  }

  /** The latest state; undefined if the group does not exist. */
  find(groupId: GroupId): LiveGroup | undefined {
    return this.#live.get(groupId) ?? (this.has(groupId) ? this.#load(groupId) : undefined);
  }

  /** The committed state, for operators. */
  committed(groupId: GroupId): ConsumerGroup | undefined {
    const records = this.#records.committed(groupId);
    return records.size === 0 ? undefined : new ConsumerGroup(groupId, records.values());
  }

  #load(groupId: GroupId, isShare = false): LiveGroup {
    const live = new LiveGroup(new ConsumerGroup(groupId, this.#records.latest(groupId).values(), isShare));
    this.#live.set(groupId, live);
    return live;
  }

  replay(record: ConsumerGroupRecord, offset: number): void {
    const { groupId } = record;
    const value = record.value === undefined ? undefined : record;
    this.#records.set(offset, groupId, recordKey(record), value);
    this.#live.get(groupId)?.state.apply(record);
    this.#uncommitted.set(groupId, offset);
    this.#subscriptions.changed(groupId);
    if (!this.has(groupId)) this.#forget(groupId);
  }

  #forget(groupId: GroupId): void {
    this.#live.delete(groupId);
    this.#deadlines.set(groupId, Infinity);
    if (this.has(groupId)) return;
    this.#subscriptions.remove(groupId);
    this.#initializing.delete(groupId);
  }

  /** Starts a session for each member. */
  activate({ nowMs }: ShardTime): void {
    for (const groupId of this.groupIds()) {
      const live = this.find(groupId)!;
      live.renewSessions(nowMs, this.#settingsOf(live.state).consumer.sessionTimeoutMs);
      this.#schedule(live);
      this.#outdated.add(groupId);
    }
  }

  /**
   * Restarts the session of each member, like `activate`. The deadlines of waiting heartbeats stay unchanged,
   * so that they get their responses in time.
   */
  renewDeadlines(time: ShardTime): void {
    for (const live of this.#live.values()) {
      live.renewSessions(time.nowMs, this.#settingsOf(live.state).consumer.sessionTimeoutMs);
      this.#schedule(live);
    }
  }

  heartbeat(request: ConsumerHeartbeatRequest, context: GroupContext): void {
    const { groupId, isShare = false } = request;
    const known = this.find(groupId);
    const error = errorOf(known, request);
    if (error !== undefined) {
      context.replies.push({ type: request.type, requestId: request.requestId, response: error });
      return;
    }
    this.#updateTopicsFirst(groupId, context);
    const live = known ?? this.#load(groupId, isShare);
    consumerHeartbeat(live, request, this.#context(live, context));
    if (request.pattern !== undefined) this.#subscriptions.changed(groupId);
    if (request.pattern !== undefined && (live.matches.get(request.pattern)?.unchecked.size ?? 0) > 0)
      this.#outdated.add(groupId);
    if (known === undefined && context.records.length === 0) this.#forget(groupId);
    else this.#schedule(live);
  }

  /** Takes over a classic group. The records are part of the output. */
  adopt(groupId: GroupId, records: readonly ConsumerGroupRecord[], context: GroupContext): void {
    const live = this.#load(groupId);
    for (const record of records) live.write(record, this.#context(live, context));
    live.renewSessions(context.time.nowMs, this.#settingsOf(live.state).consumer.sessionTimeoutMs);
  }

  /** Groups that have only members with the classic protocol since the last call. */
  takeClassicOnly(): readonly ConsumerGroup[] {
    const groups = [...this.#classicOnly].flatMap((groupId) => this.find(groupId)?.state ?? []);
    this.#classicOnly.clear();
    return groups.filter(({ isClassicOnly }) => isClassicOnly);
  }

  /** Drops a group that returns to the classic protocol. Its members join again. */
  release(groupId: GroupId, context: GroupContext): void {
    const live = this.find(groupId)!;
    const own = this.#context(live, context);
    const failed = failure('REBALANCE_IN_PROGRESS');
    for (const [memberId, session] of live.sessions)
      failWaitingHeartbeat(live, memberId, session, own, failed);
    const written = context.records
      .filter(isConsumerGroupRecord)
      .filter((record) => record.groupId === groupId);
    context.records.push(...this.tombstones(groupId, written));
    this.#forget(groupId);
  }

  /** Handles other requests for an existing group. */
  handle(request: NonHeartbeatRequest, offsets: GroupOffsets, context: GroupContext): void {
    const { groupId, type } = request;
    const isSeek = type === 'commitOffsets' && request.isSeek === true;
    if (type === 'join' || type === 'leave' || isSeek) this.#updateTopicsFirst(groupId, context);
    const live = this.find(groupId)!;
    const own = this.#context(live, context);
    const tombstones = (): readonly ConsumerGroupRecord[] => this.tombstones(groupId);
    if (live.state.isShare) handleNonHeartbeatShareRequest(live, request, tombstones, own);
    else handleNonHeartbeatRequest(live, request, offsets, tombstones, own);
    this.#schedule(live);
  }

  /** Creates a share group without members. */
  createShares(request: ChangeSharesRequest, context: GroupContext): void {
    const live = this.#load(request.groupId, true);
    changeSharePartitions(live, request, this.#context(live, context));
    if (context.records.length === 0) this.#forget(request.groupId);
    else this.#schedule(live);
  }

  endWait({ groupId, memberId, requestId }: EndWaitRequest, context: GroupContext): void {
    const live = this.find(groupId);
    const session = live?.sessions.get(memberId);
    if (live !== undefined && session !== undefined) {
      expireWaitingHeartbeat(live, memberId, session, this.#context(live, context), true);
    }
    context.replies.push({ type: 'endWait', requestId, response: { ok: true } });
  }

  /**
   * Call `updateTopics` first. Handles expired deadlines, group by group while there are fewer than
   * `maxRecords` records.
   */
  tick(context: GroupContext, maxRecords: number): void {
    while (context.records.length < maxRecords) {
      const groupId = this.#deadlines.takeDue(context.time.nowMs) as GroupId | undefined;
      if (groupId === undefined) return;
      const live = this.find(groupId);
      if (live !== undefined) this.#tickGroup(live, context);
    }
  }

  #tickGroup(live: LiveGroup, context: GroupContext): void {
    const { nowMs } = context.time;
    const own = this.#context(live, context);
    const expired = [...live.sessions].filter(([, session]) => {
      return Math.min(session.deadlineMs, session.revokeDeadlineMs) <= nowMs;
    });
    for (const [memberId, { deadlineMs }] of expired) {
      const type = deadlineMs <= nowMs ? 'sessionExpired' : 'revocationTimedOut';
      removeMember(live, { type, memberId }, own);
    }
    if (expired.length > 0) reconcileGroup(live, own);
    for (const [memberId, session] of live.sessions) {
      if (session.waiting !== undefined && session.waiting.respondByMs <= nowMs) {
        expireWaitingHeartbeat(live, memberId, session, own);
      }
    }
    live.refreshDeadline();
    this.#schedule(live);
  }

  /** Responds to heartbeats that waited for their assignment to be committed. */
  commit(highWatermark: number, context: GroupContext): void {
    this.#records.commit(highWatermark);
    for (const [groupId, offset] of this.#uncommitted) {
      if (offset >= highWatermark) continue;
      this.#uncommitted.delete(groupId);
      const live = this.#live.get(groupId);
      if (live === undefined || live.sessions.size === 0) continue;
      reconcileGroup(live, this.#context(live, context));
      this.#schedule(live);
    }
  }

  revertTo(endOffset: number): void {
    for (const groupId of this.#records.revertTo(endOffset) as ReadonlySet<GroupId>) {
      // The high watermark may never pass the offset of a reverted record.
      if (this.#records.hasPending) this.#uncommitted.set(groupId, endOffset - 1);
      else this.#uncommitted.delete(groupId);
      this.#rebuild(groupId);
    }
  }

  /** Handles records that did not reach the log. They may not have been replayed either. */
  writeFailed(records: readonly ConsumerGroupRecord[], failed: Failure, context: GroupContext): void {
    for (const groupId of new Set(records.map((record) => record.groupId))) {
      // If these records were to remove the group, it is loaded again and needs its sessions.
      const live = this.find(groupId);
      if (live === undefined) continue;
      this.#rebuild(groupId);
      const own = this.#context(live, context);
      for (const [memberId, session] of live.sessions)
        failWaitingHeartbeat(live, memberId, session, own, failed);
      if (!this.has(groupId)) {
        this.#forget(groupId);
        continue;
      }
      live.renewSessions(context.time.nowMs, this.#settingsOf(live.state).consumer.sessionTimeoutMs);
      this.#outdated.add(groupId);
      this.#schedule(live);
    }
  }

  #rebuild(groupId: GroupId): void {
    this.#subscriptions.changed(groupId);
    const live = this.#live.get(groupId);
    if (live !== undefined) {
      const { isShare } = live.state;
      live.state = new ConsumerGroup(groupId, this.#records.latest(groupId).values(), isShare);
      live.invalidatePermissions();
    }
  }

  failAll(failed: Failure, context: GroupContext): void {
    for (const live of this.#live.values()) {
      const own = this.#context(live, context);
      for (const [memberId, session] of live.sessions)
        failWaitingHeartbeat(live, memberId, session, own, failed);
    }
  }

  /**
   * Replaces the directory. `changed` are the names of created, deleted and extended topics; undefined stands
   * for all topics.
   */
  useTopics(topics: TopicDirectory, changed: ReadonlySet<string> | undefined): void {
    this.#topics = topics;
    for (const groupId of changed === undefined ? this.groupIds() : this.#subscriptions.groupsOf(changed)) {
      const { state, matches } = this.find(groupId)!;
      const subscribed = state.subscribedTopics();
      const isAffected = changed === undefined || [...changed].some((name) => subscribed.has(name));
      if (isAffected || state.patterns.size > 0) this.#outdated.add(groupId);
      if (changed === undefined) matches.clear();
      else for (const each of matches.values()) each.topicsChanged(changed, topics);
    }
  }

  /** Called when ACLs have changed. */
  permissionsChanged(): void {
    for (const [groupId, live] of this.#live) {
      if (live.sessions.size === 0) continue;
      live.invalidatePermissions();
      this.#outdated.add(groupId);
    }
  }

  /** Gives groups whose topics have changed a new assignment. Call it again while it returns records. */
  updateTopics(context: GroupContext, maxRecords: number): void {
    for (const groupId of this.#outdated) {
      if (context.records.length >= maxRecords) return;
      this.#updateTopicsOf(groupId, context);
      // A costly pattern has used up the time of this call. Its group is now the last one in the set.
      if (this.#outdated.has(groupId)) return;
    }
    this.#newTopics.onAllChecked();
  }

  /**
   * Applies pending topic changes to the group before a request changes its members. The rebalance for that
   * request would also assign new topics, but without recording that they are new and must be read from the
   * beginning.
   */
  #updateTopicsFirst(groupId: GroupId, context: GroupContext): void {
    if (this.#outdated.has(groupId)) this.#updateTopicsOf(groupId, context);
  }

  #updateTopicsOf(groupId: GroupId, context: GroupContext): void {
    this.#outdated.delete(groupId);
    const live = this.find(groupId);
    if (live === undefined) return;
    const own = this.#context(live, context);
    if (!matchTopics(live, own)) this.#outdated.add(groupId);
    updateSubscriptions(live, own);
    this.#newTopics.checkAssignment(live.state, context, () => {
      maybeBumpGroupEpoch(live, undefined, own);
      addShareGroupPartitions(live, true, own);
      reconcileGroup(live, own);
    });
    this.#schedule(live);
  }

  get mayWaitForShares(): boolean {
    return this.#initializing.size > 0;
  }

  /** The committed partitions without share state, of one share group or of all. */
  uninitializedShares(only?: GroupId): readonly UninitializedShares[] {
    return (only === undefined ? [...this.#initializing] : [only]).flatMap((groupId) => {
      const live = this.find(groupId);
      const isCommitted = !this.#uncommitted.has(groupId);
      const shares = live === undefined ? undefined : uninitializedShares(live, { topics: this.#topics });
      if (shares === undefined) this.#initializing.delete(groupId);
      return shares === undefined || !isCommitted ? [] : [shares];
    });
  }

  /** Tombstones for all records of the group, including those that are about to be `written`. */
  tombstones(groupId: GroupId, written: readonly ConsumerGroupRecord[] = []): readonly ConsumerGroupRecord[] {
    const records = [...this.#records.latest(groupId).values(), ...written];
    const last = new Map(records.map((record) => [recordKey(record), record]));
    return [...last.values()].map((record) => ({ ...record, value: undefined }));
  }

  #context({ state }: LiveGroup, context: GroupContext): ConsumerContext {
    const isUncommitted = this.#uncommitted.has(state.groupId);
    return { ...context, settings: this.#settingsOf(state), topics: this.#topics, isUncommitted };
  }

  /** Returns the coordinator's settings, with `consumer` replaced by the values that apply to this group. */
  #settingsOf({ groupId, isShare }: ConsumerGroup): GroupSettings {
    const settings = isShare ? this.#shareSettings : this.#settings;
    const own = settings.overrides?.(groupId, isShare);
    return own === undefined ? settings : { ...settings, consumer: { ...settings.consumer, ...own } };
  }

  #schedule({ state, earliestDeadlineMs }: LiveGroup): void {
    if (state.isClassicOnly) this.#classicOnly.add(state.groupId);
    if (state.shared.initializing.length > 0) this.#initializing.add(state.groupId);
    this.#deadlines.set(state.groupId, earliestDeadlineMs);
  }
}

function errorOf(
  live: LiveGroup | undefined,
  { groupId, isShare = false, memberEpoch }: ConsumerHeartbeatRequest,
): Failure | undefined {
  if (live !== undefined && live.state.isShare !== isShare) {
    return wrongGroupTypeFailure(groupId, isShare ? 'share' : 'consumer');
  }
  if (live !== undefined || memberEpoch === JOIN_EPOCH) return undefined;
  return failure('GROUP_ID_NOT_FOUND', `Group ${groupId} not found.`);
}

function recordKey(record: ConsumerGroupRecord): string {
  const owner: MemberId | string =
    'memberId' in record ? record.memberId : record.type === 'topicPattern' ? record.pattern : '';
  return `${record.type}:${owner}`;
}
