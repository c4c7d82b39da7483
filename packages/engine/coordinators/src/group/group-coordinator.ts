// The consumer groups that this broker coordinates. Adds to `Coordinator` what only groups need: reads of
// offsets and groups, member ids, offset retention, and the offsets of deleted topics.

import { PeriodicTask } from '@tidemark/async';
import { type MetadataImage, havePermissionsChanged } from '@tidemark/controller';
import {
  failure,
  isFailure,
  OFFSETS_TOPIC,
  type BrokerId,
  type Failure,
  type PartitionIndex,
  type Prng,
  type ProducerId,
  type TopicId,
} from '@tidemark/core';
import {
  refreshIntervalMs,
  type GroupDescription,
  type GroupId,
  type GroupReply,
  type GroupRequest,
  type GroupSettings,
  type GroupSummary,
  type GroupShardTypes,
  type MemberId,
  type OffsetPartition,
} from '@tidemark/group';
import type { LeadershipListener, TransactionMarker } from '@tidemark/replica';
import type { WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatorOptions, KeyAdmission } from '../coordinator/coordinator-options.ts';
import { Coordinator, type CoordinatorStatus } from '../coordinator/coordinator.ts';
import {
  DeletedTopicCleaner,
  type DeletedTopicCleanerOptions,
} from '../coordinator/deleted-topic-cleaner.ts';
import { immediateResponse, type PendingResponse } from '../coordinator/pending-requests.ts';
import { GroupPartition, mayCreateGroup } from './group-partition.ts';
import type { ResolvedOffsets } from './offset-topics.ts';
import type { ShareReset } from './share-groups.ts';
import type { UninitializedPartition } from './share-initializer.ts';
import type { ResolvedStartOffset } from './share-start-offset-resolver.ts';
import type { SharePartitionRef, ShareStatePort } from './share-state-port.ts';

export interface GroupCoordinatorOptions
  extends Omit<CoordinatorOptions, 'commitTimeout'>, DeletedTopicCleanerOptions {
  readonly self: BrokerId;
  readonly prng: Prng;
  readonly settings: GroupSettings;
  /** `offsets.retention.check.interval.ms` */
  readonly retentionCheckMs: number;
  /**
   * Finds where a share group starts in a partition, and where the partition ends for it. Default: 0 for all.
   */
  readonly shareOffsets?: {
    readonly start: (partition: UninitializedPartition) => Promise<ResolvedStartOffset | Failure>;
    readonly end: (partition: SharePartitionRef) => Promise<ResolvedStartOffset | Failure>;
    readonly highWatermark: (
      partition: Omit<SharePartitionRef, 'groupId'>,
    ) => Promise<ResolvedStartOffset | Failure>;
  };
}

/** Event sources: a `ReplicaManager` and the metadata that it applies. */
export interface GroupCoordinatorSources {
  followLeaderships(listener: LeadershipListener): () => void;
  onImage(listener: (image: MetadataImage, previous: MetadataImage) => void): () => void;
}

export type GroupResponseOf<T extends GroupReply['type']> = Extract<
  GroupReply,
  { readonly type: T }
>['response'];

export type PendingGroupResponse<T extends GroupReply['type']> = PendingResponse<GroupResponseOf<T>>;

type RequestOf<T extends GroupReply['type']> = WithoutRequestId<Extract<GroupRequest, { readonly type: T }>>;

const START: ResolvedStartOffset = { ok: true, offset: 0 };
const NO_SHARE_STATES = failure('COORDINATOR_NOT_AVAILABLE', 'this broker has no access to share states');

export class GroupCoordinator {
  readonly #options: GroupCoordinatorOptions;
  readonly #coordinator: Coordinator<GroupShardTypes, GroupPartition>;
  #shareStates: ShareStatePort | undefined;
  #admit: KeyAdmission | undefined;
  #stopListening: (() => void) | undefined;
  #cleaning: DeletedTopicCleaner | undefined;
  #expiry: PeriodicTask | undefined;

