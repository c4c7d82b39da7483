// Fetches all assigned partitions and hands out the batches. Event-driven: each `reconcile` pass moves the
// affected partitions one step ahead, such as finding a position, validating it after a leader change
// (KIP-320) or fetching from a replica. After a failure, fetching resumes after the last record that arrived.
import { DeadlineTimer, partitionName, TidemarkError } from '@tidemark/core';
import { failureFromDetail } from '@tidemark/grpc';
import type { FetchPartitionResultOutput } from '@tidemark/messages';
import { AbortedFilter } from '@tidemark/record';
import type { Connections } from '../connection/connections.ts';
import type { Leader, PartitionInfo, TopicPartition } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import { LeaderBackoff } from '../metadata/leader-backoff.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { OffsetSpec } from '../metadata/offset-lookup.ts';
import { isStaleMetadataError } from '../metadata/stale-metadata.ts';
import type { ConsumerSettings } from '../settings/consumer-settings.ts';
import type { ConsumerMetrics } from './consumer-metrics.ts';
import type { ConsumerPartition } from './consumer-partition.ts';
import type { UnreadDeletion } from './deleted-records.ts';
import { FetchConnection, type FetchFilter } from './fetch-connection.ts';
import type { ResumedTruncation } from './log-truncation.ts';
import { PartitionErrors, isTopicLevelError } from './partition-errors.ts';
import { PositionManager, type CommittedOffsetLookup } from './position-manager.ts';
import { PrefetchWindow } from './prefetch-window.ts';
import { ReadReplicas } from './read-replicas.ts';
import { ReadyPartitions, type FetchedBatch } from './ready-partitions.ts';
import { StorageStalls, type StorageStallOptions } from './storage-stalls.ts';

export interface FetcherOptions extends StorageStallOptions {
  readonly settings: ConsumerSettings;
  readonly random: () => number;
  readonly metadata: ClusterMetadata;
  readonly connections: Connections;
  readonly calls: LeaderCalls;
  readonly metrics: ConsumerMetrics;
  readonly filter?: FetchFilter | undefined;
  /** Looks up the group's committed offsets. Undefined without a group. */
  readonly committed?: CommittedOffsetLookup | undefined;
  /** Called when a group starts reading the partition at its position. */
  readonly onGroupStart?: ((partition: ConsumerPartition) => void) | undefined;
  /** Called when a batch or an error becomes available. */
  readonly onUpdate: () => void;
  /** Called when the partition has found its position, has an error, or was moved or dropped. */
  readonly onPositionChange: (partition: ConsumerPartition) => void;
  /**
   * Called when records that were already read were truncated. The partition resumes at the point of
   * divergence.
   */
  readonly onTruncation: (truncation: ResumedTruncation) => void;
  /**
   * Called when records were deleted before they were read. The partition resumes at the log start offset.
   */
  readonly onDeletion: (deletion: UnreadDeletion) => void;
}

/**
 * A broker that cannot serve a partition rejects the fetch immediately. A fetch that was not rejected within
 * this time therefore counts as accepted.
 */
const REJECTION_MS = 1_000;

/**
 * If a handler blocks its partition for longer than this, the partition gives up its share of the prefetch
 * window; see `#drainIfSlow`.
 */
const SLOW_HANDLER_MS = 1_000;

/**
 * One pass starts to fetch at most this many partitions, and a later turn of the event loop continues.
 * Thousands of partitions would otherwise block the application's process.
 */
export const FETCHES_PER_PASS = 250;

export class Fetcher {
  readonly #options: FetcherOptions;
  readonly #partitions = new Map<string, ConsumerPartition>();
  readonly #ready: ReadyPartitions;
  readonly #connections = new Map<number, FetchConnection>();
  readonly #windows = new Map<number, PrefetchWindow>();
  readonly #brokerBackoffs = new Map<number, LeaderBackoff>();
  readonly #positions: PositionManager;
  readonly #replicas: ReadReplicas;
  readonly #errors: PartitionErrors;
  readonly #stalls: StorageStalls;
  readonly #stopListening: () => void;
  /** The partitions that the next pass visits, unless it visits all. */
  #due = new Set<ConsumerPartition>();
  #areAllDue = false;
  #scheduled = false;
  readonly #timer: DeadlineTimer;
  #closed = false;

