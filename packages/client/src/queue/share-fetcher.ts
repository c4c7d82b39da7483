// Prefetches the records of a share group, with one long poll to each broker that leads assigned partitions.
//
// Records that the application has not taken within half of the lock duration, or within the shorter limit of
// a `JobPrefetchWindow`, are released to the group. Fetching then pauses until the application asks for
// another record.
import { RetryTimers, settledWithin } from '@tidemark/async';
import { DeadlineTimer, partitionName, TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail } from '@tidemark/grpc';
import type { AcquiredRecordsOutput, ShareFetchResultOutput, ShareStartRuleOutput } from '@tidemark/messages';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import type { RecordDeserializers } from '../consumer/consumer-record.ts';
import type { Leader, TopicPartition } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import { isStaleMetadataError } from '../metadata/stale-metadata.ts';
import { readExpiry } from './request-headers.ts';
import type { QueueSettings } from '../settings/queue-settings.ts';
import type { Acknowledger } from './acknowledger.ts';
import { ShareDelivery, type DeliveredRecord } from './delivery.ts';
import { MAX_PREFETCH_BYTES, NEAR_PREFETCH_WAIT_MS, type JobPrefetchWindow } from './job-prefetch-window.ts';
import { isSuspect, JobStartReporter } from './job-start-reporter.ts';
import { LockInventories, type HeldRange, type MemberPartition } from './lock-inventories.ts';
import type { LockedRecords, RecordLock } from './locked-records.ts';
import type { ShareCalls } from './share-calls.ts';

/**
 * The current capacity of an application whose concurrency changes. With `share.acquire.mode=record_limit`,
 * it replaces the fixed `max.poll.records`.
 */
export interface JobDemand {
  /** How many jobs the application can run at the same time. */
  readonly slots: number;
  /** How many more jobs the application can start now. */
  readonly freeSlots: number;
  /** The application has no memory for another job at the moment, so fetched records have to wait. */
  readonly isBehind: boolean;
  /**
   * The memory available for fetched records. At 0, nothing is prefetched, and fetches for free slots use a
   * small byte limit.
   */
  readonly spareBytes: number;
  /** Receives the total size of the records that are fetched but not yet taken by the application. */
  onBuffered(bytes: number): void;
}

export interface ShareFetcherOptions<K, V> {
  readonly settings: QueueSettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly calls: ShareCalls;
  readonly metadata: ClusterMetadata;
  readonly acknowledger: Acknowledger;
  readonly deserializers: RecordDeserializers<K, V>;
  /** Number of records that the application has taken, but not acknowledged yet. */
  readonly inProgress: () => number;
  /** Returns the offsets in a partition that the application has taken but not acknowledged yet. */
  readonly offsetsInProgress: (topicId: string, partition: number) => readonly number[];
  /** Whether the jobs run in another process, which changes when their starts are reported. */
  readonly runsJobsRemotely?: boolean | undefined;
  /**
   * Lets a consumer in the mode `record_limit` fetch more records than it has free slots, as long as jobs are
   * short.
   */
  readonly prefetch?: JobPrefetchWindow | undefined;
  readonly demand?: JobDemand | undefined;
  readonly onUpdate: () => void;
  /** Called once for each error of a partition that cannot be retried, and for unreadable records. */
  readonly onError: (error: TidemarkError) => void;
}

export interface AssignedPartition extends TopicPartition {
  /** Restricts fetches to the topic with this ID. Default: whichever topic currently has the name. */
  readonly topicId?: string;
}

interface LeaderWithPartitions extends Leader {
  readonly partitions: readonly AssignedPartition[];
}

interface LongPoll {
  readonly leader: LeaderWithPartitions;
  readonly memberId: string;
  readonly done: Promise<void>;
}

/**
 * Errors that are transient for a fetch, although they are not retriable for other requests: an operator has
 * changed the offsets of the group, or the topic was recreated, and the group does not have its share state
 * yet.
 */
const RETRIABLE_FOR_FETCH: ReadonlySet<string> = new Set(['FENCED_STATE_EPOCH', 'RESOURCE_NOT_FOUND']);

/** Replaces `fetch.max.bytes` while the application has no spare memory. */
const SCARCE_FETCH_BYTES = 32 * 1024;

