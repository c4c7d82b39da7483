// Entry point for the partitions on this node: the write path, fetch, offsets, DeleteRecords and
// descriptions. Follows the metadata image and schedules retention, cleaning and checkpoints on the Clock
// port. The request paths are in their own files; this one connects them and sets their limits.

import { PeriodicTask, TokenBucket } from '@tidemark/async';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import {
  failure,
  type BufferPool,
  type Failure,
  INTERNAL_TOPICS,
  isFailure,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { validateBatches, type ValidatedBatch } from '@tidemark/record';
import { CoordinatorLogCleaner, defaultCoordinatorLogLimits } from './coordinator-log-cleaner.ts';
import { BatchTrimmer } from './fetch/batch-trimmer.ts';
import { FetchPurgatory } from './fetch/fetch-purgatory.ts';
import { FetchSession } from './fetch/fetch-session.ts';
import { FetchPath, type PendingFetch } from './fetch/fetch.ts';
import { FilteredReader } from './fetch/filtered-reader.ts';
import { PositionReader } from './fetch/position-reader.ts';
import { RackAwareReader } from './fetch/rack-aware-reader.ts';
import { HostedPartitions, type LogOpenFailure } from './hosted-partitions.ts';
import { IsolationMonitor } from './isolation-monitor.ts';
import { OfflineReplicas, REPORT_OFFLINE_MS } from './offline-replicas.ts';
import { deleteRecords, endOfEpoch, listOffset } from './partition-queries.ts';
import type { Partition, LeadershipListener, LogRestorer } from './partition.ts';
import { waitForCommit } from './produce/acknowledgement.ts';
import { FirstSequenceValidator } from './produce/first-sequence-validator.ts';
import { appendInternal } from './produce/internal-append.ts';
import { ProducePath } from './produce/produce.ts';
import type { ProduceFeatures } from './produce/stages.ts';
import { TransactionVerifications, type VerificationGuard } from './produce/transaction-verifications.ts';
import type {
  TransactionMarker,
  TransactionPartition,
  TransactionPartitions,
  TransactionVerifier,
} from './produce/transactions.ts';
import { UnroutableRecords } from './produce/unroutable-records.ts';
import { ValidationQueue } from './produce/validation-queue.ts';
import { validationRules } from './produce/validation-rules.ts';
import type { WriteCheck } from './produce/write-intent.ts';
import type { RemoteTier } from './remote-tier.ts';
import { ReplicaCleanup } from './replica-cleanup.ts';
import { describeReplica } from './replica-description.ts';
import type { ReplicaManagerOptions } from './replica-manager-options.ts';
import { IsrProposals } from './replication/isr-proposals.ts';
import { LeadershipNotifier } from './replication/leadership-notifier.ts';
import { recordChecks } from './replication/record-checks.ts';
import type { ReplicaContext } from './replication/replica-context.ts';
import { ReplicaFetchSessions } from './replication/replica-fetch-sessions.ts';
import { ReplicaTicker } from './replication/replica-ticker.ts';
import { ReplicaVerifier } from './replication/replica-verifier.ts';
import type {
  DeleteRecordsOutcome,
  DeleteRecordsPartition,
  EpochEndOutcome,
  EpochEndPartition,
  FetchRequest,
  ListOffsetsOutcome,
  ListOffsetsPartition,
  PartitionAddress,
  ReplicaDescription,
  ResponseMemory,
} from './requests.ts';
import { ReplicaThinning } from './replica-thinning.ts';
import { RetentionFloors } from './retention-floors.ts';
import type { RetiredLogDescription } from './retired-logs.ts';
import { GroupRoutes } from './routing/group-routes.ts';
import { GroupSelectors } from './routing/group-selectors.ts';
import { removeStrayPartitions } from './stray-partitions.ts';

/**
 * Tick interval for time-based replication checks: `replica.lag.time.max.ms` divided by this number, within
 * the bounds below.
 */
const TICKS_IN_LAG_TIME = 20;
const MIN_TICK_MS = 10;
const MAX_TICK_MS = 250;
/** Interval for retrying logs that an operator can repair, e.g. because of missing permissions or files. */
const OPEN_AGAIN_MS = 10_000;
/** Interval of the isolation check, in ms. Isolation is also checked on every append and acknowledgement. */
const ISOLATION_CHECK_MS = 200;

export class ReplicaManager implements TransactionPartitions {
  readonly #options: ReplicaManagerOptions;
  readonly #hosted: HostedPartitions;
  readonly #proposals: IsrProposals;
  readonly #ticker: ReplicaTicker;
  readonly #leaderships = new LeadershipNotifier();
  readonly #exchange: ReplicaFetchSessions;
  readonly #quotas = { leader: new TokenBucket(), follower: new TokenBucket() };
  readonly #purgatory: FetchPurgatory;
  readonly #offline: OfflineReplicas;
  readonly #joins = new TransactionVerifications();
  readonly #firstSequences: FirstSequenceValidator;
  readonly #fetch: FetchPath;
  readonly #reader: RackAwareReader;
  readonly #tasks: PeriodicTask[] = [];
  readonly #isolation = new IsolationMonitor(() => this.#options.isIsolated());
  readonly #cutOff = new IsolationMonitor(() => this.#options.isCutOff());
  #unfollow: () => void = () => undefined;
  #remoteTier: RemoteTier | undefined;
  #restorer: LogRestorer | undefined;
  #isClosed = false;
  /** The pool for batches on their way to the log. */
  readonly buffers: BufferPool;
  readonly unroutable: UnroutableRecords;
  /** What retention, compaction and DeleteRecords must keep. */
  readonly floors: RetentionFloors;
  readonly thinning: ReplicaThinning;
  readonly routes = new GroupRoutes(() => this.image);
  readonly groupSelectors = new GroupSelectors(() => this.image, this.routes);
  readonly trimmer: BatchTrimmer;
  readonly positions: PositionReader;
  /**
   * Cache of each topic's `max.message.bytes` for one metadata image. Resolving the settings of a topic is
   * too slow to do for each batch.
   */
  #batchLimits: { readonly image: MetadataImage; readonly byTopic: Map<TopicName, number> } | undefined;

  constructor(options: ReplicaManagerOptions) {
    const { self, brokerEpoch, clock, listening, limits, replication, onError } = options;
    this.#options = options;
    const { lagTimeMaxMs, requestTimeoutMs } = replication;
    this.#proposals = new IsrProposals({
      self,
      brokerEpoch,
      requestTimeoutMs,
      submit: options.submit,
      onError,
    });
    const tickMs = Math.min(MAX_TICK_MS, Math.max(MIN_TICK_MS, Math.floor(lagTimeMaxMs / TICKS_IN_LAG_TIME)));
    this.#ticker = new ReplicaTicker(listening, tickMs);
    this.#exchange = new ReplicaFetchSessions({
      brokerEpoch,
      clock,
      listening,
      buffers: options.logManager.buffers,
      channel: options.peers,
      quota: this.#quotas.leader,
      settings: replication,
      find: (topicId, index, leaderEpoch) => this.#hosted.findLeading(topicId, index, leaderEpoch),
      onError,
    });
    const verifier = new ReplicaVerifier({
      clock,
      requests: options.requests,
      requestTimeoutMs,
      findLog: (request) => {
        const partition = this.#hosted.find({ ...request, topic: undefined });
        return isFailure(partition) ? undefined : partition.localLog;
      },
      onError,
    });
    const context: ReplicaContext = {
      self,
      brokerEpoch,
      clock,
      listening,
      settings: replication,
      brokers: (id) => this.#hosted.image.broker(id),
      image: () => this.#hosted.image,
      remoteTier: () => this.#remoteTier!,
      exchange: this.#exchange,
      proposals: this.#proposals,
      ticker: this.#ticker,
      verifier,
      quotas: this.#quotas,
      space: options.logManager.space,
      isIsolated: () => this.#isolation.sample(),
      isLinkCut: options.isLinkCut,
      observer: options.observer,
      onError,
    };
    const find = (address: PartitionAddress): Partition | Failure => this.#hosted.find(address);
    this.#hosted = new HostedPartitions({
      checkRecords: recordChecks({ ...context, requests: options.requests }, requestTimeoutMs, find),
      context,
      leaderships: this.#leaderships,
      restorer: () => this.#restorer!,
      codecs: options.codecs,
      logManager: options.logManager,
      image: options.metadata.image,
      settings: options.settings,
      maxReplicas: options.maxReplicas ?? (() => Infinity),
      formerProducersEnd: (topic) => this.#firstSequences.formerProducersEnd(topic),
      onError: (cause, partition) => options.onError(cause, `partition ${partition}`),
    });
    this.#isolation.onChange(() => {
      for (const { leading } of this.#hosted.all()) leading?.checkIsolation();
    });
    this.#offline = new OfflineReplicas({
      self,
      brokerEpoch,
      requestTimeoutMs,
      submit: options.submit,
      onError,
      image: () => this.#hosted.image,
      offline: () => this.#hosted.unopened(),
      open: () => this.#hosted.all(),
    });
    this.floors = new RetentionFloors({ clock, find, image: () => this.image });
    this.thinning = new ReplicaThinning({ clock, find, floors: this.floors, onError: options.onError });
    this.buffers = options.logManager.buffers;
    this.#purgatory = new FetchPurgatory(clock, limits.maxWaitingFetches);
    this.#firstSequences = new FirstSequenceValidator(clock, () => this.image);
    this.#leaderships.follow({
      began: ({ log }) => log.producers.boundForgotten(this.image.nextProducerId),
      ended: () => undefined,
    });
    this.unroutable = this.#newUnroutableRecords();
    this.trimmer = new BatchTrimmer(clock, options.codecs, options.batchWorker);
    const filtered = new FilteredReader(this.groupSelectors, this.trimmer);
    this.#reader = new RackAwareReader(context, filtered);
    this.positions = new PositionReader(context, filtered, this.groupSelectors, options.readBarrier);
    this.#fetch = new FetchPath(
      find,
      this.#purgatory,
      limits.maxFetchBytes,
      options.readBarrier,
      this.#reader,
      clock,
    );
  }

  /**
   * Opens the partitions in the current image, removes the other ones that this broker has created, and
   * follows the image until `close`.
   */
  async start(): Promise<void> {
    const { clock, intervals, metadata, onError } = this.#options;
    await removeStrayPartitions(this.#options, this.#hosted, () => this.#isClosed);
    if (this.#isEnded()) return;
    this.#unfollow = metadata.onImage((image) => {
      this.#setQuotas(image);
      this.#hosted.apply(image);
    });
    this.#setQuotas(metadata.image);
    this.#hosted.apply(metadata.image);
    await this.#hosted.settled();
    if (this.#isEnded()) return;
    // Ask at once, because a retired log is truncated if this broker gets the replica back.
    this.#hosted.retired.askLeaders();
    const every = (intervalMs: number | (() => number), doing: string, run: () => Promise<void>): void => {
      this.#tasks.push(new PeriodicTask(clock, intervalMs, run, (cause) => onError(cause, doing)));
    };
    const cleanup = new ReplicaCleanup(this.#options, this);
    every(intervals.retentionMs, 'retention', () => cleanup.retain());
    const { cleanMs } = intervals;
    if (cleanMs !== Infinity) {
      const backoffMs = (): number => (typeof cleanMs === 'number' ? cleanMs : cleanMs(metadata.image));
      every(backoffMs, 'cleaning', () => cleanup.clean());
      const limits = { ...defaultCoordinatorLogLimits, ...this.#options.coordinatorLogs };
      const cleaner = new CoordinatorLogCleaner({ clock, limits, floors: this.floors, backoffMs, onError });
      every(limits.checkMs, 'cleaning internal topics', () =>
        cleaner.run(INTERNAL_TOPICS.flatMap((topic) => this.#hosted.ofTopic(topic))),
      );
    }
    every(intervals.checkpointMs, 'checkpoint', () => this.#options.logManager.checkpoint());
    every(intervals.highWatermarkMs, 'high watermark checkpoint', () => this.#saveHighWatermarks());
    every(REPORT_OFFLINE_MS, 'checking for replicas that are damaged or not open', () => {
      for (const { repair } of this.#hosted.all()) repair.check();
      this.#offline.report();
      this.#hosted.retired.release();
      this.#hosted.retired.askLeaders();
      return Promise.resolve();
    });
    every(OPEN_AGAIN_MS, 'opening replicas again', () => {
      this.#hosted.openAgain('later');
      return Promise.resolve();
    });
    every(ISOLATION_CHECK_MS, 'looking for the controller', () => {
      this.#isolation.poll();
      this.#cutOff.poll();
      return Promise.resolve();
    });
  }

  /** The image that the partitions have applied. Requests are served from it. */
  get image(): MetadataImage {
    return this.#hosted.image;
  }

  /**
   * Creates the write path. This is separate from the constructor, because the features need the partitions
   * first. A broker must have only one write path, because that is what keeps requests in order.
   */
  createProducePath(features: ProduceFeatures): ProducePath {
    const { batchWorker, clock, codecs, limits, observer } = this.#options;
    return new ProducePath({
      ...features,
      clock,
      codecs,
      limits,
      observer,
      image: () => this.image,
      find: (address) => this.#hosted.find(address),
      validations: batchWorker && new ValidationQueue(clock, batchWorker),
      unroutable: this.unroutable,
      joins: this.#joins,
      firstSequences: this.#firstSequences,
    });
  }

  /** Returns `max.message.bytes`, also for a topic without a replica here. */
  maxBatchBytes(topic: TopicName): number {
    const { image } = this.#options.metadata;
    if (this.#batchLimits?.image !== image) this.#batchLimits = { image, byTopic: new Map() };
    const { byTopic } = this.#batchLimits;
    if (!byTopic.has(topic)) byTopic.set(topic, this.#options.settings(image, topic).maxBatchBytes);
    return byTopic.get(topic)!;
  }

  /**
   * The error with which Produce would reject the batches, also for a topic without a replica here.
   * `addedBytes` do not count against `max.message.bytes`.
   */
  validate(topic: TopicName, bytes: Uint8Array, addedBytes: number): Failure | undefined {
    const { clock, codecs, limits, metadata } = this.#options;
    const settings = this.#options.settings(metadata.image, topic);
    const request = { settings, sizeBytes: bytes.length, addedBytes, nowMs: clock.wallMs() };
    const valid = validateBatches(bytes, validationRules({ clock, codecs, limits }, request));
    return valid.ok ? undefined : valid;
  }

  /** Call this before a tiered partition is opened. */
  useRemoteTier(tier: RemoteTier): void {
    this.#remoteTier = tier;
  }

  /** Call this before a restored partition is opened. */
  useRestorer(restorer: LogRestorer): void {
    this.#restorer = restorer;
  }

  appendMarker(
    { topic, topicId, partition: index }: TransactionPartition,
    marker: TransactionMarker,
    timeoutMs: number,
  ): Promise<Failure | undefined> {
    const partition = this.#hosted.find({ topic, topicId, partition: index });
    if (isFailure(partition)) return Promise.resolve(partition);
    const error = partition.checkLeader(undefined) ?? partition.checkAppend('all');
    if (error !== undefined) return Promise.resolve(error);
    this.#joins.ending(partition, marker);
    const appended = partition.appendMarker(marker);
    if (!appended.ok) return Promise.resolve(appended);
    return waitForCommit(partition, appended, { clock: this.#options.clock, timeoutMs });
  }

  /**
   * Adds a partition to a transaction before the broker itself appends a transactional batch to it. See
   * `TransactionVerifications.admit`.
   */
  joinTransaction(
    partition: Partition,
    batches: readonly ValidatedBatch[],
    transactionalId: string,
    verifier: TransactionVerifier,
  ): Failure | Promise<VerificationGuard> | undefined {
    return this.#joins.admit(partition, batches, { transactionalId, supportsJoin: true }, verifier);
  }

  /** Appends a batch of an `InternalProducer`, which has validated it. */
  appendAccepted(
    address: PartitionAddress,
    bytes: Uint8Array,
    timeoutMs: number,
    checkForwarding: WriteCheck,
  ): Promise<Failure | undefined> {
    const partition = this.#hosted.find(address);
    if (isFailure(partition)) return Promise.resolve(partition);
    const error = partition.checkLeader(undefined) ?? partition.checkAppend('all');
    if (error !== undefined) return Promise.resolve(error);
    const { clock, codecs } = this.#options;
    const { unroutable } = this;
    const appended = appendInternal(partition, bytes, {
      codecs,
      nowMs: clock.wallMs(),
      unroutable,
      checkForwarding,
    });
    if (!appended.ok) return Promise.resolve(appended);
    return waitForCommit(partition, appended, { clock, timeoutMs });
  }

  fetch(request: FetchRequest): PendingFetch {
    return this.#fetch.fetch(request);
  }

  /** Only readers within the node have no `memory`. */
  openFetchSession(memory?: ResponseMemory): FetchSession {
    return new FetchSession(
      (address) => this.#hosted.find(address),
      this.#options.clock,
      memory,
      this.#options.limits.maxPartitionsPerStream,
      this.#options.readBarrier,
      this.#reader,
    );
  }

  listOffsets(requests: readonly ListOffsetsPartition[]): Promise<readonly ListOffsetsOutcome[]> {
    return Promise.all(
      requests.map((each) => listOffset(this.#hosted.find(each.address), each, this.routes)),
    );
  }

  offsetForLeaderEpoch(requests: readonly EpochEndPartition[]): readonly EpochEndOutcome[] {
    return requests.map((each) => endOfEpoch(this.#hosted.find(each.address), each));
  }

  /** The idempotent producers of a partition. Any replica can respond. */
  producers(address: PartitionAddress): Partition['log']['producers']['all'] | Failure {
    const partition = this.#hosted.find(address);
    return isFailure(partition) ? partition : partition.log.producers.all;
  }

  deleteRecords(
    requests: readonly DeleteRecordsPartition[],
    timeoutMs: number,
  ): Promise<readonly DeleteRecordsOutcome[]> {
    const { clock, submit } = this.#options;
    const image = () => this.image;
    const limit = { clock, submit, image, timeoutMs, floors: this.floors, tier: this.#remoteTier };
    return Promise.all(requests.map((each) => deleteRecords(this.#hosted.find(each.address), each, limit)));
  }

  /**
   * Whether this broker has lost contact with the cluster. Its image stays outdated, so clients should use
   * another broker. A pause of this process alone does not cause that.
   */
  get isCutOff(): boolean {
    return this.#options.isCutOff();
  }

  /** Calls the listener when the broker becomes cut off. Returns an unsubscribe function. */
  onCutOff(listener: () => void): () => void {
    // Sample the state that the caller has just seen, so that the monitor reports any change from it.
    this.#cutOff.sample();
    return this.#cutOff.onChange((isCutOff) => {
      if (isCutOff) listener();
    });
  }

  /** An open local partition. For external observers such as checkers. */
  partition(topic: string, index: PartitionIndex): Partition | undefined {
    const found = this.#hosted.find({ topic: topic as TopicName, topicId: undefined, partition: index });
    return isFailure(found) ? undefined : found;
  }

  /** An open local partition, or why it cannot be used. The caller checks the leadership. */
  findPartition(address: PartitionAddress): Partition | Failure {
    return this.#hosted.find(address);
  }

  findTopic(name: TopicName | undefined, id: TopicId | undefined): TopicImage | Failure {
    return this.#hosted.findTopic(name, id);
  }

  /** Describes all local replicas, or those of the given topics. */
  describeReplicas(topics?: ReadonlySet<string>): readonly ReplicaDescription[] {
    const descriptions: ReplicaDescription[] = [];
    for (const partition of this.#hosted.all()) {
      if (topics !== undefined && !topics.has(partition.topic)) continue;
      descriptions.push(describeReplica(partition));
    }
    return descriptions;
  }

  /** The replicas that are open now. */
  get partitions(): readonly Partition[] {
    return [...this.#hosted.all()];
  }

  /** The total size of all open replicas. */
  get sizeBytes(): number {
    let sum = 0;
    for (const { localLog } of this.#hosted.all()) sum += localLog.sizeBytes;
    return sum;
  }

  /** Local replicas that failed to open, with the reason. */
  unopenedReplicas(topics?: ReadonlySet<string>): readonly LogOpenFailure[] {
    return [...this.#hosted.unopened()].filter(({ topic }) => topics === undefined || topics.has(topic));
  }

  /** The logs with records that this broker keeps although their replicas have moved away. */
  get retiredLogs(): readonly RetiredLogDescription[] {
    return this.#hosted.retired.describe();
  }

  /** Called when the disk may have space again. Retries logs that could not be opened for lack of it. */
  onDiskSpaceAvailable(): void {
    this.#hosted.openAgain('space-available');
  }

  /**
   * Calls the listener when leaderships begin and end. Call this before `start` to get all events. Returns an
   * unsubscribe function.
   */
  followLeaderships(listener: LeadershipListener): () => void {
    return this.#leaderships.follow(listener);
  }

  /** Resolves when the local partitions of the topic are open or have failed to open. */
  whenHosted(topicId: TopicId): Promise<void> {
    return this.#hosted.whenHosted(topicId);
  }

  /** Memory used by logs in bytes: tail caches and appends that are not written yet. */
  get logMemory(): { readonly tailBytes: number; readonly pendingBytes: number } {
    const { tailBytes, pendingBytes } = this.#options.logManager;
    return { tailBytes, pendingBytes };
  }

  get waitingFetches(): number {
    return this.#purgatory.waitingCount;
  }

  /**
   * Ends all long polls and rejects requests that queue for memory, for a shutdown. Appends in progress
   * continue.
   */
  drain(): void {
    this.#purgatory.close();
    this.positions.close();
  }

  /** Called when the disk failed. Fails all waiting requests and rejects new ones. */
  storageFailed(): void {
    this.#hosted.close(
      failure('KAFKA_STORAGE_ERROR', 'the log directory of this broker is offline because its disk failed'),
    );
  }

  /**
   * Fails all waiting requests and stops following the image. Can be called before `start` has finished. The
   * caller closes the log folder.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#options.logManager.stopBackgroundWork();
    this.thinning.close();
    this.#unfollow();
    this.drain();
    this.#hosted.close(failure('NOT_LEADER_OR_FOLLOWER', 'this broker is shutting down'));
    this.#exchange.close();
    this.#proposals.close();
    this.#ticker.close();
    await Promise.all(this.#tasks.map((task) => task.close()));
    await this.#hosted.settled();
    await this.#saveHighWatermarks();
  }

  /**
   * Returns `#isClosed`. It is a method so that TypeScript does not assume that the flag is unchanged after
   * an `await`.
   */
  #isEnded(): boolean {
    return this.#isClosed;
  }

  #newUnroutableRecords(): UnroutableRecords {
    const { codecs, settings } = this.#options;
    return new UnroutableRecords({
      codecs,
      settings,
      image: () => this.image,
      route: (topicId) => this.routes.current(topicId),
    });
  }

  #setQuotas(image: MetadataImage): void {
    const { leaderBytesPerSecond, followerBytesPerSecond } = this.#options.throttle(image);
    const nowMs = this.#options.clock.monotonicMs();
    this.#quotas.leader.setRate(leaderBytesPerSecond, nowMs);
    this.#quotas.follower.setRate(followerBytesPerSecond, nowMs);
  }

  async #saveHighWatermarks(): Promise<void> {
    const { logManager } = this.#options;
    const moved = new Map<string, Offset>();
    for (const { log, highWatermark } of this.#hosted.all()) {
      if (logManager.savedHighWatermark(log.name) !== highWatermark) moved.set(log.name, highWatermark);
    }
    if (moved.size > 0) await logManager.saveHighWatermarks(moved);
  }
}