  constructor(options: FetcherOptions) {
    this.#options = options;
    this.#errors = new PartitionErrors(options.metrics);
    this.#ready = new ReadyPartitions({
      metrics: options.metrics,
      checkCrcs: options.settings.checkCrcs,
      onBlocked: (partition) => {
        partition.blockedSinceMs = options.clock.monotonicMs();
        this.#timer.setAt(partition.blockedSinceMs + SLOW_HANDLER_MS);
      },
      onUsedUp: (partition) => this.schedule(partition),
      onCorrupt: (partition, error) => this.fail(partition, error),
    });
    this.#stalls = new StorageStalls(options);
    this.#replicas = new ReadReplicas(options.settings.rack, options.metadata, options.clock);
    this.#timer = new DeadlineTimer(options.clock, () => this.schedule());
    this.#positions = new PositionManager({
      settings: options.settings,
      calls: options.calls,
      committed: options.committed,
      wallMs: () => options.clock.wallMs(),
      topicId: (topic) => options.metadata.topic(topic)?.id,
      onGroupStart: options.onGroupStart ?? ((): void => undefined),
      onFound: (partition) => this.#resetBackoff(partition),
      onProblem: (partition, error) => this.#backOff(partition, error),
      fail: (partition, error) => this.fail(partition, error),
      moveTo: (partition, spec) => this.moveTo(partition, spec),
      onTruncation: (truncation) => {
        options.metrics.truncations += 1;
        options.onTruncation(truncation);
      },
      onDeletion: (deletion) => {
        options.metrics.offsetsDeletedUnread += deletion.count;
        options.onDeletion(deletion);
      },
      clear: (partition) => this.#clear(partition),
    });
    this.#stopListening = options.metadata.onChange(() => this.schedule());
    options.metadata.keepTopics(() => [...this.#partitions.values()].map(({ topic }) => topic));
  }

  get partitions(): Iterable<ConsumerPartition> {
    return this.#partitions.values();
  }

  partition({ topic, partition }: TopicPartition): ConsumerPartition | undefined {
    return this.#partitions.get(partitionName(topic, partition));
  }

  add(partition: ConsumerPartition): void {
    this.#partitions.set(partition.name, partition);
    this.schedule(partition);
  }

  drop(partition: ConsumerPartition): void {
    this.moveTo(partition, undefined);
    this.#partitions.delete(partition.name);
  }

  /** Moves the partition to a new position. */
  moveTo(partition: ConsumerPartition, spec: OffsetSpec | undefined): void {
    this.#clear(partition);
    this.#errors.clear(partition);
    partition.moveTo(spec);
    this.schedule(partition);
    this.#options.onPositionChange(partition);
  }

  /** Stops the partition with an error until the application seeks. Other partitions continue. */
  fail(partition: ConsumerPartition, error: TidemarkError): void {
    this.#errors.clear(partition);
    this.#errors.report(partition, error);
    partition.needsSeek = true;
    partition.busy = false;
    partition.detach();
    this.#clear(partition);
    this.#options.onUpdate();
    this.#options.onPositionChange(partition);
  }

  /** Makes the application's next call throw this error. */
  reportError(error: TidemarkError): void {
    this.#errors.reportError(error);
    this.#options.onUpdate();
  }

  /** Runs `reconcile` after the current task, for the partition that has changed, or else for all. */
  schedule(partition?: ConsumerPartition): void {
    if (partition === undefined) this.#areAllDue = true;
    else this.#due.add(partition);
    if (this.#scheduled || this.#closed) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      if (!this.#closed) this.#reconcile();
    });
  }

  /** Call this after the partition's chunks or its pause state changed. */
  refresh(partition: ConsumerPartition): void {
    if (partition.chunk === undefined || partition.paused) this.#ready.delete(partition);
    else this.#ready.add(partition);
    this.schedule(partition);
  }

  /**
   * Stops fetching a paused partition. Its batches are discarded if paused partitions hold more than half of
   * a broker's window, because they would withhold credit that other partitions need. They are fetched again
   * after `resume`.
   */
  freeUpSpace(partition: ConsumerPartition): void {
    partition.detach();
    if (partition.chunk === undefined) return;
    const paused = [...this.#partitions.values()].filter((each) => each.paused);
    const isCrowded = [...this.#windows.values()].some((window) => {
      const heldBytes = paused.reduce((sum, each) => sum + each.heldBytes(window), 0);
      return partition.heldBytes(window) > 0 && heldBytes * 2 > this.#options.settings.windowBytes;
    });
    if (!isCrowded) return;
    this.#clear(partition);
    partition.rewound();
  }

  /** Returns the next partition error that the application has not seen. Each error is returned once. */
  nextError(): TidemarkError | undefined {
    return this.#errors.next();
  }

  /**
   * Returns the next batch with records for the application, or with `withSkipped` the next one of any kind.
   * Undefined if there is none or `nextError` has an error.
   */
  take(withSkipped = false): FetchedBatch | undefined {
    return this.#ready.take(withSkipped);
  }

  close(): void {
    this.#closed = true;
    this.#stopListening();
    this.#timer.cancel();
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    this.#ready.clear();
  }

  #clear(partition: ConsumerPartition): void {
    this.#options.metrics.prefetchedBytes -= partition.clear();
    this.#ready.delete(partition);
  }

  #reconcile(): void {
    const now = this.#options.clock.monotonicMs();
    let startedCount = 0;
    const due = this.#areAllDue ? this.#partitions.values() : this.#due;
    this.#due = new Set();
    this.#areAllDue = false;
    for (const partition of due) {
      if (this.#partitions.get(partition.name) !== partition) continue;
      // Whether a slow partition must drain depends on the others, so each pass visits it.
      if (partition.blockedSinceMs !== undefined) this.#due.add(partition);
      const { positionId } = partition;
      this.#attend(partition, now);
      if (partition.positionId === positionId || ++startedCount < FETCHES_PER_PASS) continue;
      this.#timer.setAt(now);
      break;
    }
    this.#closeUnused();
  }

  #attend(partition: ConsumerPartition, now: number): void {
    if (partition.busy || partition.needsSeek) return;
    if (partition.paused) {
      partition.detach();
      return;
    }
    if (partition.blockedSinceMs !== undefined) this.#drainIfSlow(partition, partition.blockedSinceMs, now);
    partition.isDraining &&= partition.chunk !== undefined;
    if (partition.isDraining) return;
    const learnedAt = this.#options.metadata.learnedAt(partition.topic, partition.partition);
    const pausedUntilMs = partition.backoff.endsAt(now, learnedAt);
    if (pausedUntilMs !== undefined) {
      this.#timer.setAt(pausedUntilMs);
      return;
    }
    if (partition.rejection !== undefined) {
      // Deliver all records that have already arrived first. The reset triggers another pass.
      const isUsedUp = partition.chunk === undefined && !partition.inReading && !partition.inProcess;
      if (isUsedUp) this.#positions.reset(partition);
      return;
    }
    if (partition.position < 0) {
      void this.#positions.find(partition);
      return;
    }
    const { metadata } = this.#options;
    const info = metadata.partition(partition.topic, partition.partition);
    const replica = info && this.#replicas.select(partition, info);
    if (info === undefined || replica === undefined) {
      this.#seekLeader(partition);
      return;
    }
    if (info.leaderId < 0) metadata.refreshSoon();
    if (this.#isInOtherTopic(partition)) return;
    const { connection } = partition;
    if (connection?.brokerId === replica.id && partition.pushEpoch === info.leaderEpoch) return;
    // Also restart if only the leader epoch has changed, because the leader's log may differ from before
    // (KAFKA-7164).
    partition.detach();
    if (
      info.leaderId >= 0 &&
      partition.epoch >= 0 &&
      info.leaderEpoch > partition.epoch &&
      partition.checkedEpoch < info.leaderEpoch
    ) {
      void this.#positions.validate(partition);
      return;
    }
    this.#fetch(partition, replica, info, now);
  }

  /**
   * Stops fetching a partition whose handler is slow, and discards all but its first chunk, if other
   * partitions on the same broker are waiting for data. These partitions share one prefetch window, so the
   * batches queued behind one slow handler would starve all of them.
   */
  #drainIfSlow(partition: ConsumerPartition, blockedSinceMs: number, now: number): void {
    const { connection } = partition;
    if (connection === undefined) return;
    if (now < blockedSinceMs + SLOW_HANDLER_MS) {
      this.#timer.setAt(blockedSinceMs + SLOW_HANDLER_MS);
      return;
    }
    const isWaiting = (other: ConsumerPartition): boolean =>
      other.connection === connection && other.chunk === undefined && other !== partition;
    if (partition.chunk === undefined || ![...this.#partitions.values()].some(isWaiting)) return;
    partition.detach();
    partition.isDraining = true;
    this.#options.metrics.prefetchedBytes -= partition.clear(1);
    partition.rewound();
  }

  /**
   * Returns true, and stops fetching, if the topic was deleted and recreated. The old position must not be
   * applied to the new topic.
   */
  #isInOtherTopic(partition: ConsumerPartition): boolean {
    const present = this.#options.metadata.topic(partition.topic)?.id ?? '';
    if (partition.topicId === '') partition.topicId = present;
    if (partition.topicId === present) return false;
    partition.detach();
    partition.rejection = new TidemarkError('UNKNOWN_TOPIC_ID', 'the topic was deleted and created again');
    this.schedule(partition);
    return true;
  }

  #seekLeader(partition: ConsumerPartition): void {
    const { metadata, settings } = this.#options;
    if (metadata.partition(partition.topic, partition.partition) !== undefined) {
      metadata.refreshSoon();
      return;
    }
    // Request the missing metadata. Failures are reported by the position lookup or after the timeout.
    partition.busy = true;
    const { generation } = partition;
    metadata.waitForPartition(partition, settings.requestTimeoutMs).then(
      () => {
        if (partition.generation === generation) this.#resetBackoff(partition);
      },
      (error: unknown) => {
        if (partition.generation === generation) this.#backOff(partition, error);
      },
    );
  }

  #fetch(
    partition: ConsumerPartition,
    replica: Leader,
    { leaderId, leaderEpoch }: PartitionInfo,
    now: number,
  ): void {
    const { metadata } = this.#options;
    const learnedAt = metadata.learnedAt(partition.topic, partition.partition);
    const pausedUntilMs = this.#brokerBackoffs.get(replica.id)?.endsAt(now, learnedAt);
    if (pausedUntilMs !== undefined) {
      this.#timer.setAt(pausedUntilMs);
      return;
    }
    partition.connection = this.#connection(replica);
    partition.positionId = (partition.positionId + 1) & 0x7fffffff;
    partition.pushEpoch = leaderEpoch;
    partition.requestedMs = now;
    partition.connection.add({
      topic: partition.topic,
      topicId: metadata.topic(partition.topic)?.id ?? '',
      partition: partition.partition,
      fetchOffset: partition.fetchPosition,
      partitionMaxBytes: this.#options.settings.partitionMaxBytes,
      currentLeaderEpoch: leaderEpoch,
      // Without a leader, the position could not be validated beforehand. Send its epoch, so that the replica
      // checks it for truncation.
      ...(leaderId < 0 && { lastFetchedEpoch: partition.epoch }),
      positionId: partition.positionId,
    });
  }

  #connection({ id: brokerId, address }: Leader): FetchConnection {
    const known = this.#connections.get(brokerId);
    if (known !== undefined) return known;
    const { settings, connections, clock, metadata, filter } = this.#options;
    const { windowBytes, partitionMaxBytes } = settings;
    const window = this.#window(brokerId);
    const connection = new FetchConnection({
      brokerId,
      clock,
      channel: connections.channel(address),
      windowBytes,
      beginsWithBytes: window.freeBytes(windowBytes),
      // Limit one message to about a quarter of the window, so that it can hold several partitions while
      // several messages fit in the window.
      maxMessageBytes: Math.min(windowBytes, Math.max(partitionMaxBytes, Math.floor(windowBytes / 4))),
      minBytes: settings.minBytes,
      maxWaitMs: settings.maxWaitMs,
      watchLeaders: () => this.#options.metadata.watchTopics('tracked'),
      isolationLevel: settings.isolationLevel,
      filter,
      rackId: this.#replicas.rack,
      onResult: (result) => this.#pushed(connection, result),
      onHeard: () => this.#heard(connection),
      onSilent: () => {
        this.#replicas.avoid(brokerId, 'silent');
        metadata.doubt(brokerId);
        if (this.#replicas.rack !== undefined) this.schedule();
      },
      onBroken: (error) => this.#broken(connection, error),
    });
    window.connected(connection);
    this.#connections.set(brokerId, connection);
    return connection;
  }

  #window(brokerId: number): PrefetchWindow {
    let window = this.#windows.get(brokerId);
    if (window === undefined) {
      window = new PrefetchWindow();
      this.#windows.set(brokerId, window);
    }
    return window;
  }

  #pushed(connection: FetchConnection, result: FetchPartitionResultOutput): void {
    const { metadata, metrics } = this.#options;
    const { batches } = result;
    const partition = this.partition(result);
    if (partition?.connection !== connection || partition.positionId !== result.positionId) {
      // The push belongs to an earlier position.
      connection.grantCredit(batches.length);
      return;
    }
    const failed = failureFromDetail(result.error);
    if (failed !== undefined) {
      const hint = result.currentLeader;
      connection.grantCredit(batches.length);
      partition.detach();
      this.#replicas.rejected(partition);
      const learned = hint !== null && metadata.learnLeader(result, hint);
      // The metadata change has triggered `reconcile`, which queries the new leader at once.
      if (learned) return;
      // As in Kafka, CORRUPT_MESSAGE stops the fetch despite its retriable code, because reading damaged data
      // again does not help.
      if (failed.error === 'OFFSET_OUT_OF_RANGE' || failed.error === 'CORRUPT_MESSAGE') {
        partition.rejection = TidemarkError.from(failed);
        this.schedule(partition);
      } else this.#backOff(partition, TidemarkError.from(failed));
      return;
    }
    this.#brokerBackoffs.delete(connection.brokerId);
    if (result.preferredReadReplica !== undefined) {
      this.#replicas.redirected(partition, result.preferredReadReplica);
      partition.detach();
      this.schedule(partition);
      return;
    }
    this.#errors.clear(partition);
    partition.backoff.reset();
    partition.highWatermark = result.highWatermark;
    partition.logStartOffset = result.logStartOffset;
    if (batches.length === 0) return;
    partition.isFiltered = result.filtered;
    const window = this.#window(connection.brokerId);
    window.arrived(batches.length);
    const isCommitted = this.#options.settings.isolationLevel === 'read_committed';
    const filter = isCommitted ? new AbortedFilter(result.abortedTransactions) : undefined;
    partition.push({ bytes: batches, at: 0, window, filter });
    metrics.prefetchedBytes += batches.length;
    if (partition.paused) return;
    this.#ready.add(partition);
    this.#options.onUpdate();
  }

  /**
   * The broker is responsive. Partitions that it has not rejected by now are readable, even if they have no
   * new records.
   */
  #heard(connection: FetchConnection): void {
    if (this.#options.metrics.partitionsInError === 0) return;
    const requestedBeforeMs = this.#options.clock.monotonicMs() - REJECTION_MS;
    for (const partition of this.#partitions.values()) {
      if (partition.connection === connection && partition.requestedMs <= requestedBeforeMs) {
        this.#errors.clear(partition);
      }
    }
  }

  /** Fetches all partitions of the broken connection again, after the last records that arrived. */
  #broken(connection: FetchConnection, error: TidemarkError): void {
    const { settings, metadata, metrics } = this.#options;
    metrics.connectionsLost += 1;
    this.#replicas.avoid(connection.brokerId, 'broken');
    if (this.#connections.get(connection.brokerId) === connection) {
      this.#connections.delete(connection.brokerId);
    }
    const backoff = this.#brokerBackoffs.get(connection.brokerId) ?? new LeaderBackoff();
    backoff.begin(settings.reconnectBackoff, this.#options);
    this.#brokerBackoffs.set(connection.brokerId, backoff);
    for (const partition of this.#partitions.values()) {
      if (partition.connection !== connection) continue;
      partition.connection = undefined;
      // The channel re-authenticates when a session expires. This error means that the login failed, e.g.
      // after a password change.
      if (error.error === 'SASL_AUTHENTICATION_FAILED') this.#report(partition, error);
    }
    if (isStaleMetadataError(error.error)) metadata.doubt(connection.brokerId);
    this.schedule();
  }

  /**
   * Retries the partition after a backoff. Non-retriable errors are also reported, since their cause may be
   * fixed later.
   */
  #backOff(partition: ConsumerPartition, thrown: unknown): void {
    const { settings, metadata } = this.#options;
    const error = TidemarkError.wrap(thrown);
    partition.busy = false;
    const isMissing =
      error.error === 'UNKNOWN_TOPIC_OR_PARTITION' &&
      metadata.partition(partition.topic, partition.partition) === undefined;
    if (!error.retriable || (isMissing && !partition.goesWithTopic)) this.#report(partition, error);
    const learnedAt = metadata.learnedAt(partition.topic, partition.partition);
    partition.backoff.resetIfNewLeader(learnedAt);
    partition.backoff.begin(settings.retryBackoff, this.#options);
    if (isStaleMetadataError(error.error)) metadata.refreshSoon();
    this.schedule(partition);
    this.#stalls.failed(partition, error);
  }

  #report(partition: ConsumerPartition, error: TidemarkError): void {
    const text = `${isTopicLevelError(error) ? partition.topic : partition.name}: ${error.detail}`;
    const reported = new TidemarkError(error.error, text, { cause: error });
    if (this.#errors.report(partition, reported)) this.#options.onUpdate();
    this.#options.onPositionChange(partition);
  }

  #resetBackoff(partition: ConsumerPartition): void {
    partition.busy = false;
    this.schedule(partition);
    this.#options.onPositionChange(partition);
  }

  #closeUnused(): void {
    const unused = new Set(this.#connections.values());
    for (const { connection } of this.#partitions.values()) {
      if (unused.size === 0) return;
      if (connection !== undefined) unused.delete(connection);
    }
    for (const connection of unused) {
      this.#connections.delete(connection.brokerId);
      connection.close();
    }
  }
}