export class ShareFetcher<K, V> {
  readonly inventories: LockInventories;
  readonly #options: ShareFetcherOptions<K, V>;
  readonly #deliveries = new Set<ShareDelivery<K, V>>();
  readonly #starts: JobStartReporter<K, V>;
  /** The long polls, by broker. */
  readonly #polls = new Map<number, LongPoll>();
  /** Partitions with an error, and when to fetch them again. */
  readonly #pausedUntilMs = new Map<string, number>();
  readonly #reportedErrors = new Map<string, TidemarkError>();
  #isClosed = false;
  readonly #stopListening: () => void;
  /** Fires when prefetched records must be released, or when a partition's backoff after an error ends. */
  readonly #timer: DeadlineTimer;
  /** Brokers that have delivered records. */
  readonly usedAddresses = new Set<string>();
  #memberId = '';
  #partitions: readonly AssignedPartition[] = [];
  /**
   * Set when prefetched records were released because the application did not take them. Fetching stops until
   * the next `take`.
   */
  #isPaused = false;
  #leaderCount = 0;
  /** All prefetched records are released unless the application takes one before this time. */
  #stalledAtMs = Infinity;
  readonly #brokerRetries: RetryTimers<number>;

  constructor(options: ShareFetcherOptions<K, V>) {
    this.#options = options;
    const policy = { ...options.settings.retryBackoff, random: options.random };
    this.#brokerRetries = new RetryTimers(options.clock, policy, () => this.#poll());
    this.#starts = new JobStartReporter(options);
    this.inventories = new LockInventories({
      ...options,
      held: (at) => this.#held(at),
      fetchedFrom: (at) => this.#fetchedFrom(at),
      onChange: () => this.#repoll(),
    });
    this.#stopListening = options.metadata.onChange(() => this.#repoll());
    this.#timer = new DeadlineTimer(options.clock, () => this.#tick());
  }

  /**
   * Replaces the partitions to read. If the member ID has changed, the records fetched under the old ID are
   * dropped.
   */
  assign(memberId: string, partitions: readonly AssignedPartition[]): void {
    if (memberId !== this.#memberId) {
      this.#deliveries.clear();
      this.#reportMemory();
      this.#starts.flush();
    }
    this.#memberId = memberId;
    this.#partitions = partitions;
    this.#repoll();
  }

