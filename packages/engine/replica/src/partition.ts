// A partition replica on this node: its log, its role according to the metadata (leader, follower, or
// temporarily none), and the requests that wait for its high watermark.
//
// A new leader epoch ends the current role immediately. The next role begins once the log has no writes or
// truncation in progress, because either could still change the log end offset at which the role starts.
//
// An isolated leader is one whose controller has not responded to its broker for broker.session.timeout.ms.
// It may have been replaced without knowing. It continues to serve reads below its high watermark, because
// that data is committed and the next leader has it. It rejects everything else with NOT_LEADER_OR_FOLLOWER,
// which makes clients look for the leader: new records with any acks, pending commits (with an unknown
// outcome), acks=1 for records written in the meantime, DeleteRecords, log end offset requests and long
// polls. The guarantee of acks=all does not depend on this, since an isolated leader cannot advance its high
// watermark (rule 10). It makes clients switch earlier and reduces data loss with acks=1.

import { isThrottledReplica, NO_LIMIT } from '@tidemark/config';
import {
  establishedReplicaCount,
  isRepairTarget,
  restoredEndOffset,
  type PartitionImage,
  type RestoredCopy,
} from '@tidemark/controller';
import {
  failure,
  invariant,
  partitionName,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { type AppendResult, isCausedByFullDisk, type PartitionLog } from '@tidemark/log';
import { buildEndTxnBatch, readBatchHeader, type Codecs, type ValidatedBatch } from '@tidemark/record';
import type { LeaderSettings } from '@tidemark/replication';
import type { PartitionWatcher, WatchablePartition } from './fetch/fetch-purgatory.ts';
import { PartitionWatchers, type ReadProgress } from './fetch/partition-watchers.ts';
import type { AppendedRange } from './produce/append-times.ts';
import { CommitWaiters } from './produce/commit-waiters.ts';
import type { TransactionMarker } from './produce/transactions.ts';
import { FollowingReplica } from './replication/following-replica.ts';
import { LeadingReplica } from './replication/leading-replica.ts';
import type { ReplicaContext } from './replication/replica-context.ts';
import { ReplicaRepair } from './replication/replica-repair.ts';
import { checkRoomToCopy, checkRoomToProduce } from './replication/replica-space.ts';
import type { AcksLevel, LeaderHint } from './requests.ts';
import type { TopicSettings } from './topic-settings.ts';
import { UnifiedLog } from './unified-log.ts';

export type SuccessfulAppend = Exclude<AppendResult, Failure>;

/** Notified when this broker starts and stops leading a partition. */
export interface LeadershipListener {
  began(partition: Partition, leading: LeadingReplica): void;
  /** Nothing can be appended in this leadership anymore. */
  ended(partition: Partition, leading: LeadingReplica): void;
  /**
   * Called right after `count` scheduled or forwarded records were appended. Not for a repeated batch. The
   * write may still fail.
   */
  scheduled?(partition: Partition, range: AppendedRange, count: number, first: ValidatedBatch): void;
}

/** Brings the records of a restored partition back from a backup. `@tidemark/backup` implements it. */
export interface LogRestorer {
  /**
   * Appends to the local log while `isWanted` returns true. Calls `done` at the end, or some time after a
   * failure.
   */
  download(partition: Partition, copy: RestoredCopy, isWanted: () => boolean, done: () => void): void;
}

export interface PartitionOptions {
  readonly restorer: () => LogRestorer;
  readonly context: ReplicaContext;
  readonly leaderships: LeadershipListener;
  readonly codecs: Codecs;
  readonly topic: { readonly name: TopicName; readonly id: TopicId };
  readonly image: PartitionImage;
  readonly log: PartitionLog;
  readonly settings: TopicSettings;
  /** The last checkpointed high watermark; undefined if there is none. */
  readonly savedHighWatermark: Offset | undefined;
}

/**
 * Called in the turn of each append as the leader, except for repeated batches. `bytes` have their offsets.
 */
export type AppendListener = (
  bytes: Uint8Array,
  batches: readonly ValidatedBatch[],
  appended: SuccessfulAppend,
) => void;

interface LeaderAppendOptions {
  /** Accept batches above `segment.bytes`, for records that cannot be rejected any more. */
  readonly mayExceedSegment?: boolean;
  /** Number of scheduled or forwarded records in the batches. */
  readonly scheduledCount?: number | undefined;
  /** See `AppendOptions.skipBuffer`. */
  readonly skipBuffer?: boolean;
}

export class Partition implements WatchablePartition {
  readonly topic: TopicName;
  readonly topicId: TopicId;
  readonly index: PartitionIndex;
  /** The log as readers see it, including the records in the object store. */
  readonly log: UnifiedLog;
  /** The log on this broker's disk, which is used for appends, replication and maintenance. */
  readonly localLog: PartitionLog;
  readonly repair: ReplicaRepair;
  readonly appendListeners = new Set<AppendListener>();
  readonly #context: ReplicaContext;
  readonly #leaderships: LeadershipListener;
  readonly #codecs: Codecs;
  readonly #restorer: () => LogRestorer;
  readonly #waiters = new CommitWaiters();
  readonly #watchers = new PartitionWatchers(this);
  #image: PartitionImage;
  #settings: TopicSettings;
  #role: LeadingReplica | FollowingReplica | undefined;
  /** High watermark while the partition has no role. */
  #keptHighWatermark: Offset;
  #closedBy: Failure | undefined;

  constructor(options: PartitionOptions) {
    const { context, topic, image, log, settings, savedHighWatermark } = options;
    this.#context = context;
    this.#leaderships = options.leaderships;
    this.#codecs = options.codecs;
    this.#restorer = options.restorer;
    this.topic = topic.name;
    this.topicId = topic.id;
    this.index = image.partition;
    this.#image = image;
    this.localLog = log;
    this.log = new UnifiedLog(log, {
      settings: () => this.#settings,
      tier: context.remoteTier,
      codecs: options.codecs,
      restored: context.image().restoredPartition(topic.id, image.partition),
      isLeader: () => this.isToLead,
    });
    this.#settings = settings;
    this.#configureLog();
    this.#readRemoteLog();
    this.#keptHighWatermark = savedHighWatermark ?? log.logStartOffset;
    this.repair = new ReplicaRepair({
      context,
      topicId: topic.id,
      log,
      image: () => this.#image,
      minInsyncReplicas: () => this.#leaderSettings.minInsyncReplicas,
    });
    log.delayPurges(() => this.#purgeDelayMs);
    this.#change();
  }

  get settings(): TopicSettings {
    return this.#settings;
  }

  get highWatermark(): Offset {
    return this.#role?.highWatermark ?? this.#keptHighWatermark;
  }

  /** Readers of committed data stop here, see `PartitionLog.lastStableOffset`. */
  get lastStableOffset(): Offset {
    return this.log.lastStableOffset(this.highWatermark);
  }

  /** Counts what watchers were told, so that a reader can see what it has missed. */
  get progress(): ReadProgress {
    return this.#watchers;
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#image.leaderEpoch;
  }

  get isLeader(): boolean {
    return this.leading !== undefined;
  }

  /** The leading replica; undefined while this broker does not lead. */
  get leading(): LeadingReplica | undefined {
    return this.#role?.role === 'leader' ? this.#role : undefined;
  }

  /** The following replica; undefined while this broker does not follow. */
  get following(): FollowingReplica | undefined {
    return this.#role?.role === 'follower' ? this.#role : undefined;
  }

  get hasLeader(): boolean {
    return this.#image.leader !== -1;
  }

  get isInSync(): boolean {
    return this.inSyncReplicas.includes(this.#context.self);
  }

  /** Whether a move is adding this replica, and it is neither in sync nor eligible as the leader. */
  get isUnfinishedCopy(): boolean {
    return this.#isBeingAdded && !this.isInSync && !this.#image.elr.includes(this.#context.self);
  }

  /** Whether the metadata names this broker as the leader. Its role may not have begun yet. */
  get isToLead(): boolean {
    return this.#closedBy === undefined && this.#image.leader === this.#context.self;
  }

  /** On a follower: the error with which the leader rejected its latest fetch. */
  get leaderError(): Failure | undefined {
    return this.following?.leaderError;
  }

  get inSyncReplicas(): readonly BrokerId[] {
    return this.leading?.inSyncReplicas ?? this.#image.isr;
  }

  /**
   * The current leader and its epoch. Undefined if this broker is an isolated leader, because another one may
   * lead by now.
   */
  get leaderHint(): LeaderHint | undefined {
    if (this.isolation !== undefined) return undefined;
    return { leaderId: this.#image.leader, leaderEpoch: this.#image.leaderEpoch };
  }

  /**
   * The error for new data while this leader is isolated, i.e. has lost the controller for a whole session
   * timeout.
   */
  get isolation(): Failure | undefined {
    if (this.leading?.isIsolated !== true) return undefined;
    return failure(
      'NOT_LEADER_OR_FOLLOWER',
      `broker ${this.#context.self} has lost its connection to the controller: ${partitionName(this.topic, this.index)} may have another leader`,
    );
  }

  /** Checks that the replica is open, and the client's leader epoch against the metadata (KIP-320). */
  checkEpoch(currentLeaderEpoch: LeaderEpoch | undefined): Failure | undefined {
    if (this.#closedBy !== undefined) return this.#closedBy;
    const { leaderEpoch } = this.#image;
    if (currentLeaderEpoch === undefined || currentLeaderEpoch === leaderEpoch) return undefined;
    const name = partitionName(this.topic, this.index);
    if (currentLeaderEpoch < leaderEpoch) {
      return failure(
        'FENCED_LEADER_EPOCH',
        `leader epoch ${currentLeaderEpoch} of ${name} has ended, the current one is ${leaderEpoch}: refresh the metadata`,
      );
    }
    return failure(
      'UNKNOWN_LEADER_EPOCH',
      `this broker does not know leader epoch ${currentLeaderEpoch} of ${name} yet, only ${leaderEpoch}: try again`,
    );
  }

  /** Like `checkEpoch`, and checks that this broker leads. */
  checkLeader(currentLeaderEpoch: LeaderEpoch | undefined): Failure | undefined {
    const error = this.checkEpoch(currentLeaderEpoch);
    if (error !== undefined) return error;
    const { leader } = this.#image;
    if (leader === this.#context.self && this.isLeader) return undefined;
    const name = partitionName(this.topic, this.index);
    if (leader === this.#context.self) {
      return failure('LEADER_NOT_AVAILABLE', `this broker is becoming the leader of ${name}: try again`);
    }
    return leader === -1
      ? failure('LEADER_NOT_AVAILABLE', `${name} has no leader at the moment`)
      : failure('NOT_LEADER_OR_FOLLOWER', `the leader of ${name} is broker ${leader}`);
  }

  /**
   * Why records cannot be appended with these acks. The caller must have checked leadership in the same turn.
   */
  checkAppend(acks: AcksLevel): Failure | undefined {
    const error = this.leading?.checkAppend(acks);
    return error === undefined ? undefined : this.#withName(error);
  }

  /** Returns KAFKA_STORAGE_ERROR if full disks keep the partition from accepting new records. */
  checkRoom(): Failure | undefined {
    return checkRoomToProduce(this.#context, this.#image, this.#settings);
  }

  /**
   * Appends as the leader. The caller must have checked leadership in the same turn, and must not change
   * `bytes` afterwards.
   */
  append(
    bytes: Uint8Array,
    batches: readonly ValidatedBatch[],
    { mayExceedSegment, scheduledCount = 0, skipBuffer }: LeaderAppendOptions = {},
  ): SuccessfulAppend | Failure {
    invariant(this.isLeader, 'only the leader appends', { topic: this.topic, partition: this.index });
    const appended = this.localLog.append(bytes, batches, {
      leaderEpoch: this.#image.leaderEpoch,
      origin: 'leader',
      handOver: true,
      mayExceedSegment,
      skipBuffer,
    });
    if (appended.ok && !appended.duplicate) {
      const endOffset = offsetAfter(appended.lastOffset);
      this.#waiters.appended(endOffset, bytes.length, appended.written);
      for (const listener of this.appendListeners) listener(bytes, batches, appended);
      if (scheduledCount > 0)
        this.#leaderships.scheduled?.(
          this,
          { baseOffset: appended.baseOffset, endOffset },
          scheduledCount,
          batches[0]!,
        );
    }
    return appended;
  }

  /**
   * Appends the marker that ends a transaction. The caller must have checked leadership in the same turn.
   * Errors: those of `append`, INVALID_PRODUCER_EPOCH and TRANSACTION_COORDINATOR_FENCED.
   */
  appendMarker({ committed, transactionVersion, ...marker }: TransactionMarker): SuccessfulAppend | Failure {
    const error = this.log.producers.checkMarker({ ...marker, isStrict: transactionVersion === 2 });
    if (error !== undefined) return this.#withName(error);
    const type = committed ? 'commit' : 'abort';
    const bytes = buildEndTxnBatch({ ...marker, type, timestampMs: this.#context.clock.wallMs() });
    return this.append(bytes, [{ at: 0, ...readBatchHeader(bytes) }]);
  }

  /**
   * Calls `done`, possibly at once, when everything below `endOffset` is committed, or with the reason why
   * that is unknown.
   */
  onCommitted(endOffset: Offset, done: (failed: Failure | undefined) => void): void {
    if (this.#closedBy !== undefined) done(this.#closedBy);
    else if (this.highWatermark >= endOffset) done(this.#afterAppend());
    else {
      const { isolation } = this;
      if (isolation === undefined) this.#waiters.wait(endOffset, done);
      else done(isolation);
    }
  }

  watch(watcher: PartitionWatcher): void {
    this.#watchers.add(watcher);
  }

  unwatch(watcher: PartitionWatcher): void {
    this.#watchers.delete(watcher);
  }

  /** Applies new metadata and settings. */
  update(image: PartitionImage, settings: TopicSettings): void {
    if (this.#closedBy !== undefined) return;
    const before = this.#image;
    if (settings.isRemoteDeleted === true || this.#settings.isRemoteDeleted === true)
      this.localLog.thinning.clearOffloadedEnd();
    if (image === before && settings === this.#settings) return;
    if (settings !== this.#settings) {
      const hasNewAccessMode = settings.accessMode !== this.#settings.accessMode;
      this.#settings = settings;
      this.log.mayLackUploads &&= isUploading(settings);
      if (hasNewAccessMode) this.#watchers.invalidate();
    }
    this.#image = image;
    if (before.leader === image.leader && before.leaderEpoch === image.leaderEpoch) {
      this.#configureLog();
      if (image.leader === this.#context.self) this.#observeIsr(before.isr, image.isr);
      else if (before.isr !== image.isr && !this.isInSync) this.#watchers.invalidate();
      this.leading?.metadataChanged(image, this.#leaderSettings);
      return;
    }
    const gone = failure(
      'NOT_LEADER_OR_FOLLOWER',
      `the leader of ${partitionName(this.topic, this.index)} changed before the batch was committed`,
    );
    this.#leaveRole(failure('FENCED_LEADER_EPOCH', `leader epoch ${before.leaderEpoch} has ended`));
    this.#waiters.fail(gone);
    // This follows the end of the role, so that the leader of a finished move hears of no unsynced records.
    this.#configureLog();
    // The replicas that have left may have been the only ones that had synced.
    if (before.replicas.some((id) => !image.replicas.includes(id))) this.localLog.requestSync();
    this.#change();
    this.#watchers.invalidate();
  }

  /**
   * A replica that a move adds acknowledges only synced records, with any `flush.policy`. The old copy may be
   * the only one on a disk, and goes as soon as the new one is in sync.
   */
  #configureLog(): void {
    const { log: config } = this.#settings;
    const mustSync = this.#isBeingAdded && config.flushPolicy !== 'ack';
    if (mustSync) this.localLog.updateConfig({ ...config, flushPolicy: 'ack' });
    else if (this.localLog.config !== config) this.localLog.updateConfig(config);
  }

  get #isBeingAdded(): boolean {
    return this.#image.addingReplicas.includes(this.#context.self);
  }

  #observeIsr(before: readonly BrokerId[], now: readonly BrokerId[]): void {
    const { observer } = this.#context;
    if (observer === undefined || before === now) return;
    const removed = before.filter((id) => !now.includes(id));
    const isPlanned = (id: BrokerId): boolean =>
      this.#context.brokers(id)?.inControlledShutdown === true || !this.#image.replicas.includes(id);
    if (removed.length > 0) observer.isrChanged(removed.every(isPlanned) ? 'shrunk-as-planned' : 'shrunk');
    if (now.some((id) => !before.includes(id))) observer.isrChanged('expanded');
  }

  /** Called when a broker was registered, fenced, unfenced or began to shut down. */
  brokersChanged(): void {
    this.leading?.metadataChanged(this.#image, this.#leaderSettings);
  }

  /**
   * Called when the log start offset advanced. Wakes readers below it and tells followers to delete the same
   * records.
   */
  logStartMoved(): void {
    this.#role?.logStartMoved();
    this.#watchers.invalidate();
  }

  /** Called when the state of the remote log has changed in the metadata, before `update`. */
  remoteLogChanged(): void {
    const { logStartOffset } = this.log;
    this.#readRemoteLog();
    if (this.log.logStartOffset !== logStartOffset) this.#watchers.invalidate();
  }

  #readRemoteLog(): void {
    const { topicId, index: partition } = this;
    const state = this.#context.image().remoteLog(topicId, partition);
    this.log.remote = state && { topicId, partition, state };
  }

  /**
   * Stops serving because the topic is deleted or the node is closing. All waiting requests fail with `why`.
   */
  close(why: Failure): void {
    if (this.#closedBy !== undefined) return;
    this.#closedBy = why;
    this.#leaveRole(why);
    this.#waiters.fail(why);
    this.#watchers.invalidate();
  }

  /**
   * How long the cleaner keeps tombstones and transaction markers for other replicas. It only cleans
   * committed records, which all in-sync replicas have. Followers wait, too, because they can become the
   * leader. If the metadata is outdated or the time runs out, the replica that has missed them copies the
   * partition again.
   */
  get #purgeDelayMs(): number {
    const { inSyncReplicas } = this;
    if (this.#image.replicas.every((id) => inSyncReplicas.includes(id))) return 0;
    return this.leading?.hasFollowerCatchingUp === true ? NO_LIMIT : this.#context.settings.purgeWaitMs;
  }

  get #leaderSettings(): LeaderSettings {
    return {
      minInsyncReplicas: this.#settings.minInsyncReplicas(establishedReplicaCount(this.#image)),
      replicaLagTimeMaxMs: this.#context.settings.lagTimeMaxMs,
    };
  }

  #leaveRole(why: Failure): void {
    const role = this.#role;
    if (role === undefined) return;
    this.#keptHighWatermark = role.highWatermark;
    this.#role = undefined;
    if (role.role === 'leader') {
      this.log.mayLackUploads = false;
      role.end(why);
      this.#leaderships.ended(this, role);
    } else role.end();
  }

  /**
   * Waits until the log has no write or truncation in progress, and then begins the role of the current
   * leader epoch.
   */
  #change(): void {
    const log = this.localLog;
    // A broker that skips metadata can find a replica being added that has already acknowledged without a
    // sync.
    const mustSync = this.#isBeingAdded && log.flushedOffset < log.acknowledgeableEndOffset;
    if (log.isQuiet && !mustSync) {
      this.#takeRole();
      return;
    }
    const { leaderEpoch } = this.#image;
    (mustSync ? log.quiet().then(() => log.flush()) : log.quiet()).then(
      () => {
        if (this.#image.leaderEpoch === leaderEpoch && this.#role === undefined) this.#takeRole();
      },
      // If this wait fails, the log directory is offline and the process ends.
      (cause: unknown) => this.#context.onError(cause, `taking a role in ${this.log.name}`),
    );
  }

  #takeRole(): void {
    const { leader, leaderEpoch } = this.#image;
    const { self } = this.#context;
    if (this.#closedBy !== undefined || leader === -1) return;
    invariant(
      this.#role === undefined && !this.localLog.isTruncating,
      'a role begins after the previous one and its truncation have ended',
      { name: this.log.name, leaderEpoch },
    );
    if (leader === self && this.log.conflictsWithRemote(this.#image.leaderRecoveryState === 'recovering')) {
      this.#restartAtRemoteEnd();
      return;
    }
    const { localLog: log, topicId, index } = this;
    const copy = this.#context.image().restoredPartition(topicId, index)?.copy;
    if (leader === self && copy !== undefined && log.nextOffset < restoredEndOffset(copy)) {
      this.#download(copy);
      return;
    }
    const shared = { context: this.#context, topicId, index, log, highWatermark: this.#boundHighWatermark() };
    if (leader === self) {
      const role = new LeadingReplica({
        image: this.#image,
        settings: this.#leaderSettings,
        isRepairTarget: (follower) => isRepairTarget(this.#image, follower),
        isThrottled: () => isThrottledReplica(this.#settings.leaderThrottled, index, self),
        onHighWatermark: (from) => this.#highWatermarkMoved(role, from),
        onShortfall: (why) => this.#onUnderMinIsr(this.#withName(why)),
        onIsolation: () => this.#isolationChanged(role),
        ...shared,
      });
      this.#role = role;
      this.log.mayLackUploads = isUploading(this.#settings);
      role.begin();
      this.#context.exchange.rolesChanged();
      this.#leaderships.began(this, role);
    } else {
      const onLogStart = (): void => {
        this.#watchers.invalidate();
        // The role may have changed while the records were being deleted. Tell the new role, so that the new
        // leader learns of the start offset, too.
        if (this.#role !== role) this.#role?.logStartMoved();
      };
      const role = new FollowingReplica({
        leader,
        leaderEpoch,
        codecs: this.#codecs,
        isThrottled: () =>
          (isRepairTarget(this.#image, self) ||
            isThrottledReplica(this.#settings.followerThrottled, index, self)) &&
          !this.#image.isr.includes(self),
        isRepairTarget: () => isRepairTarget(this.#image, self),
        checkRoom: () => checkRoomToCopy(this.#context, this.#image, this.#settings, this.topic),
        onLogStart,
        onInterrupted: () => this.#watchers.invalidate(),
        onAppendForConsumers: (endOffset, bytes, written) =>
          this.#waiters.appended(endOffset, bytes, written),
        onHighWatermark: () => this.#followerAdvanced(),
        ...shared,
      });
      this.#role = role;
      role.begin();
    }
  }

  /**
   * Completes the log from the backup, and then begins the role. Until then, the partition serves no
   * requests.
   */
  #download(copy: RestoredCopy): void {
    const { leaderEpoch } = this.#image;
    const isWanted = (): boolean => this.isToLead && this.#image.leaderEpoch === leaderEpoch;
    this.#restorer().download(this, copy, isWanted, () => {
      if (isWanted()) this.#change();
    });
  }

  /** Replaces the local log with an empty one that continues the remote log, and then begins the role. */
  #restartAtRemoteEnd(): void {
    const { clock, settings, onError } = this.#context;
    const { leaderEpoch } = this.#image;
    const resume = (): void => {
      if (this.#image.leaderEpoch === leaderEpoch && this.#role === undefined) this.#change();
    };
    this.#keptHighWatermark = 0 as Offset;
    this.localLog.truncateFullyAndStartAt(this.log.minEndOffset).then(resume, (cause: unknown) => {
      if (isCausedByFullDisk(cause)) clock.setTimer(settings.backoffMs, resume);
      else onError(cause, `continuing the remote log of ${this.log.name}`);
    });
  }

  /** The last known high watermark, limited to the offsets in the log. */
  #boundHighWatermark(): Offset {
    const { nextOffset } = this.localLog;
    // Offsets below the start of the partition were committed, so a leader raises its high watermark to that
    // start. A follower uses only the start of its local log, because it may have diverging records at the
    // deleted offsets.
    const logStartOffset = this.isToLead ? this.log.localLogStartOffset : this.localLog.logStartOffset;
    const bounded = Math.min(Math.max(this.#keptHighWatermark, logStartOffset), nextOffset);
    return bounded as Offset;
  }

  #highWatermarkMoved(role: LeadingReplica, from: Offset): void {
    if (this.#role !== role) return;
    const bytes = this.#waiters.passed(role.highWatermark, () => this.#afterAppend());
    // The byte count is complete only if the high watermark was already within this leader's epoch, because
    // appends of earlier leaders are not tracked.
    this.#watchers.becameReadable(bytes, from >= role.epochStartOffset);
  }

  /**
   * Wakes readers after a follower's high watermark has advanced. A follower tracks the sizes of its appends
   * only while it has consumers. Without these sizes, all watchers must read again.
   */
  #followerAdvanced(): void {
    if (this.#waiters.spanCount === 0) this.#watchers.invalidate();
    else {
      const bytes = this.#waiters.passed(this.highWatermark, () => undefined);
      this.#watchers.becameReadable(bytes, bytes > 0);
    }
  }

  #isolationChanged(role: LeadingReplica): void {
    const { isolation } = this;
    if (this.#role !== role || isolation === undefined) return;
    this.#onUnderMinIsr(isolation);
    this.#watchers.invalidate();
  }

  #onUnderMinIsr(why: Failure): void {
    this.#waiters.reject(why);
    this.#watchers.underMinIsr(why);
  }

  /**
   * The ISR may have shrunk below the minimum between append and commit. The outcome is then unknown (KIP-966
   * §minISR).
   */
  #afterAppend(): Failure | undefined {
    const failed = this.leading?.checkCommitted();
    return failed === undefined ? undefined : this.#withName(failed);
  }

  #withName(failed: Failure): Failure {
    return { ...failed, message: `${partitionName(this.topic, this.index)}: ${failed.message}` };
  }
}

const isUploading = ({ tiering }: TopicSettings): boolean => tiering?.isCopyDisabled === false;

export const offsetAfter = (lastOffset: Offset): Offset => (lastOffset + 1) as Offset;
