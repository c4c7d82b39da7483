// The share partitions that this broker serves, because it leads the partitions that the groups consume.
//
// Contract: call `follow` before the replica manager opens its partitions.

import { PeriodicTask, type ListeningClock } from '@tidemark/async';
import type { ShareStateClient, StateMemory } from '@tidemark/coordinators';
import {
  failure,
  isFailure,
  partitionName,
  type Clock,
  type Failure,
  type OffsetSet,
  type TopicId,
} from '@tidemark/core';
import {
  RevokedLocks,
  shareStateKey,
  type Acknowledgement,
  type MemberLeaveReason,
  type SharePartitionId,
  type SharePartitionStatus,
  type StateBatch,
  type ShareSeek,
} from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import type {
  LeadershipListener,
  Partition,
  LeadingReplica,
  ReplicaManager,
  PartitionAddress,
} from '@tidemark/replica';
import type { Subscribe } from '../backlog/share-subscriptions.ts';
import type { DeadLetterWriter } from '../dead-letters/dead-letter-writer.ts';
import type { PausedDeadLetters } from '../dead-letters/pending-dead-letters.ts';
import type { EventLogs } from '../job-events/event-logs.ts';
import type { SlotSource } from './active-slots.ts';
import { CancellationNotices, type CancellationListener } from './cancellation-notices.ts';
import type { PermitSource } from './delivery-throttle.ts';
import type { KeptRecord, TransferredLocks } from './lock-transfers.ts';
import type { RecordInspector } from './record-inspector.ts';
import { ShareFetchPath, type PendingShareFetch, type ShareFetchRequest } from './share-fetch.ts';
import type {
  CancelOutcome,
  DescribedRecord,
  ObservedRecords,
  RecordProgress,
} from './share-leader-types.ts';
import { SharePartitionLeader } from './share-partition-leader.ts';
import { ShareRetention, type RetentionHold, type ShareRetentionOptions } from './share-retention.ts';
import {
  PartitionShareSettings,
  type ShareGroupSettings,
  reducedMemoryLimits,
  type ShareMemoryLimits,
  unpaidBytes,
} from './share-settings.ts';