  /** Returns the next record that is available. */
  take(): DeliveredRecord<K, V> | undefined {
    const { demand } = this.#options;
    if (demand !== undefined && (demand.freeSlots === 0 || demand.isBehind)) return undefined;
    const wasPaused = this.#isPaused;
    this.#isPaused = false;
    const taken = this.#starts.takeConfirmed() ?? (this.#starts.isConfirming ? undefined : this.#next());
    this.#reportMemory();
    // In the mode `record_limit`, a taken record occupies its slot until the job ends, so there is no room to
    // fetch more.
    if (taken !== undefined && this.#options.settings.isExact) return taken;
    if (wasPaused || (this.#polls.size < this.#leaderCount && this.#isLow())) this.#poll();
    return taken;
  }

  #next(): DeliveredRecord<K, V> | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    for (const delivery of this.#deliveries) {
      // Check the deadline here too, because the timer is late if the application has blocked the event loop.
      if (delivery.staleAtMs <= nowMs) this.#releaseStale(delivery);
      if (this.#starts.isBlocked(delivery)) continue;
      const next = this.#nextUnexpired(delivery, nowMs - delivery.receivedAtMs);
      if (delivery.recordCount === 0) this.#deliveries.delete(delivery);
      if (next === undefined) continue;
      this.#expectProgress(nowMs);
      return this.#starts.begin(next, delivery);
    }
    return undefined;
  }

  /**
   * Returns the next record, skipping and releasing jobs whose expiration time passed while they waited for a
   * slot. The broker then handles their expiration.
   */
  #nextUnexpired(delivery: ShareDelivery<K, V>, waitedMs: number): DeliveredRecord<K, V> | undefined {
    const { acknowledger, clock, prefetch } = this.#options;
    if (prefetch === undefined || waitedMs <= NEAR_PREFETCH_WAIT_MS) return delivery.next();
    for (let next = delivery.next(); next !== undefined; next = delivery.next()) {
      const expiresAtMs = readExpiry(next.record.headers);
      const hasExpired = expiresAtMs > 0 && expiresAtMs <= clock.wallMs();
      if (!hasExpired) return next;
      void acknowledger.send(next.locked, 'release');
    }
    return undefined;
  }

  /** Releases all prefetched jobs, which must not start because the group was paused or drained. */
  releasePrefetched(): void {
    if (this.#options.prefetch === undefined) return;
    for (const delivery of this.#deliveries) this.#releaseStale(delivery);
    this.#poll();
  }

  #expectProgress(nowMs: number): void {
    this.#stalledAtMs = nowMs + (this.#options.prefetch?.stallMs ?? Infinity);
  }

  #releaseAtMs({ staleAtMs, start }: ShareDelivery<K, V>): number {
    return isSuspect(start) ? staleAtMs : Math.min(staleAtMs, this.#stalledAtMs);
  }

  #reportMemory(): void {
    const { demand } = this.#options;
    if (demand === undefined) return;
    let bytes = 0;
    for (const { heldBytes } of this.#deliveries) bytes += heldBytes;
    demand.onBuffered(bytes);
  }

  /**
   * Called when a job is acknowledged or lost. In the mode `record_limit`, that frees a slot for another
   * fetch.
   */
  jobEnded(): void {
    this.#starts.jobEnded();
    if (this.#options.settings.isExact && this.#polls.size < this.#leaderCount) this.#poll();
  }

  /** The number of jobs that the application can start now. It is used only in the mode `record_limit`. */
  get #freeSlots(): number {
    const { demand, settings, inProgress } = this.#options;
    return demand?.freeSlots ?? settings.maxRecords - inProgress();
  }

  get #recordCount(): number {
    let records = this.#starts.recordCount;
    for (const delivery of this.#deliveries)
      if (!this.#starts.waitsForJob(delivery)) records += delivery.recordCount;
    return records;
  }

  #held({ topicId, partition }: MemberPartition): HeldRange[] {
    const { acknowledger, offsetsInProgress } = this.#options;
    const unread = [...this.#deliveries].flatMap((delivery) => delivery.unread);
    return [...unread, ...this.#starts.kept, ...acknowledger.unsettled, ...this.inventories.overdue]
      .filter((records) => records.topicId === topicId && records.partition === partition)
      .map(({ firstOffset, lastOffset }) => ({ firstOffset, lastOffset }))
      .concat(
        offsetsInProgress(topicId, partition).map((offset) => ({ firstOffset: offset, lastOffset: offset })),
      );
  }

  #fetchedFrom({ topic, partition }: TopicPartition): readonly number[] {
    const isIt = (each: TopicPartition): boolean => each.topic === topic && each.partition === partition;
    return [...this.#polls.values()].flatMap(({ leader }) =>
      leader.partitions.some(isIt) ? [leader.id] : [],
    );
  }

  #isLow(): boolean {
    return this.#recordCount * 2 <= this.#options.settings.maxRecords;
  }

  /** Stops fetching, and releases all records that the application has not taken. They use no attempt. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#brokerRetries.close();
    this.#stopListening();
    this.inventories.close();
    this.#timer.cancel();
    this.#starts.flush();
    // Ask the brokers to answer the pending fetches instead of aborting them. An aborted fetch could leave
    // records locked that were already in flight.
    const { clock, calls } = this.#options;
    const polls = [...this.#polls.values()];
    for (const { leader } of polls) calls.endWaits(leader.address);
    await settledWithin(
      clock,
      polls.map(({ done }) => done),
      SLOW_RESPONSE_MS,
    );
    for (const delivery of [...this.#deliveries]) this.#release(delivery);
  }

  #releaseStale(delivery: ShareDelivery<K, V>): void {
    this.#options.prefetch?.reset();
    this.#release(delivery);
  }

  #release(delivery: ShareDelivery<K, V>): void {
    this.#deliveries.delete(delivery);
    this.#reportMemory();
    for (const records of delivery.takeRest()) void this.#options.acknowledger.send(records, 'release');
  }

  /** Starts a long poll to each broker that has none and from which more records are wanted. */
  #poll(): void {
    this.inventories.sendDue();
    if (this.#isPaused || this.#isClosed) return;
    const leaders = this.#leaders();
    this.#leaderCount = leaders.length;
    for (const leader of leaders) {
      if (this.#polls.has(leader.id) || this.#brokerRetries.isWaiting(leader.id)) continue;
      const wanted = this.#wanted(leader, leaders.length);
      if (wanted === undefined) continue;
      const done = this.#fetch(leader, wanted).finally(() => {
        this.#polls.delete(leader.id);
        this.#poll();
      });
      this.#polls.set(leader.id, { leader, memberId: this.#memberId, done });
    }
  }

  /**
   * Ends the long polls whose partition lists are outdated, and starts new ones. Call this when the
   * assignment or leaders may have changed. Each broker has only one poll, so an outdated poll would delay
   * the new one.
   */
  #repoll(): void {
    if (this.#isClosed) return;
    const leaders = this.#polls.size === 0 ? [] : this.#leaders();
    for (const { leader, memberId } of this.#polls.values()) {
      const partitions = leaders.find(({ id }) => id === leader.id)?.partitions ?? [];
      const isCurrent = memberId === this.#memberId && areSame(partitions, leader.partitions);
      if (!isCurrent) this.#options.calls.endWaits(leader.address);
    }
    this.#poll();
  }

  #leaders(): readonly LeaderWithPartitions[] {
    const { metadata, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const leaders = new Map<number, Leader & { readonly partitions: AssignedPartition[] }>();
    for (const at of this.#partitions) {
      if ((this.#pausedUntilMs.get(partitionName(at.topic, at.partition)) ?? 0) > nowMs) continue;
      if (this.inventories.isDue(at)) continue;
      const found = metadata.leader(at.topic, at.partition);
      if (found === undefined) metadata.refreshSoon();
      else {
        const leader = leaders.get(found.id) ?? { partitions: [], ...found };
        leader.partitions.push(at);
        leaders.set(found.id, leader);
      }
    }
    return [...leaders.values()];
  }

  /**
   * Returns how many records and bytes to fetch from a broker, or undefined if enough is buffered. The limits
   * are divided among the brokers, and are normally refilled when half empty.
   */
  #wanted(
    { id }: Leader,
    leaderCount: number,
  ): { readonly maxRecords: number; readonly maxBytes: number } | undefined {
    const { settings, prefetch, demand } = this.#options;
    let [records, bytes] = [0, 0];
    for (const delivery of this.#deliveries) {
      if (delivery.brokerId !== id) continue;
      if (!this.#starts.waitsForJob(delivery)) records += delivery.recordCount;
      bytes += delivery.sizeBytes;
    }
    const spareBytes = demand?.spareBytes ?? Infinity;
    const ahead = spareBytes === 0 ? 0 : (prefetch?.size ?? 0);
    const limitBytes = Math.min(spareBytes || SCARCE_FETCH_BYTES, ahead > 0 ? MAX_PREFETCH_BYTES : Infinity);
    const maxBytes = refill(bytes, Math.ceil(Math.min(settings.maxBytes, limitBytes) / leaderCount));
    const maxRecords = settings.isExact
      ? this.#wantedJobs(ahead, leaderCount)
      : refill(records, Math.ceil(settings.maxRecords / leaderCount));
    return maxRecords > 0 && maxBytes > 0 ? { maxRecords, maxBytes } : undefined;
  }

  /**
   * Returns how many jobs to request from one broker. The prefetch window (`ahead`) is divided among the
   * brokers. Each broker is asked to fill all free slots, because it may be the only one with jobs.
   */
  #wantedJobs(ahead: number, leaderCount: number): number {
    const [held, limit] = [this.#recordCount, this.#freeSlots + ahead];
    // A worker with high latency refills continuously. It would run out of jobs if it waited until its buffer
    // was half empty.
    const missing = ahead > 0 && this.#options.prefetch!.isDistant ? limit - held : refill(held, limit);
    const missingAhead = Math.min(missing, ahead);
    return missing - missingAhead + Math.ceil(missingAhead / leaderCount);
  }

  async #fetch(
    { id, address, partitions }: LeaderWithPartitions,
    wanted: { readonly maxRecords: number; readonly maxBytes: number },
  ): Promise<void> {
    const { settings, calls, clock, metadata, prefetch } = this.#options;
    const { groupId, maxWaitMs, isExact: exact, requestTimeoutMs } = settings;
    const memberId = this.#memberId;
    const named = partitions.map(({ topic, topicId, partition }) => {
      return { topic, topicId: topicId ?? metadata.topic(topic)?.id ?? '', partition };
    });
    const request = {
      groupId,
      memberId,
      partitions: named,
      maxWaitMs,
      exact,
      reportsStarts: true,
      maxRecords: wanted.maxRecords,
      maxBytes: wanted.maxBytes,
    };
    const epochs = named.map((at) => this.inventories.leaderEpoch(at));
    const failed = (at: number): void => this.inventories.failed({ ...named[at]!, memberId }, epochs[at]!);
    try {
      const timeoutMs = maxWaitMs + requestTimeoutMs;
      const sentMs = clock.monotonicMs();
      const response = await calls.fetch(address, request, timeoutMs);
      const error = errorFromDetail(response.error);
      if (error !== undefined) throw error;
      this.#brokerRetries.reset(id);
      this.usedAddresses.add(address);
      this.#starts.isUrgent = response.rateLimited;
      const { lockDurationMs: lockMs, waitedMs, deliveryLimit } = response;
      const lock = { memberId, deliveryLimit, lockMs, lockedUntilMs: sentMs + waitedMs + lockMs };
      if (response.results.some(({ acquired }) => acquired.length > 0))
        prefetch?.fetched(clock.monotonicMs() - sentMs - waitedMs, response.prefetchLimited);
      for (const result of response.results) this.#received(id, result, lock);
      for (const at of named.keys()) if (response.results[at]?.error?.retriable === true) failed(at);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (isStaleMetadataError(error.error)) metadata.refreshSoon();
      if (error.retriable) for (const at of named.keys()) failed(at);
      // Just back off and retry. If the group has removed this member, the heartbeat loop notices and
      // rejoins.
      this.#brokerRetries.backOff(id);
    }
  }

  /** The permanent error of the partition, until a fetch succeeds again. */
  errorOf({ topic, partition }: TopicPartition): TidemarkError | undefined {
    return this.#reportedErrors.get(partitionName(topic, partition));
  }

  #received(
    brokerId: number,
    result: ShareFetchResultOutput,
    lock: Required<Pick<RecordLock, 'deliveryLimit' | 'lockedUntilMs' | 'lockMs' | 'memberId'>>,
  ): void {
    const { onUpdate, deserializers, acknowledger } = this.#options;
    const { topic, topicId, partition, batches } = result;
    const name = partitionName(topic, partition);
    const error = errorFromDetail(result.error);
    if (error !== undefined) {
      this.#failed(name, error);
      return;
    }
    this.#reportedErrors.delete(name);
    const acquired = this.#withoutRunningJobs(result);
    if (acquired.length === 0 || lock.memberId !== this.#memberId) return;
    const { memberId, deliveryLimit, lockMs, lockedUntilMs } = lock;
    const locked = { topic, topicId, partition, memberId, deliveryLimit, lockMs, lockedUntilMs };
    // Split the records by start rule, so that suspects (records whose previous lock was lost) can wait
    // without blocking the other records.
    const deliveries = [...new Set(acquired.map(({ start }) => start))].map(
      (start) =>
        new ShareDelivery<K, V>({
          locked,
          brokerId,
          acquired: acquired.filter((range) => range.start === start),
          start,
          staleAtMs: this.#staleAtMs(lock, start),
          receivedAtMs: this.#options.clock.monotonicMs(),
          batches,
          deserializers,
          onGap: (records) => void acknowledger.send(records, 'gap'),
          onUnreadable: (records, reason) => this.#unreadable(name, records, reason),
        }),
    );
    for (const delivery of deliveries) {
      if (this.#isSurplus(delivery)) this.#release(delivery);
      else {
        if (this.#recordCount === 0) this.#expectProgress(this.#options.clock.monotonicMs());
        this.#deliveries.add(delivery);
        this.#reportMemory();
        this.#timer.setAt(this.#releaseAtMs(delivery));
        onUpdate();
      }
    }
  }

  /**
   * Filters out records that this consumer is still running, so that they do not run twice:
   * 1. A job's lock expires while its handler runs.
   * 2. The broker delivers the job again, to the same consumer.
   * 3. The next acknowledgement of the running job takes over the new lock.
   */
  #withoutRunningJobs({
    topicId,
    partition,
    acquired,
  }: ShareFetchResultOutput): readonly AcquiredRecordsOutput[] {
    if (!acquired.some(({ start }) => isSuspect(start))) return acquired;
    const running = [...this.#options.offsetsInProgress(topicId, partition)].sort(
      (one, other) => one - other,
    );
    return acquired.flatMap((range) => (isSuspect(range.start) ? splitAround(range, running) : [range]));
  }

  /**
   * Returns when to release records that the application has not taken. Suspects (records whose previous lock
   * was lost) always get half the lock duration. They may have to wait for each other, and would only be
   * fetched again if released earlier.
   */
  #staleAtMs(
    { lockedUntilMs, lockMs }: Pick<RecordLock, 'lockMs' | 'lockedUntilMs'>,
    start: ShareStartRuleOutput,
  ): number {
    const { prefetch, clock } = this.#options;
    const halfMs = lockedUntilMs - lockMs / 2;
    if (prefetch === undefined || start !== 'SHARE_START_RULE_REPORT') return halfMs;
    const nowMs = clock.monotonicMs();
    return Math.min(halfMs, nowMs + prefetch.maxWaitMs(nowMs - (lockedUntilMs - lockMs)));
  }

  /**
   * Whether a delivery exceeds the worker's capacity, because another broker has filled the free slots first.
   * Surplus records are released at once, unless the prefetch window has room.
   */
  #isSurplus({ recordCount }: ShareDelivery<K, V>): boolean {
    const { settings, prefetch } = this.#options;
    if (!settings.isExact) return false;
    const free = this.#freeSlots - this.#recordCount;
    const ahead = prefetch?.size ?? 0;
    return ahead === 0 ? recordCount > free : free + ahead <= 0;
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const delivery of [...this.#deliveries]) {
      const releaseAtMs = this.#releaseAtMs(delivery);
      if (releaseAtMs > nowMs) this.#timer.setAt(releaseAtMs);
      else {
        // Release the records to other consumers, and pause fetching because the application is busy. Do not
        // pause if the records only waited for a suspect, because the application may then be idle.
        this.#isPaused ||= !this.#starts.isBlocked(delivery);
        this.#releaseStale(delivery);
      }
    }
    for (const untilMs of this.#pausedUntilMs.values()) if (untilMs > nowMs) this.#timer.setAt(untilMs);
    this.#repoll();
  }

  /**
   * Fails records that cannot be decoded. A missing compression codec is this worker's fault, so in that case
   * the records are released without using an attempt, and the partition is paused to let other workers get
   * them.
   */
  #unreadable(name: string, records: LockedRecords, error: TidemarkError): void {
    const lacksCodec = error.error === 'UNSUPPORTED_COMPRESSION_TYPE';
    void this.#options.acknowledger.send(records, lacksCodec ? 'release' : 'fail');
    if (lacksCodec) this.#failed(name, error);
    else this.#options.onError(error);
  }

