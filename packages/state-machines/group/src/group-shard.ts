// The groups of one partition of `__consumer_offsets` while this broker leads it, and the entry point of this
// package.
//
// Contract: that of `Shard`. Before `activate`, requests fail with COORDINATOR_LOAD_IN_PROGRESS, and after
// `resign` with NOT_COORDINATOR. Reads return committed state.

import { type Failure, failure, invariant, type Shard, type ShardTime, TimelineMap } from '@tidemark/core';
import { classicFencing } from './classic-fencing.ts';
import { ClassicGroup } from './classic-group.ts';
import { ClassicGroups } from './classic-groups.ts';
import { describeConsumerGroup, listedConsumerGroup } from './consumer/consumer-description.ts';
import { isConsumerGroupRecord, type ShareGroupPartitions } from './consumer/consumer-group-record.ts';
import { ConsumerGroups } from './consumer/consumer-groups.ts';
import { checkConsumerFetch, unknownMemberFailure, wrongGroupTypeFailure } from './consumer/member-check.ts';
import { offsetsOwner } from './consumer/non-heartbeat-requests.ts';
import type { TopicDirectory } from './consumer/topic-directory.ts';
import { describeGroup, listedGroup, type GroupDescription, type GroupSummary } from './group-description.ts';
import { NO_MEMBER_ID, type GroupId, type MemberId } from './group-ids.ts';
import type { GroupContext, GroupOutput, GroupShardTypes } from './group-output.ts';
import type { CommittedOffset, GroupRecord } from './group-record.ts';
import type {
  ChangeSharesRequest,
  GroupReply,
  GroupRequest,
  OffsetPartition,
  ConsumerHeartbeatRequest,
  JoinRequest,
} from './group-request.ts';
import type { GroupSettings } from './group-settings.ts';
import {
  classicMemberBytes,
  MEMBER_BYTES,
  offsetBytes,
  pendingMemberBytes,
  classicGroupBytes,
} from './group-sizes.ts';
import { endTransaction } from './handlers/end-transaction.ts';
import { lookUpOffsets, type FetchedOffsets } from './handlers/fetch-offsets.ts';
import { handleHeartbeat } from './handlers/heartbeat.ts';
import { handleJoinGroup } from './handlers/join.ts';
import { handleLeaveGroup } from './handlers/leave.ts';
import {
  commitOffsets,
  deleteOffsets,
  expiredOffsetTombstones,
  groupNotFound,
  groupTombstones,
  isDeletable,
} from './handlers/offsets.ts';
import { refreshIntervalMs, refreshOffsets } from './handlers/refresh-offsets.ts';
import { seekGroup } from './handlers/seek.ts';
import { handleSyncGroup } from './handlers/sync.ts';
import { NewTopicTracker } from './new-topic-tracker.ts';
import { offsetKey } from './offset-key.ts';
import { offsetTombstones } from './offset-tombstones.ts';
import { PendingOffsets } from './pending-offsets.ts';
import { ProtocolConversion } from './protocol-conversion.ts';
import { decodeGroupRecord, encodeGroupRecord } from './record-codec.ts';
import { deletedTopicOffsetRecords, type DeletedTopic } from './recreated-topics.ts';
import { checkRequest } from './request-check.ts';
import type { UninitializedShares } from './share/share-group-partitions.ts';
import { membersByTopic } from './topic-readers.ts';

type RequestOfGroup = Exclude<
  GroupRequest,
  { readonly type: 'endTransaction' | 'consumerHeartbeat' | 'endWait' }
>;

type Serving = 'loading' | 'active' | 'resigned';

