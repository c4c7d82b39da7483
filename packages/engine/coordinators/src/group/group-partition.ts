// The groups of one `__consumer_offsets` partition: what `GroupShard` cannot decide alone, because it depends
// on the existing topics or on the size of a batch.

import { hasOnlyPlaceholder, type MetadataImage } from '@tidemark/controller';
import {
  failure,
  type Failure,
  type ProducerId,
  type ShardTime,
  type TopicId,
  type StateGrowth,
} from '@tidemark/core';
import {
  GroupShard,
  type GroupDescription,
  type GroupId,
  type GroupOutput,
  type DeletedTopic,
  type DeleteGroupRequest,
  type GroupRequest,
  type GroupSettings,
  type GroupSummary,
  type GroupShardTypes,
  type MemberId,
  type OffsetPartition,
} from '@tidemark/group';
import type { TransactionMarker } from '@tidemark/replica';
import { CoordinatedPartition, type WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatedPartitionOptions } from '../coordinator/coordinator-options.ts';
import { immediateResponse, type PendingResponse } from '../coordinator/pending-requests.ts';
import { checkCommitSize } from './commit-size.ts';
import { DeletedTopics } from './deleted-topics.ts';
import { topicsOfImage } from './image-topics.ts';
import { MarkerEpochs } from './marker-epochs.ts';
import { OFFSET_RECORD_BYTES, type GroupResponse } from './offset-chunks.ts';
import { sendForExistingPartitions, sendInChunks } from './offset-requests.ts';
import { resolveCommittedOffsets, type ResolvedOffsets } from './offset-topics.ts';
import { ShareGroups, type SharePorts, type ShareReset } from './share-groups.ts';

const MAX_TOPIC_NAME_BYTES = 249;

export class GroupPartition extends CoordinatedPartition<GroupShardTypes> {
  readonly #shard: GroupShard;
  readonly #settings: GroupSettings;
  /** Metadata image that is at least as new as the leadership. */
  readonly #image: () => MetadataImage;
  readonly #deletedTopics: DeletedTopics;
  /** Groups that are being deleted, or whose share states are being changed. */
  readonly #deletions = new Set<GroupId>();
  readonly #markerEpochs = new MarkerEpochs();
  readonly #shares: ShareGroups;