  #failed(name: string, error: TidemarkError): void {
    const { clock, metadata, onError, settings } = this.#options;
    if (isStaleMetadataError(error.error)) metadata.refreshSoon();
    const passes = error.retriable || RETRIABLE_FOR_FETCH.has(error.error);
    const { firstMs, maxMs } = settings.retryBackoff;
    const untilMs = clock.monotonicMs() + (passes ? firstMs : maxMs);
    this.#pausedUntilMs.set(name, untilMs);
    this.#timer.setAt(untilMs);
    if (passes || this.#reportedErrors.get(name)?.error === error.error) return;
    const reported = new TidemarkError(error.error, `${name}: ${error.detail}`, { cause: error });
    this.#reportedErrors.set(name, reported);
    onError(reported);
  }
}

/**
 * Returns the amount that fills a buffer up to `limit`, or 0 while the buffer is more than half full. This
 * avoids tiny fetches.
 */
const refill = (held: number, limit: number): number => (2 * held > limit ? 0 : limit - held);

const areSame = (one: readonly AssignedPartition[], other: readonly AssignedPartition[]): boolean =>
  one.length === other.length &&
  one.every(({ topic, topicId, partition }, at) => {
    const same = other[at]!;
    return topic === same.topic && topicId === same.topicId && partition === same.partition;
  });

/** The parts of a range without these offsets, which are in ascending order. */
function splitAround(range: AcquiredRecordsOutput, offsets: readonly number[]): AcquiredRecordsOutput[] {
  const parts: AcquiredRecordsOutput[] = [];
  let { firstOffset } = range;
  for (const offset of [...offsets.filter((each) => each <= range.lastOffset), range.lastOffset + 1]) {
    if (offset > firstOffset) parts.push({ ...range, firstOffset, lastOffset: offset - 1 });
    firstOffset = Math.max(firstOffset, offset + 1);
  }
  return parts;
}