export class GroupShard implements Shard<GroupShardTypes> {
  readonly encode = encodeGroupRecord;
  readonly decode = decodeGroupRecord;
  readonly #settings: GroupSettings;
  readonly #offsets = new TimelineMap<CommittedOffset>(offsetBytes);
  readonly #pendingOffsets = new PendingOffsets();
  readonly #newTopics: NewTopicTracker;
  readonly #classic: ClassicGroups;
  /** Groups with the consumer protocol, including share groups. A group is either here or in `#classic`. */
  readonly #consumers: ConsumerGroups;
  readonly #conversion: ProtocolConversion;
  #serving: Serving = 'loading';
  /** Topics of the offsets that were loaded, by id and name. */
  #loadedTopics = new Map<string, DeletedTopic>();
  /** Saves most lookups, because consecutive offsets usually belong to the same topic. */
  #lastLoadedTopic: DeletedTopic | undefined;
  /**
   * No offsets expire before this time, so that all consumers without membership can report the offsets they
   * use (`refreshOffsets`).
   */
  #expiresFromMs = Infinity;

  constructor(settings: GroupSettings) {
    this.#settings = settings;
    this.#newTopics = new NewTopicTracker((groupId) =>
      this.#classic.isStored(groupId) || this.#consumers.has(groupId)
        ? this.#offsets.latest(groupId)
        : undefined,
    );
    this.#classic = new ClassicGroups(
      settings,
      this.#newTopics,
      (groupId) => this.#offsets.latest(groupId).size > 0,
    );
    this.#consumers = new ConsumerGroups(settings, this.#newTopics);
    this.#conversion = new ProtocolConversion(this.#classic, this.#consumers);
  }

  get sizeBytes(): number {
    return (
      this.#offsets.sizeBytes +
      this.#pendingOffsets.sizeBytes +
      this.#classic.sizeBytes +
      this.#consumers.sizeBytes
    );
  }

  /** Whether the group exists in the latest state. */
  has(groupId: GroupId): boolean {
    return this.#classic.has(groupId) || this.#consumers.has(groupId);
  }

  /**
   * Returns the memory that a join adds at least, in bytes. It must be checked in advance, because a classic
   * group keeps its members in memory before it writes a record.
   */
  joinBytes(request: Omit<JoinRequest, 'requestId'> | Omit<ConsumerHeartbeatRequest, 'requestId'>): number {
    const { groupId, memberId, instanceId } = request;
    const consumers = this.#consumers.find(groupId)?.state;
    const classic =
      consumers === undefined ? this.#classic.find(groupId, { nowMs: 0, timestampMs: 0 }) : undefined;
    const group = consumers ?? classic;
    const knownId = (instanceId && group?.staticMembers.get(instanceId)) ?? memberId;
    if (request.type === 'consumerHeartbeat' || consumers !== undefined)
      return group?.members.has(knownId) === true ? 0 : MEMBER_BYTES;
    const groupBytes = classic === undefined ? classicGroupBytes(new ClassicGroup(groupId)) : 0;
    if (memberId === NO_MEMBER_ID && instanceId === undefined)
      return groupBytes + pendingMemberBytes(request.newMemberId);
    const known = classic?.members.get(knownId);
    const bytes = classicMemberBytes({ ...request, memberId: memberId || request.newMemberId });
    return groupBytes + Math.max(0, bytes - (known === undefined ? 0 : classicMemberBytes(known)));
  }

  nameOf({ groupId }: GroupRecord): string {
    return `group ${groupId}`;
  }

  replay(record: GroupRecord, offset: number): void {
    const { groupId } = record;
    if (isConsumerGroupRecord(record)) {
      this.#consumers.replay(record, offset);
      return;
    }
    if (record.type === 'pendingOffset') {
      this.#noteTopic(record.topic, record.value?.offset);
      this.#pendingOffsets.replay(record, offset);
      if (record.value === undefined) this.#forgetIfUnused(groupId);
      return;
    }
    if (record.type === 'offset') {
      this.#offsets.set(offset, groupId, offsetKey(record), this.#noteTopic(record.topic, record.value));
      if (record.value === undefined) this.#forgetIfUnused(groupId);
      return;
    }
    if (record.value === undefined) this.#pendingOffsets.forget(groupId);
    this.#classic.replay(record, offset);
  }

  #forgetIfUnused(groupId: GroupId): void {
    if (!this.has(groupId) && !this.#pendingOffsets.has(groupId)) this.#pendingOffsets.forget(groupId);
  }

  /** Remembers the topic of a loaded offset. Returns the offset with the topic's one copy of its ID. */
  #noteTopic(name: string, value: CommittedOffset | undefined): CommittedOffset | undefined {
    if (this.#serving !== 'loading' || value === undefined) return value;
    let known = this.#lastLoadedTopic;
    if (known?.name !== name || known.id !== value.topicId) {
      const key = `${value.topicId ?? ''}:${name}`;
      known = this.#loadedTopics.get(key) ?? { name, id: value.topicId };
      this.#loadedTopics.set(key, known);
      this.#lastLoadedTopic = known;
    }
    return known.id === undefined ? value : { ...value, topicId: known.id };
  }

  /** Topics that may have been deleted while no coordinator was active. Returns them once. */
  takeLoadedTopics(): Iterable<DeletedTopic> {
    const topics = this.#loadedTopics.values();
    this.#loadedTopics = new Map();
    return topics;
  }

  /** Starts a session for each member. */
  activate(time: ShardTime): GroupOutput {
    invariant(this.#serving === 'loading', 'a shard is activated twice');
    invariant(
      !this.#offsets.hasPending &&
        !this.#classic.hasPending &&
        !this.#consumers.hasPending &&
        !this.#pendingOffsets.hasUncommitted,
      'a shard is activated before what it replayed is committed',
    );
    this.#serving = 'active';
    this.#awaitRefreshes(time);
    const context = this.#context(time);
    this.#classic.activate(context);
    this.#consumers.activate(time);
    return this.#output(context);
  }

  handle(request: GroupRequest, time: ShardTime): GroupOutput {
    const context = this.#context(time);
    const error = this.#notServing() ?? checkRequest(request, this.#settings);
    if (error !== undefined) {
      context.replies.push(rejectionReason(request, error));
      return this.#output(context);
    }
    if (request.type === 'endTransaction') {
      endTransaction(request, this.#pendingOffsets, context);
      return this.#output(context);
    }
    if (request.type === 'endWait') {
      this.#consumers.endWait(request, context);
      return this.#output(context);
    }
    if (request.type === 'consumerHeartbeat') {
      if (this.#conversion.toConsumerProtocol(request, context)) this.#consumers.heartbeat(request, context);
      this.#conversion.downgrade(context);
      return this.#output(context);
    }
    if (this.#createsShares(request, time)) {
      this.#consumers.createShares(request, context);
      return this.#output(context);
    }
    if (this.#consumers.has(request.groupId) && !this.#conversion.toClassicProtocol(request, context)) {
      const offsets = { latest: this.#offsets.latest(request.groupId), pending: this.#pendingOffsets };
      this.#consumers.handle(request, offsets, context);
      this.#conversion.downgrade(context);
      return this.#output(context);
    }
    const group = this.#classic.find(request.groupId, time) ?? this.#created(request);
    if (group === undefined) this.#handleWithout(request, context);
    else this.#handleIn(group, request, context);
    return this.#output(context);
  }

  /** A share group can get its offsets before its first member joins. */
  #createsShares(request: RequestOfGroup, time: ShardTime): request is ChangeSharesRequest {
    if (
      request.type !== 'changeShares' ||
      !['reset', 'subscribe', 'subscribeFromStart'].includes(request.change)
    )
      return false;
    return !this.#consumers.has(request.groupId) && this.#classic.find(request.groupId, time) === undefined;
  }

  #handleIn(group: ClassicGroup, request: RequestOfGroup, context: GroupContext): void {
    switch (request.type) {
      case 'join':
        handleJoinGroup(group, request, context);
        break;
      case 'sync':
        handleSyncGroup(group, request, context);
        break;
      case 'heartbeat':
        // A heartbeat can only extend the deadline. Heartbeats are frequent, so skip the recomputation over
        // all members.
        handleHeartbeat(group, request, context);
        return;
      case 'leave':
        handleLeaveGroup(group, request, context);
        break;
      case 'commitOffsets':
        if (request.isSeek === true) {
          const offsets = { latest: this.#offsets.latest(group.groupId), pending: this.#pendingOffsets };
          seekGroup(classicFencing(group, context), request, offsets, context);
          break;
        }
        commitOffsets(group, request, this.#offsets.latest(group.groupId), this.#pendingOffsets, context);
        return;
      case 'deleteOffsets':
        deleteOffsets(group, request, this.#offsets.latest(group.groupId), this.#pendingOffsets, context);
        return;
      case 'refreshOffsets':
        refreshOffsets(request, this.#offsets.latest(group.groupId), context);
        return;
      case 'deleteGroup':
        this.#delete(group, request, context);
        return;
      case 'changeShares':
        context.replies.push(rejectionReason(request, wrongGroupTypeFailure(group.groupId, 'share')));
        return;
    }
    this.#classic.keepOrForget(group, context);
  }

  /** Handles a request for a group that does not exist. */
  #handleWithout(request: RequestOfGroup, context: GroupContext): void {
    const { groupId } = request;
    if (request.type === 'commitOffsets' && request.isSeek !== true) {
      commitOffsets(undefined, request, this.#offsets.latest(groupId), this.#pendingOffsets, context);
      return;
    }
    if (request.type === 'refreshOffsets') {
      refreshOffsets(request, this.#offsets.latest(groupId), context);
      return;
    }
    if (request.type === 'leave') {
      handleLeaveGroup(undefined, request, context);
      return;
    }
    const failed = ['join', 'sync', 'heartbeat'].includes(request.type)
      ? failure('UNKNOWN_MEMBER_ID', `Group ${groupId} does not exist.`)
      : groupNotFound(groupId);
    context.replies.push(rejectionReason(request, failed));
  }

  #created(request: GroupRequest): ClassicGroup | undefined {
    const isNew = request.type === 'join' && request.memberId === NO_MEMBER_ID;
    return isNew ? new ClassicGroup(request.groupId) : undefined;
  }

  #delete(group: ClassicGroup, request: GroupRequest, context: GroupContext): void {
    const { groupId } = group;
    if (!isDeletable(group)) {
      context.replies.push(
        rejectionReason(request, failure('NON_EMPTY_GROUP', `Group ${groupId} is ${group.state}.`)),
      );
      return;
    }
    context.records.push(
      ...groupTombstones(groupId, this.#offsets.latest(groupId)),
      ...this.#pendingOffsets.tombstones(groupId),
    );
    context.replies.push({ type: 'deleteGroup', requestId: request.requestId, response: { ok: true } });
  }

  tick(time: ShardTime): GroupOutput {
    const context = this.#context(time);
    if (this.#serving !== 'active') return this.#output(context);
    this.#updateTopics(context, this.#settings.maxRecordsPerWrite);
    this.#classic.tick(context, this.#settings.maxRecordsPerWrite);
    this.#consumers.tick(context, this.#settings.maxRecordsPerWrite);
    this.#conversion.downgrade(context);
    return this.#output(context);
  }

  respondToPending(failed: Failure, time: ShardTime): GroupOutput {
    const context = this.#context(time);
    this.#classic.failAll(failed, context);
    this.#consumers.failAll(failed, context);
    return this.#output(context);
  }

  renewDeadlines(time: ShardTime): GroupOutput {
    this.#awaitRefreshes(time);
    this.#classic.renewDeadlines(time);
    this.#consumers.renewDeadlines(time);
    return this.#output(this.#context(time));
  }

  committed(highWatermark: number, time: ShardTime): GroupOutput {
    this.#offsets.commit(highWatermark);
    this.#pendingOffsets.commit(highWatermark);
    const context = this.#context(time);
    this.#classic.commit(highWatermark, context);
    this.#consumers.commit(highWatermark, context);
    return this.#output(context);
  }

  revertTo(endOffset: number): void {
    this.#offsets.revertTo(endOffset);
    this.#classic.revertTo(endOffset);
    this.#consumers.revertTo(endOffset);
    for (const groupId of this.#pendingOffsets.revertTo(endOffset)) this.#forgetIfUnused(groupId);
  }

  /** Cancels generations that depended on these records. */
  writeFailed(records: readonly GroupRecord[], failed: Failure, time: ShardTime): GroupOutput {
    const context = this.#context(time);
    if (this.#serving === 'active') this.#newTopics.writeFailed(records);
    this.#classic.writeFailed(records, failed, context, {
      isActive: this.#serving === 'active',
      hasMoved: (groupId) => this.#consumers.has(groupId),
    });
    this.#consumers.writeFailed(records.filter(isConsumerGroupRecord), failed, context);
    return this.#output(context);
  }

  resign(time: ShardTime): GroupOutput {
    const context = this.#context(time);
    this.#classic.resign(context);
    this.#consumers.failAll(failure('NOT_COORDINATOR'), context);
    this.#serving = 'resigned';
    return { records: [], replies: context.replies, nextDeadlineMs: Infinity };
  }

  /** Returns committed offsets of these partitions, or of all partitions if undefined. */
  fetchOffsets(groupId: GroupId, partitions: readonly OffsetPartition[] | undefined): FetchedOffsets {
    const error = this.#notServing();
    if (error !== undefined) return error;
    const offsets = lookUpOffsets(
      this.#offsets.committed(groupId),
      this.#pendingOffsets.partitions(groupId),
      partitions,
    );
    return { ok: true, offsets };
  }

  /**
   * Whether members of the group commit offsets in transactions. If compaction has removed all records of
   * such commits, this is false after a restart until the next transactional commit.
   */
  usesTransactions(groupId: GroupId): boolean {
    return this.#pendingOffsets.isUsedBy(groupId);
  }

  /**
   * Returns the error for a member with an outdated epoch (KIP-848), or undefined. Members with the classic
   * protocol have no epoch.
   */
  checkEpoch(groupId: GroupId, memberId: MemberId, memberEpoch: number): Failure | undefined {
    const live = this.#consumers.find(groupId);
    // franz-go also sends the member ID and the generation of a classic group, which Kafka ignores.
    return live && checkConsumerFetch(live, memberId, memberEpoch);
  }

  /** Whether this is a member that uses the consumer protocol (KIP-848). */
  hasEpoch(groupId: GroupId, memberId: MemberId): boolean {
    const member = this.#consumers.find(groupId)?.state.members.get(memberId);
    return member !== undefined && member.classic === undefined;
  }

  /**
   * Returns undefined if the member is in this share group. Reads the latest state, so that a new member can
   * fetch at once.
   */
  checkShareMember(groupId: GroupId, memberId: MemberId): Failure | undefined {
    const error = this.#notServing();
    if (error !== undefined) return error;
    const live = this.#consumers.find(groupId);
    if (live === undefined)
      return this.#classic.isStored(groupId)
        ? wrongGroupTypeFailure(groupId, 'share')
        : groupNotFound(groupId);
    if (!live.state.isShare) return wrongGroupTypeFailure(groupId, 'share');
    return live.state.members.has(memberId) ? undefined : unknownMemberFailure(live, memberId);
  }

  /** False if no share group waits for partitions. */
  get mayWaitForShares(): boolean {
    return this.#consumers.mayWaitForShares;
  }

  /**
   * The partitions that this share group or all share groups wait for, because their share state does not
   * exist. Report them with `changeShares`.
   */
  uninitializedShares(groupId?: GroupId): readonly UninitializedShares[] {
    return this.#serving === 'active' ? this.#consumers.uninitializedShares(groupId) : [];
  }

  /**
   * Returns a map from each topic that the group reads to its number of subscribed members. The map is empty
   * if the group does not exist.
   */
  membersByTopic(groupId: GroupId): ReadonlyMap<string, number> {
    const group =
      this.#consumers.find(groupId)?.state ?? this.#classic.find(groupId, { nowMs: 0, timestampMs: 0 });
    return group === undefined ? new Map() : membersByTopic(group, this.#offsets.committed(groupId).keys());
  }

  /** The latest epoch of a share group; 0 if there is none. */
  shareEpoch(groupId: GroupId): number {
    return this.#consumers.find(groupId)?.state.epoch ?? 0;
  }

  /** The committed partitions of a share group. */
  sharedPartitions(groupId: GroupId): ShareGroupPartitions | undefined {
    const group = this.#consumers.committed(groupId);
    return group?.isShare === true ? group.shared : undefined;
  }

  describe(groupId: GroupId): { readonly ok: true; readonly group: GroupDescription } | Failure {
    const error = this.#notServing();
    if (error !== undefined) return error;
    const consumers = this.#consumers.committed(groupId);
    if (consumers !== undefined) {
      const rebalances = this.#consumers.find(groupId)?.history.entries ?? [];
      return { ok: true, group: describeConsumerGroup(consumers, this.#consumers.topics, rebalances) };
    }
    const group = this.#classic.find(groupId, { nowMs: 0, timestampMs: 0 });
    return group === undefined ? groupNotFound(groupId) : { ok: true, group: describeGroup(group) };
  }

  list(): { readonly ok: true; readonly groups: readonly GroupSummary[] } | Failure {
    const error = this.#notServing();
    if (error !== undefined) return error;
    const groups = this.groupIds().map((groupId) => {
      const offsetCount = this.#offsets.committed(groupId).size;
      const consumers = this.#consumers.find(groupId)?.state;
      if (consumers !== undefined) return { ...listedConsumerGroup(consumers), offsetCount };
      return { ...listedGroup(this.#classic.find(groupId, { nowMs: 0, timestampMs: 0 })!), offsetCount };
    });
    return { ok: true, groups };
  }

  /**
   * Removes expired offsets. Call it every `offsets.retention.check.interval.ms`, and again at once while it
   * returns records. Use a smaller `maxRecords` if the records did not fit into one batch.
   */
  expireOffsets(time: ShardTime, maxRecords = this.#settings.maxRecordsPerWrite): GroupOutput {
    const context = this.#context(time);
    if (this.#serving !== 'active' || time.nowMs < this.#expiresFromMs) return this.#output(context);
    for (const groupId of this.groupIds()) {
      const left = maxRecords - context.records.length;
      if (left <= 0) break;
      const consumers = this.#consumers.find(groupId)?.state;
      // Share groups have no offsets, and exist until they or their topics are deleted.
      if (consumers?.isShare ?? !this.#classic.isStored(groupId)) continue;
      const owner = consumers === undefined ? this.#classic.find(groupId, time)! : offsetsOwner(consumers);
      const offsets = this.#offsets.latest(groupId);
      const expired = expiredOffsetTombstones(owner, offsets, time, this.#settings, left);
      context.records.push(...expired);
      if (expired.at(-1)?.type === 'group') context.records.push(...this.#consumers.tombstones(groupId));
    }
    return this.#output(context);
  }

  /**
   * Removes the offsets of a deleted topic, but not those of another topic with the same name. Groups that
   * have had members remember that they have read it. Call it again while it returns records, as with
   * `expireOffsets`.
   */
  topicDeleted(
    deleted: DeletedTopic,
    time: ShardTime,
    maxRecords = this.#settings.maxRecordsPerWrite,
  ): GroupOutput {
    const context = this.#context(time);
    if (this.#serving !== 'active') return this.#output(context);
    const { name, id } = deleted;
    for (const owner of this.#offsets.latestOwners()) {
      const groupId = owner as GroupId;
      const left = maxRecords - context.records.length;
      if (left <= 0) break;
      const remembers = this.#classic.stored(groupId) !== undefined || this.#consumers.has(groupId);
      const offsets = this.#offsets.latest(groupId);
      context.records.push(...deletedTopicOffsetRecords(groupId, offsets, deleted, remembers, left));
    }
    const pending = this.#pendingOffsets.topicTombstones(
      (topic, { offset }) => topic === name && (offset.topicId === undefined || offset.topicId === id),
    );
    context.records.push(...pending.slice(0, Math.max(0, maxRecords - context.records.length)));
    return this.#output(context);
  }

  /**
   * Replaces the topics that groups can subscribe to. Call `updateTopics` afterwards. `changed` contains the
   * names of created, deleted and extended topics; undefined stands for all.
   */
  useTopics(topics: TopicDirectory, changed?: ReadonlySet<string>): void {
    this.#newTopics.useTopics(topics, changed);
    this.#consumers.useTopics(topics, changed);
    // While the log is loaded, the generations of classic groups are not their latest ones.
    if (this.#serving === 'active') this.#classic.checkNewTopics();
  }

  /** Called when ACLs have changed. Call `updateTopics` afterwards. */
  permissionsChanged(): void {
    this.#consumers.permissionsChanged();
  }

  /**
   * Assigns the partitions of changed topics. Call it again while it returns records, as with
   * `expireOffsets`.
   */
  updateTopics(time: ShardTime, maxRecords = this.#settings.maxRecordsPerWrite): GroupOutput {
    const context = this.#context(time);
    if (this.#serving !== 'active') return this.#output(context);
    this.#updateTopics(context, maxRecords);
    return this.#output(context);
  }

  #updateTopics(context: GroupContext, maxRecords: number): void {
    this.#consumers.updateTopics(context, maxRecords);
    this.#newTopics.write(context, maxRecords);
  }

  /** Number of the group's offsets, including uncommitted ones. */
  offsetCount(groupId: GroupId): number {
    return this.#offsets.latest(groupId).size;
  }

  /**
   * Prepares the deletion of a group with too many offsets for one write: removes all offsets but one.
   * `deleteGroup` removes the last one, so that the group exists until then. Has no effect on a group that
   * cannot be deleted. Call it again while it returns records, as with `expireOffsets`.
   */
  emptyGroup(groupId: GroupId, time: ShardTime, maxRecords = this.#settings.maxRecordsPerWrite): GroupOutput {
    const context = this.#context(time);
    const consumers = this.#consumers.find(groupId)?.state;
    const group = consumers === undefined ? this.#classic.find(groupId, time) : offsetsOwner(consumers);
    if (this.#serving !== 'active' || group === undefined || !isDeletable(group))
      return this.#output(context);
    const offsets = this.#offsets.latest(groupId);
    context.records.push(...offsetTombstones(groupId, offsets, Math.min(maxRecords, offsets.size - 1)));
    return this.#output(context);
  }

  #awaitRefreshes({ nowMs }: ShardTime): void {
    // Allow two intervals: a consumer may have reported just before, and its next report may need a retry.
    this.#expiresFromMs = nowMs + 2 * refreshIntervalMs(this.#settings);
  }

  groupIds(): readonly GroupId[] {
    const withOffsets = this.#offsets.latestOwners() as Iterable<GroupId>;
    return [...new Set([...this.#classic.groupIds(), ...withOffsets, ...this.#consumers.groupIds()])];
  }

  #notServing(): Failure | undefined {
    if (this.#serving === 'active') return undefined;
    return failure(this.#serving === 'loading' ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'NOT_COORDINATOR');
  }

  #context(time: ShardTime): GroupContext {
    return { time, settings: this.#settings, records: [], replies: [] };
  }

  #output({ records, replies }: GroupContext): GroupOutput {
    const nextDeadlineMs = Math.min(
      this.#newTopics.nextDeadlineMs,
      this.#classic.nextDeadlineMs,
      this.#consumers.nextDeadlineMs,
    );
    return { records, replies, nextDeadlineMs };
  }
}

function rejectionReason({ type, requestId }: GroupRequest, failed: Failure): GroupReply {
  return { type, requestId, response: failed };
}