  constructor(options: GroupCoordinatorOptions) {
    const { settings, image } = options;
    this.#options = options;
    this.#coordinator = new Coordinator({
      ...options,
      topic: OFFSETS_TOPIC,
      keyName: 'group',
      commitTimeout: { ms: settings.commitTimeoutMs, setting: 'offsets.commit.timeout.ms' },
      open: (partition) =>
        new GroupPartition(partition, settings, image, {
          initialize: (share) => this.#initializeShare(share),
          delete: (share) => this.#refreshAfter(share, this.#shareStates?.delete(share)),
          reset: (share) => this.#refreshAfter(share, this.#shareStates?.initialize(share)),
          describe: async (share) => {
            await this.#shareStates?.refresh?.(share);
            return this.#shareStates?.summary(share) ?? NO_SHARE_STATES;
          },
          end: async (share) => options.shareOffsets?.end(share) ?? START,
        }),
    });
  }

  /**
   * Until this is called, share groups have no states, so that their members get partitions but cannot fetch.
   */
  useShareStates(states: ShareStatePort): void {
    this.#shareStates = states;
  }

  /** Until this is called, namespaces do not limit their groups. */
  useAdmission(admit: KeyAdmission): void {
    this.#admit = admit;
  }

  /**
   * Waits for `replacing`, which resets or deletes a share state, and then makes the partition's leader check
   * its state. That is also done after an error, because the change may still have taken effect.
   */
  async #refreshAfter(
    share: SharePartitionRef,
    replacing: Promise<Failure | undefined> | undefined,
  ): Promise<Failure | undefined> {
    const failed = await replacing;
    await this.#shareStates?.refresh?.(share);
    return failed;
  }

  async #initializeShare(partition: UninitializedPartition): Promise<Failure | undefined> {
    const start = (await this.#options.shareOffsets?.start(partition)) ?? START;
    if (isFailure(start)) return start;
    return this.#shareStates?.initialize({ ...partition, startOffset: start.offset });
  }

  /** Call this before the replica manager opens its partitions. */
  follow(sources: GroupCoordinatorSources): void {
    const { clock, retentionCheckMs, onError } = this.#options;
    this.#coordinator.follow(sources);
    this.#stopListening = sources.onImage((image, previous) => this.#imageChanged(image, previous));
    this.#expiry = new PeriodicTask(
      clock,
      retentionCheckMs,
      async () => {
        for (const served of this.#coordinator.partitions) await served.expireOffsets();
      },
      (cause) => onError(cause, 'removing expired offsets'),
    );
    this.#cleaning = new DeletedTopicCleaner(
      this.#options,
      'removing the share groups of deleted topics',
      async (exists) => {
        for (const served of this.#coordinator.partitions) await served.deleteUnusedShareGroups(exists);
      },
    );
  }

  /** Sends a request to the group's coordinator, if it is this broker. */
  send<T extends GroupReply['type']>(request: RequestOf<T>): PendingGroupResponse<T> {
    const requested = request as unknown as WithoutRequestId<GroupRequest>;
    const { groupId } = requested;
    const found = mayCreateGroup(requested) ? this.#findAdmitted(groupId) : this.#coordinator.find(groupId);
    return (isFailure(found) ? immediateResponse(found) : found.send(requested)) as PendingGroupResponse<T>;
  }

  /**
   * Calls `join`, which adds the group's offsets to a transaction, and returns its error.
   *
   * This method also fails if the leadership has changed during `join`. The transaction may have ended in the
   * meantime, which only the coordinator that received its marker knows. Offsets that were stored now would
   * stay pending until the producer's next transaction ends, and could then overwrite newer offsets.
   */
  async joined(
    groupId: GroupId,
    join: () => Promise<Failure | undefined>,
    producerId: ProducerId,
  ): Promise<Failure | undefined> {
    const served = this.#coordinator.find(groupId);
    if (isFailure(served)) return served;
    const before = served.latestMarker(producerId);
    const error = served.rejection() ?? (await join());
    if (error !== undefined) return error;
    if (this.#coordinator.find(groupId) !== served) {
      return failure('NOT_COORDINATOR', 'the coordinator changed while the group joined the transaction');
    }
    // Check whether a marker of the producer has arrived during `join`. Before transaction version 2, a
    // producer keeps its epoch across transactions, so only the transaction coordinator knows whether that
    // marker has ended this transaction. The client's retry asks that coordinator again.
    const marker = served.latestMarker(producerId);
    if (marker === before || marker?.transactionVersion === 2) return undefined;
    const message = 'a transaction of this producer ended while the group joined it: try again';
    return failure('COORDINATOR_LOAD_IN_PROGRESS', message);
  }

  /**
   * Committed offsets of the given partitions. `undefined` selects all committed offsets of the group in
   * existing topics.
   */
  fetchOffsets(groupId: GroupId, partitions: readonly OffsetPartition[] | undefined): ResolvedOffsets {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.fetchOffsets(groupId, partitions);
  }

  /** Whether members of the group have recently committed offsets in transactions. */
  usesTransactions(groupId: GroupId): boolean {
    const found = this.#coordinator.find(groupId);
    return !isFailure(found) && found.usesTransactions(groupId);
  }

  /** Returns the error for a member with an outdated epoch (KIP-848), or undefined. */
  checkEpoch(groupId: GroupId, memberId: MemberId, memberEpoch: number): Failure | undefined {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.checkEpoch(groupId, memberId, memberEpoch);
  }

  /** Whether this broker knows the member as one that uses the consumer protocol (KIP-848). */
  hasEpoch(groupId: string, memberId: string): boolean {
    const found = this.#coordinator.find(groupId);
    return !isFailure(found) && found.hasEpoch(groupId as GroupId, memberId as MemberId);
  }

  /** Returns undefined if the member is in this share group. Only members may fetch. */
  checkShareMember(groupId: string, memberId: string): Failure | undefined {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.checkShareMember(groupId as GroupId, memberId as MemberId);
  }

  /** Returns the start offset and the lag of a share group in each of its partitions. */
  async shareOffsets(groupId: GroupId): ReturnType<GroupPartition['shareOffsets']> {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.shareOffsets(groupId);
  }

  /** The share states of a group in one topic. Undefined if this broker does not serve the group now. */
  shareStates(groupId: GroupId, topicId: TopicId): ReturnType<GroupPartition['shareStates']> {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? undefined : found.shareStates(groupId, topicId);
  }

  /**
   * The topics that a group reads, with the number of subscribed members. Undefined if this broker does not
   * serve the group now.
   */
  membersByTopic(groupId: GroupId): ReadonlyMap<string, number> | undefined {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? undefined : found.membersByTopic(groupId);
  }

  /**
   * Whether a partition never had a record, not even in an open transaction. False if its leader cannot tell.
   */
  async isPartitionEmpty(partition: Omit<SharePartitionRef, 'groupId'>): Promise<boolean> {
    const end = (await this.#options.shareOffsets?.highWatermark(partition)) ?? START;
    return end.ok && end.offset === 0;
  }

  /** Lets a share group without members continue at other offsets. Creates the group if necessary. */
  async resetShares(
    groupId: GroupId,
    partitions: readonly ShareReset[],
  ): ReturnType<GroupPartition['resetShares']> {
    const found = this.#findAdmitted(groupId);
    return isFailure(found) ? found : found.resetShares(groupId, partitions);
  }

  /** Removes topics from a share group without members. */
  async deleteShares(
    groupId: GroupId,
    topicIds: ReadonlySet<TopicId>,
  ): Promise<{ readonly ok: true } | Failure> {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.deleteShares(groupId, topicIds);
  }

  describe(groupId: GroupId): { readonly ok: true; readonly group: GroupDescription } | Failure {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : found.describe(groupId);
  }

  /**
   * Ends a transaction in one partition of `__consumer_offsets`. Resolves with undefined when that is
   * committed.
   */
  async endTransaction(index: PartitionIndex, marker: TransactionMarker): Promise<Failure | undefined> {
    const served = this.#coordinator.served(index);
    return served === undefined ? failure('NOT_COORDINATOR') : served.endTransaction(marker);
  }

  /**
   * All groups that this broker coordinates, as far as they are loaded. `failure` is set if some are missing.
   */
  list(): { readonly groups: readonly GroupSummary[]; readonly failure: Failure | undefined } {
    const listed = this.#coordinator.partitions.map((served) => served.list());
    const groups = listed.flatMap((each) => (each.ok ? each.groups : []));
    return { groups, failure: listed.find(isFailure) };
  }

  /** See `Coordinator.offlineFailure`. */
  offlineFailure(): Failure | undefined {
    return this.#coordinator.offlineFailure();
  }

  /** Returns the IDs of the groups that this broker has loaded so far. This is cheaper than `list`. */
  groupIds(): readonly GroupId[] {
    return this.#coordinator.partitions.flatMap((served) => served.groupIds());
  }

  /**
   * Lists the groups of one `__consumer_offsets` partition at a time, so that the caller can yield in
   * between.
   */
  *listEach(): IterableIterator<readonly GroupSummary[]> {
    for (const served of this.#coordinator.partitions) {
      const listed = served.list();
      if (listed.ok) yield listed.groups;
    }
  }

  /** How often a consumer outside the group membership refreshes its offsets, in ms. */
  get offsetRefreshIntervalMs(): number {
    return refreshIntervalMs(this.#options.settings);
  }

  /** Generates a unique member id that is hard to guess. As in Kafka, the prefix is for readability. */
  newMemberId(prefix: string): MemberId {
    return `${prefix}-${randomUuid(this.#options.prng)}` as MemberId;
  }

  get status(): CoordinatorStatus {
    return this.#coordinator.status;
  }

  /** Responds to all waiting requests. Clients then look up the coordinator again. */
  async close(): Promise<void> {
    this.#stopListening?.();
    this.#coordinator.close();
    await Promise.all([this.#expiry?.close(), this.#cleaning?.close()]);
  }

  /** The partition of a group that exists or may be created. */
  #findAdmitted(groupId: GroupId): GroupPartition | Failure {
    const found = this.#coordinator.find(groupId);
    return isFailure(found) ? found : (this.#admit?.(groupId, () => found.lacks(groupId)) ?? found);
  }

  #imageChanged(image: MetadataImage, previous: MetadataImage): void {
    // Look only at the topics that have changed, because this method runs for every ISR change.
    const names = new Set<string>();
    for (const { before, after } of image.parts.topics.changedSince(previous.parts.topics)) {
      if (before?.partitions.length !== after?.partitions.length) names.add((after ?? before)!.name);
      if (before === undefined || after !== undefined) continue;
      for (const served of this.#coordinator.partitions) served.topicDeleted(before);
    }
    const haveNamespacesChanged = image.access.namespaces !== previous.access.namespaces;
    for (const served of this.#coordinator.partitions) {
      if (names.size > 0 || haveNamespacesChanged) served.topicsChanged(image, names);
      if (havePermissionsChanged(image.access, previous.access)) served.aclsChanged();
    }
  }
}

/** Returns a random UUID (RFC 9562, version 4). */
function randomUuid(prng: Prng): string {
  const bytes = prng.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  const hex = [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}