export interface SharePartitionsOptions extends Pick<ShareRetentionOptions, 'onRetentionHeld'> {
  readonly clock: Clock;
  /** Locks do not run out while this clock stands still. */
  readonly listening: ListeningClock;
  readonly codecs: Codecs;
  readonly replicas: Pick<
    ReplicaManager,
    'fetch' | 'findPartition' | 'image' | 'routes' | 'followLeaderships' | 'trimmer'
  >;
  readonly states: Pick<ShareStateClient, 'committed' | 'isEmpty' | 'read' | 'write'>;
  readonly deadLetters: Pick<DeadLetterWriter, 'write'>;
  readonly inspector: Pick<RecordInspector, 'inspect'>;
  readonly permits: PermitSource;
  readonly slots: SlotSource;
  readonly eventLogs: Pick<EventLogs, 'call' | 'logOf'>;
  readonly settings: (groupId: string) => ShareGroupSettings;
  /**
   * Returns true if the group is a queue that neither owns the topic nor is bound to it. Members can still
   * subscribe to such a topic, but get no records from it.
   */
  readonly lacksBinding: (groupId: string, topicId: TopicId) => boolean;
  readonly subscribe: Subscribe;
  /** Timeout for reading or persisting a share state (`share.coordinator.write.timeout.ms`). */
  readonly writeTimeoutMs: number;
  readonly stateMemory: Pick<StateMemory, 'freeBytes' | 'isFull'>;
  /** Maximum number of waiting requests. */
  readonly maxWaitingFetches: number;
  readonly onError: (cause: unknown, doing: string) => void;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

interface LedPartition {
  readonly leading: LeadingReplica;
  readonly groups: Map<string, SharePartitionLeader>;
}

/**
 * Reserved group ID under which a partition's job ID state is stored in `__share_group_state`. Clients cannot
 * use an empty group ID.
 */
export const JOB_ID_STATE_GROUP = '';

const NOT_STARTED: RecordProgress = {
  checkKnown: () => undefined,
  isFinished: () => false,
  isPinned: () => false,
  supersede: () => false,
};

/** The state of a partition that no member has used for this time is dropped from memory, in ms. */
const IDLE_MS = 300_000;
const LOADING = failure('LEADER_NOT_AVAILABLE', 'the state of the share group is being loaded');
/** How often the memory of all partitions is added up, in ms. */
const MEMORY_CHECK_MS = 250;
/** Maximum number of groups in the per-group record metrics. Further groups are not counted. */
const MAX_COUNTED_GROUPS = 1_000;
const COUNTS = ['droppedCount', 'deletedCount', 'filteredCount'] as const;

export class SharePartitions implements LeadershipListener {
  /**
   * Keeps retention from deleting unfinished records. Add it to the replica manager's retention floors before
   * the partitions are opened.
   */
  readonly retention: ShareRetention;
  readonly #options: SharePartitionsOptions;
  readonly #fetches: ShareFetchPath;
  readonly #notices = new CancellationNotices();
  readonly #idle: PeriodicTask;
  /** Map from each partition that this broker currently leads to its share partitions, one per group. */
  readonly #led = new Map<Partition, LedPartition>();
  /** Secondary index of `#led`: map from group ID to the group's share partitions. */
  readonly #byGroup = new Map<string, Set<SharePartitionLeader>>();
  /**
   * Per-group metric totals of the share partitions that were closed, kept so that the counters never
   * decrease.
   */
  readonly #past = {
    droppedCount: new Map<string, number>(),
    deletedCount: new Map<string, number>(),
    filteredCount: new Map<string, number>(),
  };
  /**
   * Map from `shareStateKey` to the locks that a seek has revoked. An entry carries them from a closed leader
   * instance to the next one, and is dropped when the locks have expired.
   */
  readonly #revoked = new Map<string, RevokedLocks>();
  #memory: { readonly limits?: ShareMemoryLimits | undefined; readonly checkedAtMs: number } = {
    checkedAtMs: -Infinity,
  };
  /** Reads the cancelled jobs of a queue, which is a topic and the group with the same name. */
  cancelledJobs: ((partition: Partition) => Promise<readonly StateBatch[] | Failure>) | undefined;
  /** Called when a queue comes across a debounced job. */
  onDebouncedJob: ((partition: Partition) => void) | undefined;
  #unfollow: (() => void) | undefined;

  constructor(options: SharePartitionsOptions) {
    const { clock, replicas, maxWaitingFetches, onError } = options;
    this.#options = options;
    this.retention = new ShareRetention({
      ...options,
      checkpoint: (partition, groupId) =>
        this.#led.get(partition)?.groups.get(groupId)?.controls.checkpointed(),
      unfinished: (partition, groupId, deadlineMs) => this.unfinished(groupId, partition, deadlineMs),
      skipUnmatched: (partition, groupId, hasStarted) => {
        if (replicas.routes.stored(partition, groupId) === undefined) return;
        const { topicId, index } = partition;
        if (hasStarted) this.activate({ groupId, topicId, partition: index });
        // A queue starts at the offset where it was bound, so its state can be created before its first
        // worker arrives. If this fails, the next retention check retries.
        else if (options.settings(groupId).isQueue === true)
          options.subscribe({ groupId, topicId }).catch(options.onFatal);
      },
    });
    this.#fetches = new ShareFetchPath(clock, replicas, maxWaitingFetches);
    this.#idle = new PeriodicTask(
      clock,
      IDLE_MS,
      () => this.#dropIdle(),
      (cause) => onError(cause, 'dropping idle share partitions'),
    );
  }

  follow(): void {
    this.#unfollow = this.#options.replicas.followLeaderships(this);
  }

  began(partition: Partition, leading: LeadingReplica): void {
    this.#led.set(partition, { leading, groups: new Map() });
  }

  ended(partition: Partition, leading: LeadingReplica): void {
    const led = this.#led.get(partition);
    if (led?.leading !== leading) return;
    this.#led.delete(partition);
    const name = partitionName(partition.topic, partition.index);
    const moved = failure('NOT_LEADER_OR_FOLLOWER', `this broker does not lead ${name} any more`);
    for (const leader of led.groups.values()) leader.end(moved);
  }

  /** Returns the partition as seen by the group, or why this broker cannot serve it. */
  find(groupId: string, address: PartitionAddress): SharePartitionLeader | Failure {
    if (groupId === JOB_ID_STATE_GROUP) return failure('INVALID_GROUP_ID', 'the group ID is empty');
    const partition = this.#options.replicas.findPartition(address);
    if (isFailure(partition)) return partition;
    const error = partition.checkLeader(undefined);
    if (error !== undefined) return error;
    const led = this.#led.get(partition);
    if (led === undefined) return failure('LEADER_NOT_AVAILABLE', 'this broker is shutting down');
    return led.groups.get(groupId) ?? this.#open(groupId, partition, led);
  }

  #open(groupId: string, partition: Partition, { groups, leading }: LedPartition): SharePartitionLeader {
    const options = this.#options;
    const { cancelledJobs } = this;
    const id = { groupId, topicId: partition.topicId, partition: partition.index };
    const key = shareStateKey(id);
    const revoked = this.#revoked.get(key) ?? new RevokedLocks();
    this.#revoked.delete(key);
    const leader = new SharePartitionLeader({
      ...options,
      partition,
      leading,
      id,
      revoked,
      notices: this.#notices,
      settings: new PartitionShareSettings(options, partition, groupId),
      reducedLimits: () => this.#reducedLimits(),
      cancelled: cancelledJobs && groupId === partition.topic ? () => cancelledJobs(partition) : undefined,
      onDebouncedJob: groupId === partition.topic ? () => this.onDebouncedJob?.(partition) : undefined,
      onEnd: () => {
        if (groups.get(groupId) === leader) groups.delete(groupId);
        this.#byGroup.get(groupId)?.delete(leader);
        if (this.#byGroup.get(groupId)?.size === 0) this.#byGroup.delete(groupId);
        if (revoked.prune(options.clock.monotonicMs())) this.#revoked.set(key, revoked);
        for (const count of COUNTS) addTo(this.#past[count], groupId, leader[count]);
      },
    });
    groups.set(groupId, leader);
    this.#byGroup.set(groupId, (this.#byGroup.get(groupId) ?? new Set<SharePartitionLeader>()).add(leader));
    return leader;
  }

  fetch(request: ShareFetchRequest): PendingShareFetch {
    return this.#fetches.fetch(request);
  }

  /** Applies and persists a member's acknowledgements. See `SharePartitionLeader.acknowledge`. */
  async acknowledge(
    groupId: string,
    member: string,
    address: PartitionAddress,
    acknowledgements: readonly Acknowledgement[],
    mayLinger = false,
  ): Promise<Failure | undefined> {
    const leader = this.find(groupId, address);
    return isFailure(leader) ? leader : leader.acknowledge(member, acknowledgements, mayLinger);
  }

  /** Moves the locks of a resumed worker to its new member ID. See `LockTransfers`. */
  async transfer(
    groupId: string,
    member: string,
    address: PartitionAddress,
    kept: readonly KeptRecord[],
  ): Promise<TransferredLocks | Failure> {
    const leader = this.find(groupId, address);
    return isFailure(leader) ? leader : leader.transfers.transfer(member, kept);
  }

  /**
   * Writes a checkpoint, and returns the first event log offset that the partition still needs. If the group
   * does not consume the partition, no event is needed, so this returns `offset`.
   */
  async checkpoint(
    groupId: string,
    address: PartitionAddress,
    eventLogId: TopicId,
    offset: number,
  ): Promise<number | Failure> {
    const leader = this.#findExisting(groupId, address);
    const stored = isFailure(leader) ? leader : await leader.controls.checkpoint(eventLogId, offset);
    return isFailure(stored) && stored.error === 'RESOURCE_NOT_FOUND' ? offset : stored;
  }

  /**
   * Makes finished records available again, and protects them from retention meanwhile. See
   * `ShareControls.redeliver`.
   */
  async redeliver(
    groupId: string,
    address: PartitionAddress,
    offsets: readonly number[],
  ): Promise<Failure | undefined> {
    const leader = this.#findExisting(groupId, address);
    if (isFailure(leader)) return leader;
    const first = offsets.reduce((least, offset) => Math.min(least, offset), Infinity);
    return this.retention.retainDuring(leader.partition, groupId, first, () =>
      leader.controls.redeliver(offsets),
    );
  }

  /** Ends the retry delays of these records, so that they can be delivered now. */
  async endDelays(
    groupId: string,
    address: PartitionAddress,
    offsets: readonly number[],
  ): Promise<Failure | undefined> {
    const leader = this.#findExisting(groupId, address);
    return isFailure(leader) ? leader : leader.controls.endDelays(offsets);
  }

  /** Returns a map from offset to error for the records that `redeliver` would reject. */
  async undeliverable(
    groupId: string,
    address: PartitionAddress,
    offsets: readonly number[],
  ): Promise<ReadonlyMap<number, Failure> | Failure> {
    const leader = this.#findExisting(groupId, address);
    return isFailure(leader) ? leader : leader.controls.undeliverable(offsets);
  }

  /**
   * Confirms that the dead letters of these records will not be written again. See
   * `PendingDeadLetters.confirmArchived`.
   */
  async confirmArchived(
    groupId: string,
    address: PartitionAddress,
    offsets: readonly number[],
  ): Promise<ReadonlyMap<number, Failure> | Failure> {
    const leader = this.#findExisting(groupId, address);
    return isFailure(leader) ? leader : leader.controls.confirmArchived(offsets);
  }

  /**
   * Moves the group to another offset (see `ShareStateStore.seek`). Fails with RESOURCE_NOT_FOUND if the
   * group does not consume the partition.
   */
  async seek(groupId: string, address: PartitionAddress, seek: ShareSeek): Promise<Failure | undefined> {
    const leader = this.#findExisting(groupId, address);
    if (isFailure(leader)) return leader;
    const failed = await this.retention.retainDuring(leader.partition, groupId, seek.offset, () =>
      leader.controls.seek(seek),
    );
    // FENCED_STATE_EPOCH means that the state in memory was outdated. Return a retriable error instead,
    // because a retry loads the current state.
    return failed?.error === 'FENCED_STATE_EPOCH' ? failure('LEADER_NOT_AVAILABLE', failed.message) : failed;
  }

  /**
   * Starts loading the share partition and running its `BackgroundInspection`. Does not wait, but returns an
   * error until the state is loaded.
   */
  activate({ groupId, topicId, partition }: SharePartitionId): Failure | undefined {
    const leader = this.find(groupId, { topic: undefined, topicId, partition });
    if (isFailure(leader)) return leader;
    leader.background.activate().catch(this.#options.onFatal);
    return leader.status === undefined ? LOADING : undefined;
  }

  /** The state of one record. RESOURCE_NOT_FOUND if the group does not consume the partition. */
  async describe(
    groupId: string,
    address: PartitionAddress,
    offset: number,
  ): Promise<DescribedRecord | Failure> {
    const leader = this.#findExisting(groupId, address);
    return isFailure(leader) ? leader : leader.controls.describe(offset);
  }

  /**
   * Returns the live state for counting and listing jobs (see `ShareControls.observe`). Fails with
   * RESOURCE_NOT_FOUND if the group does not consume the partition.
   */
  async observe(
    groupId: string,
    address: PartitionAddress,
    deadlineMs: number,
  ): Promise<ObservedRecords | Failure> {
    const leader = this.#findExisting(groupId, address);
    return isFailure(leader) ? leader : leader.controls.observe(deadlineMs);
  }

  /** The memory that the partitions use beyond their prices in the stored state. */
  get workingBytes(): number {
    return unpaidBytes(this.#leaders().map(({ sizeBytes }) => sizeBytes));
  }

  /** The share partitions whose state is in memory. */
  *served(): Generator<{ readonly groupId: string; readonly address: PartitionAddress }> {
    for (const [{ topic, topicId, index }, { groups }] of this.#led) {
      for (const [groupId, { status }] of groups) {
        if (status !== undefined) yield { groupId, address: { topic, topicId, partition: index } };
      }
    }
  }

  /**
   * Waits until the group's pending changes and events are persisted. Call this before reporting a job as
   * finished or unknown, because the client then expects to find its final event.
   */
  async stored(groupId: string, partition: Partition): Promise<Failure | undefined> {
    const failed = await this.#led.get(partition)?.groups.get(groupId)?.controls.stored();
    return failed ? failure('LEADER_NOT_AVAILABLE', failed.message) : partition.checkLeader(undefined);
  }

  /** Returns the offsets of the records that the group has not finished. See `ShareControls.unfinished`. */
  async unfinished(
    groupId: string,
    { topic, topicId, index }: Partition,
    deadlineMs = 0,
  ): Promise<OffsetSet | Failure> {
    const leader = this.find(groupId, { topic, topicId, partition: index });
    return isFailure(leader) ? leader : leader.controls.unfinished(deadlineMs);
  }

  /**
   * Returns a view of which jobs in a queue's partition are finished. If the queue's group does not consume
   * the partition yet, all jobs count as unfinished.
   */
  async progress(partition: Partition): Promise<RecordProgress | Failure> {
    const leader = this.#findQueueLeader(partition);
    const progress = isFailure(leader) ? leader : await leader.controls.progress();
    return isFailure(progress) && progress.error === 'RESOURCE_NOT_FOUND' ? NOT_STARTED : progress;
  }

  /**
   * Cancels a job of a queue, also if its group does not consume the partition yet. See
   * `ShareControls.cancel`.
   */
  async cancel(
    partition: Partition,
    offset: number,
    store: () => Promise<Failure | undefined>,
    keepsLocked = false,
  ): Promise<CancelOutcome | Failure> {
    const leader = this.#findQueueLeader(partition);
    const outcome = isFailure(leader) ? leader : await leader.controls.cancel(offset, store, keepsLocked);
    if (!isFailure(outcome) || outcome.error !== 'RESOURCE_NOT_FOUND') return outcome;
    // A leader instance that is created from now on waits for `store` when it loads the cancellations. An
    // instance that exists already could miss this cancellation, so the call fails in that case.
    if (this.#led.get(partition)?.groups.has(partition.topic) === true) return outcome;
    return (await store()) ?? 'cancelled';
  }

  /**
   * Calls `listener` with the cancelled records that the member holds, now and later. Returns a function that
   * removes it.
   */
  onCancelled(groupId: string, member: string, listener: CancellationListener): () => void {
    const remove = this.#notices.listen(groupId, member, listener);
    for (const leader of this.#groupLeaders(groupId)) leader.sendCancellations(member);
    return remove;
  }

  /** How long records stay locked for the member that has received them, in ms. */
  lockMs(groupId: string): number {
    return this.#options.settings(groupId).lockMs;
  }

  /** Returns the group's maximum number of delivery attempts per record (`share.delivery.count.limit`). */
  deliveryLimit(groupId: string): number {
    return this.#options.settings(groupId).deliveryLimit;
  }

  /** Whether any member of the group has locked a record on this broker. */
  hasLocks(groupId: string): boolean {
    return this.#groupLeaders(groupId).some(({ status }) => status?.locked !== 0);
  }

  /**
   * Releases the locks of a member that has left, in all partitions on this broker, so that other members get
   * its records immediately.
   */
  memberGone(groupId: string, member: string, departure: MemberLeaveReason): void {
    for (const leader of this.#groupLeaders(groupId)) leader.memberGone(member, departure);
  }

  /** Number of records by state, over all partitions and groups. */
  status(): SharePartitionStatus {
    const sum = { available: 0, locked: 0, waiting: 0, blocked: 0, dead: 0 };
    for (const leader of this.#leaders()) {
      for (const state of Object.keys(sum) as (keyof typeof sum)[]) sum[state] += leader.status?.[state] ?? 0;
    }
    return sum;
  }

  /**
   * Returns a map from group ID to the number of records dropped, deleted or filtered out since this broker
   * started.
   */
  countsByGroup(count: (typeof COUNTS)[number]): ReadonlyMap<string, number> {
    const counts = new Map(this.#past[count]);
    for (const { groups } of this.#led.values()) {
      for (const [groupId, leader] of groups) addTo(counts, groupId, leader[count]);
    }
    return counts;
  }

  /** One entry for each partition of a group whose dead letters cannot be written. */
  pausedDeadLetters(): readonly (PausedDeadLetters & { readonly groupId: string })[] {
    return [...this.#led.values()].flatMap(({ groups }) =>
      [...groups].flatMap(([groupId, { pausedDeadLetters: paused }]) =>
        paused === undefined ? [] : [{ ...paused, groupId }],
      ),
    );
  }

  /**
   * Returns a map from group ID to its number of stalled partitions. A partition is stalled if it cannot
   * deliver later records because too many earlier ones are unfinished.
   */
  stalledPartitions(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { groups } of this.#led.values()) {
      for (const [groupId, { isStalled }] of groups) addTo(counts, groupId, isStalled ? 1 : 0);
    }
    return counts;
  }

  /**
   * Lists, for the partitions that this broker leads, the groups whose unfinished records keep data beyond
   * the retention limits.
   */
  retentionHolds(): readonly (RetentionHold & { readonly partition: Partition })[] {
    return [...this.#led.keys()].flatMap((partition) =>
      this.retention.currentHolds(partition).map((hold) => ({ ...hold, partition })),
    );
  }

  /**
   * Whether the group's workers should limit prefetching. A prefetched job would count against
   * `share.max.active.records`, or could outlive its time to live while it waits at the worker.
   */
  limitsPrefetch(groupId: string): boolean {
    return (
      this.#options.settings(groupId).maxActive !== undefined ||
      this.#groupLeaders(groupId).some(({ hasTtl }) => hasTtl)
    );
  }

  /** Call this when the settings of these groups may have changed. Default: of all groups. */
  settingsChanged(groupIds: Iterable<string> = this.#byGroup.keys()): void {
    for (const groupId of groupIds) {
      for (const leader of this.#groupLeaders(groupId)) leader.settingsChanged();
      if (this.#options.settings(groupId).isPaused === true) this.#notices.recall(groupId);
    }
  }

  /** Makes all waiting fetches respond now, so that clients send new fetches, which are authorized again. */
  endWaits(): void {
    this.#fetches.endWaits();
  }

  /** Ends all waits and rejects later requests. */
  async close(): Promise<void> {
    this.#unfollow?.();
    this.#fetches.close();
    const closing = failure('NOT_LEADER_OR_FOLLOWER', 'this broker is shutting down');
    const leaders = this.#leaders();
    this.#led.clear();
    for (const leader of leaders) leader.end(closing);
    await this.#idle.close();
  }

  /**
   * Like `find`, but fails with RESOURCE_NOT_FOUND instead of waiting if `__share_group_state` does not exist
   * yet.
   */
  #findExisting(groupId: string, address: PartitionAddress): SharePartitionLeader | Failure {
    if (this.#options.states.isEmpty) return failure('RESOURCE_NOT_FOUND', 'there is no share group yet');
    return this.find(groupId, address);
  }

  #findQueueLeader({ topic, topicId, index }: Partition): SharePartitionLeader | Failure {
    return this.find(topic, { topic, topicId, partition: index });
  }

  #leaders(): readonly SharePartitionLeader[] {
    return [...this.#led.values()].flatMap(({ groups }) => [...groups.values()]);
  }

  #groupLeaders(groupId: string): readonly SharePartitionLeader[] {
    return [...(this.#byGroup.get(groupId) ?? [])];
  }

  #reducedLimits(): ShareMemoryLimits | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#memory.checkedAtMs >= MEMORY_CHECK_MS) {
      const sizes = this.#leaders().map(({ sizeBytes }) => sizeBytes);
      this.#memory = {
        limits: reducedMemoryLimits(sizes, this.#options.stateMemory),
        checkedAtMs: nowMs,
      };
    }
    return this.#memory.limits;
  }

  #dropIdle(): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [key, revoked] of this.#revoked) if (!revoked.prune(nowMs)) this.#revoked.delete(key);
    const sinceMs = nowMs - IDLE_MS;
    const idle = failure('LEADER_NOT_AVAILABLE', 'the state of the share group was not used for a long time');
    for (const leader of this.#leaders()) if (leader.isIdleSince(sinceMs)) leader.end(idle);
    return Promise.resolve();
  }
}

function addTo(counts: Map<string, number>, groupId: string, count: number): void {
  if (count === 0 || (counts.size >= MAX_COUNTED_GROUPS && !counts.has(groupId))) return;
  counts.set(groupId, (counts.get(groupId) ?? 0) + count);
}