  constructor(
    options: CoordinatedPartitionOptions,
    settings: GroupSettings,
    image: () => MetadataImage,
    sharePorts: SharePorts,
  ) {
    const shard = new GroupShard(settings);
    shard.useTopics(topicsOfImage(image(), options.clock));
    super(options, shard);
    this.#shard = shard;
    this.#settings = settings;
    this.#image = image;
    this.#deletedTopics = new DeletedTopics({
      sleeper: this.sleeper,
      retryMs: options.limits.retryMs,
      isActive: () => this.state === 'active',
      forget: (topic) => this.#remove((time, max) => shard.topicDeleted(topic, time, max)),
      endOffset: () => this.endOffset,
      highWatermark: () => options.partition.highWatermark,
      onFatal: options.onFatal,
    });
    this.#shares = new ShareGroups({
      shard,
      image,
      ports: sharePorts,
      sleeper: this.sleeper,
      onFatal: options.onFatal,
      isActive: () => this.state === 'active',
      submit: (request) => this.submit(request).response,
    });
  }

  override send(request: WithoutRequestId<GroupRequest>): PendingResponse<GroupResponse> {
    const error =
      this.#rejectionReason(request.groupId) ??
      this.#overload(request) ??
      this.#checkTransaction(request) ??
      this.#checkRoom(request);
    if (error !== undefined) return immediateResponse(error);
    const { maxBatchBytes } = this.options.partition.settings;
    const limits = { maxBatchBytes, offsetMetadataMaxBytes: this.#settings.offsetMetadataMaxBytes };
    const submit = (chunk: WithoutRequestId<GroupRequest>): PendingResponse<GroupResponse> =>
      this.submit(chunk);
    switch (request.type) {
      case 'commitOffsets':
        return sendForExistingPartitions(request.offsets, this.#image(), (offsets) =>
          sendInChunks({ ...request, offsets }, limits, submit),
        );
      case 'deleteOffsets':
        return sendForExistingPartitions(request.partitions, this.#image(), (partitions) =>
          sendInChunks({ ...request, partitions }, limits, submit),
        );
      case 'refreshOffsets':
        return sendInChunks(request, limits, submit);
      case 'deleteGroup':
        if (this.#shard.sharedPartitions(request.groupId) !== undefined) {
          return { response: this.#deleteShareGroup(request), cancel: () => undefined };
        }
        if (!this.#isLarge(request.groupId)) return this.submit(request);
        // The deletion continues if the client disconnects.
        return { response: this.#deleteInChunks(request), cancel: () => undefined };
      case 'join':
      case 'sync':
      case 'heartbeat':
      case 'leave':
      case 'endTransaction':
      case 'endWait':
      case 'changeShares':
        return this.submit(request);
      case 'consumerHeartbeat':
        return this.submit(this.#canHold ? request : { ...request, maxWaitMs: 0 });
    }
  }

  fetchOffsets(groupId: GroupId, partitions: readonly OffsetPartition[] | undefined): ResolvedOffsets {
    const error = this.#rejectionReason(groupId);
    if (error !== undefined) return error;
    return resolveCommittedOffsets(this.#image(), partitions, (at) => this.#shard.fetchOffsets(groupId, at));
  }

  usesTransactions(groupId: GroupId): boolean {
    return this.#shard.usesTransactions(groupId);
  }

  checkEpoch(groupId: GroupId, memberId: MemberId, memberEpoch: number): Failure | undefined {
    return this.#rejectionReason(groupId) ?? this.#shard.checkEpoch(groupId, memberId, memberEpoch);
  }

  hasEpoch(groupId: GroupId, memberId: MemberId): boolean {
    return this.#shard.hasEpoch(groupId, memberId);
  }

  /** Returns undefined if the member is in this share group. */
  checkShareMember(groupId: GroupId, memberId: MemberId): Failure | undefined {
    return this.#rejectionReason(groupId) ?? this.#shard.checkShareMember(groupId, memberId);
  }

  describe(groupId: GroupId): { readonly ok: true; readonly group: GroupDescription } | Failure {
    return this.rejection() ?? this.#shard.describe(groupId);
  }

  list(): { readonly ok: true; readonly groups: readonly GroupSummary[] } | Failure {
    return this.rejection() ?? this.#shard.list();
  }

  groupIds(): readonly GroupId[] {
    return this.#shard.groupIds();
  }

  /** True if the group is known not to exist. False while the partition is loading. */
  lacks(groupId: GroupId): boolean {
    return this.rejection() === undefined && !this.#shard.has(groupId);
  }

  /** See `MarkerEpochs.latest`. */
  latestMarker(producerId: ProducerId): TransactionMarker | undefined {
    return this.#markerEpochs.latest(producerId);
  }

  /**
   * Makes the offsets of a transaction visible or drops them. Resolves with undefined when that is committed.
   */
  async endTransaction(marker: TransactionMarker): Promise<Failure | undefined> {
    const { producerId, producerEpoch, transactionVersion, committed } = marker;
    const error = this.rejection() ?? this.#markerEpochs.check(marker);
    if (error !== undefined) return error;
    for (let isDone = false; !isDone;) {
      const pending = this.send({
        type: 'endTransaction',
        groupId: '' as GroupId,
        producerId,
        producerEpoch,
        commit: committed,
        raisesEpoch: transactionVersion === 2,
        maxBytes: this.options.partition.settings.maxBatchBytes / 2,
      });
      const response = await pending.response;
      if (!response.ok) return response;
      isDone = 'isDone' in response && response.isDone;
    }
    return undefined;
  }

  /** Removes offsets that are past their retention time. */
  async expireOffsets(): Promise<void> {
    await this.#remove((time, max) => this.#shard.expireOffsets(this.confirmed(time), max));
  }

  /**
   * Deletes share groups that have no members, no queue and no topic to read, such as that of a queue that
   * was deleted while its workers ran. Resolves with the groups for which that has failed.
   */
  async deleteUnusedShareGroups(
    exists: (topicId: TopicId) => boolean,
    groupIds = this.#shard.groupIds(),
  ): Promise<readonly GroupId[]> {
    const failed: GroupId[] = [];
    for (const groupId of groupIds) {
      const topicIds = this.#topicsOfQueuelessGroup(groupId);
      if (topicIds === undefined) continue;
      // Call `exists` for every topic instead of stopping early with `some`, because the cleaner collects the
      // missing topics from these calls.
      const existing = topicIds.filter((topicId) => exists(topicId));
      if (existing.some((topicId) => !hasOnlyPlaceholder(this.#image(), topicId, groupId))) continue;
      const described = this.describe(groupId);
      if (described.ok && described.group.members.length > 0) continue;
      const outcome = described.ok ? await this.send({ type: 'deleteGroup', groupId }).response : described;
      if (!outcome.ok) failed.push(groupId);
    }
    return failed;
  }

  /** Returns undefined unless the group is a share group that belongs to no queue. */
  #topicsOfQueuelessGroup(groupId: GroupId): readonly TopicId[] | undefined {
    const shared = this.#shard.sharedPartitions(groupId);
    if (shared === undefined || this.#image().queue(groupId) !== undefined) return undefined;
    return [...shared.initializing, ...shared.initialized, ...shared.deleting].map(({ topicId }) => topicId);
  }

  /**
   * Deletes the groups of queues that were deleted while this partition had no working coordinator. It
   * retries, because the coordinators of the share states are often being loaded at the same time.
   */
  async #deleteGroupsOfDeletedQueues(image: MetadataImage): Promise<void> {
    let groupIds = this.#shard.groupIds();
    // Only the loaded topics are certainly older than the image. A topic that is added later may be new.
    const deleted = new Set(
      groupIds
        .flatMap((groupId) => this.#topicsOfQueuelessGroup(groupId) ?? [])
        .filter((topicId) => image.topicById(topicId) === undefined),
    );
    while (this.state === 'active') {
      groupIds = await this.deleteUnusedShareGroups((topicId) => !deleted.has(topicId), groupIds);
      if (groupIds.length === 0) return;
      await this.sleeper.sleep(this.options.limits.retryMs);
    }
  }

  /** Assigns new partitions to the consumers of these topics, and takes deleted ones from them. */
  topicsChanged(image: MetadataImage, names: ReadonlySet<string>): void {
    this.#shard.useTopics(topicsOfImage(image, this.options.clock), names);
    this.#updateTopics();
  }

  /**
   * Updates the assignments after a change of ACLs, so that members get only the topics that they are now
   * allowed to describe.
   */
  aclsChanged(): void {
    this.#shard.permissionsChanged();
    this.#updateTopics();
  }

  /**
   * Lets the shard write the group changes that follow from changed topics or ACLs. No retry is needed here:
   * after a failed write, the shard repeats the update at its next deadline.
   */
  #updateTopics(): void {
    if (this.state !== 'active') return;
    this.#remove((time, max) => this.#shard.updateTopics(time, max)).catch(this.options.onFatal);
  }

  /** Removes the offsets of a deleted topic, with retries. */
  topicDeleted(topic: DeletedTopic): void {
    this.#deletedTopics.add(topic);
  }

  protected override growthOf(request: WithoutRequestId<GroupRequest>): StateGrowth {
    if (request.type === 'endTransaction') return 'decided';
    if (mayCreateGroup(request)) {
      // A queue accepts jobs before its first worker creates its group.
      const exists = this.#shard.has(request.groupId) || this.#image().queue(request.groupId) !== undefined;
      return exists ? 'existing' : 'new';
    }
    const subscribes =
      request.type === 'consumerHeartbeat' && (request.topics ?? request.pattern) !== undefined;
    return subscribes || request.type === 'sync' ? 'existing' : 'required';
  }

  protected override onActive(): void {
    // This image is at least as new as the leadership and therefore as any earlier offset commit. A topic
    // missing from it was deleted since.
    const image = this.#image();
    for (const topic of this.#shard.takeLoadedTopics()) {
      const present = image.topicByName(topic.name)?.id;
      if (present === undefined || (topic.id !== undefined && topic.id !== present)) {
        this.#deletedTopics.add(topic);
      }
    }
    this.#deletedTopics.start();
    this.#shard.useTopics(topicsOfImage(image, this.options.clock));
    this.#updateTopics();
    this.#shares.start();
    this.#deleteGroupsOfDeletedQueues(image).catch(this.options.onFatal);
  }

  protected override onCommitted(): void {
    // Start in a microtask, because the shard may learn of the commit only after this call returns.
    if (this.#shard.mayWaitForShares) void Promise.resolve().then(() => this.#shares.start());
  }

  protected override onReverted(endOffset: number): void {
    this.#deletedTopics.cutOff(endOffset);
  }

  /**
   * Whether a heartbeat may be held as a long poll. That is allowed only below half of `maxWaitingRequests`,
   * so that capacity remains for other requests.
   */
  get #canHold(): boolean {
    return this.waitingRequests < this.options.limits.maxWaitingRequests / 2;
  }

  #overload(request: WithoutRequestId<GroupRequest>): Failure | undefined {
    // Heartbeats write little or nothing. Rejecting them would make all groups rebalance.
    if (request.type === 'heartbeat' || request.type === 'endWait') return undefined;
    if (request.type === 'consumerHeartbeat' && request.memberEpoch !== 0) return undefined;
    const error = this.overload();
    if (error !== undefined || request.type !== 'commitOffsets') return error;
    return checkCommitSize(request, this.uncommittedBytes, this.options);
  }

  /**
   * Rejects a transactional offset commit if its transaction has ended since the transaction coordinator
   * added the group's offsets to it.
   */
  #checkTransaction(request: WithoutRequestId<GroupRequest>): Failure | undefined {
    if (request.type !== 'commitOffsets' || request.producer === undefined) return undefined;
    const { producerId, producerEpoch } = request.producer;
    return this.#markerEpochs.checkOffsets(producerId, producerEpoch);
  }

  #checkRoom(request: WithoutRequestId<GroupRequest>): Failure | undefined {
    const isJoin =
      request.type === 'join' || (request.type === 'consumerHeartbeat' && request.memberEpoch === 0);
    return isJoin ? this.checkRoom(this.#shard.joinBytes(request), this.growthOf(request)) : undefined;
  }

  #isLarge(groupId: GroupId): boolean {
    const count = this.#shard.offsetCount(groupId);
    const tombstoneBytes = 3 * groupId.length + MAX_TOPIC_NAME_BYTES + OFFSET_RECORD_BYTES;
    const { maxBatchBytes } = this.options.partition.settings;
    return count > this.#settings.maxRecordsPerWrite || (count + 1) * tombstoneBytes > maxBatchBytes;
  }

  /**
   * The tombstones of a large group do not fit into one batch, so its offsets are removed in several writes,
   * and the group itself in the last one. Other requests are rejected meanwhile. If the coordinator stops
   * halfway, the group can be deleted again.
   */
  async #deleteInChunks(request: WithoutRequestId<DeleteGroupRequest>): Promise<GroupResponse> {
    const { groupId } = request;
    this.#deletions.add(groupId);
    const isEmptied = await this.#remove((time, max) => this.#shard.emptyGroup(groupId, time, max));
    // The rest is deleted in the same turn, so that no other request of the group runs in between.
    this.#deletions.delete(groupId);
    if (isEmptied) return this.submit(request).response;
    const message = `some offsets of group ${groupId.slice(0, 64)} could not be deleted: delete the group again`;
    return failure('COORDINATOR_NOT_AVAILABLE', message);
  }

  shareOffsets(groupId: GroupId): ReturnType<ShareGroups['offsets']> {
    const error = this.#rejectionReason(groupId);
    return error === undefined ? this.#shares.offsets(groupId) : Promise.resolve(error);
  }

  shareStates(groupId: GroupId, topicId: TopicId): ReturnType<ShareGroups['states']> | undefined {
    return this.#rejectionReason(groupId) === undefined ? this.#shares.states(groupId, topicId) : undefined;
  }

  membersByTopic(groupId: GroupId): ReadonlyMap<string, number> | undefined {
    return this.rejection() === undefined ? this.#shard.membersByTopic(groupId) : undefined;
  }

  resetShares(groupId: GroupId, partitions: readonly ShareReset[]): ReturnType<ShareGroups['reset']> {
    return this.#alone(groupId, () => this.#shares.reset(groupId, partitions));
  }

  /** Removes topics from a share group. */
  deleteShares(groupId: GroupId, topicIds: ReadonlySet<TopicId>): Promise<GroupResponse> {
    return this.#alone(groupId, () => this.#shares.deleteStates(groupId, topicIds));
  }

  /** Other requests of the group are rejected until the action is finished. */
  async #alone<T>(groupId: GroupId, action: () => Promise<T>): Promise<T | Failure> {
    const error = this.#rejectionReason(groupId);
    if (error !== undefined) return error;
    this.#deletions.add(groupId);
    try {
      return await action();
    } finally {
      this.#deletions.delete(groupId);
    }
  }

  #deleteShareGroup(request: WithoutRequestId<DeleteGroupRequest>): Promise<GroupResponse> {
    return this.#alone(request.groupId, async () => {
      const emptied = await this.#shares.deleteStates(request.groupId);
      return emptied.ok ? this.submit(request).response : emptied;
    });
  }

  #remove(next: (time: ShardTime, maxRecords: number) => GroupOutput): Promise<boolean> {
    return this.writeAll(next, this.#settings.maxRecordsPerWrite);
  }

  #rejectionReason(groupId: GroupId): Failure | undefined {
    const error = this.rejection();
    if (error !== undefined || !this.#deletions.has(groupId)) return error;
    const message = `group ${groupId.slice(0, 64)} is being changed or deleted: try again`;
    return failure('COORDINATOR_LOAD_IN_PROGRESS', message);
  }
}

export function mayCreateGroup(request: WithoutRequestId<GroupRequest>): boolean {
  if (request.type === 'consumerHeartbeat') return request.memberEpoch === 0;
  return request.type === 'join' || request.type === 'commitOffsets' || request.type === 'changeShares';
}
