// The client's view of the cluster: brokers, topics and leaders. Refreshed on errors that prove it stale,
// after metadata.max.age.ms, and for unknown topics. Only one refresh runs at a time; requests made meanwhile
// wait for the next one. New topics are requested alone. While a leader is in doubt, the client also watches
// one broker for changes and polls the others. Brokers that recently failed to respond are queried last. A
// partition never returns to an older leader epoch (KIP-320).
import { backoffMs, type BackoffRange } from '@tidemark/async';
import { type Clock, partitionName, TidemarkError, type Timer, withNamespaceFlag } from '@tidemark/core';
import { clusterService, type RequestOf, type ResponseOf } from '@tidemark/grpc';
import type { Connections } from '../connection/connections.ts';
import { askAnyBroker } from './ask-any-broker.ts';
import { BrokerAddresses, type SharedAddresses } from './broker-addresses.ts';
import { BrokerMonitor } from './broker-monitor.ts';
import {
  checkPartitionNumber,
  type BrokerInfo,
  type Leader,
  type PartitionInfo,
  type TopicInfo,
  type TopicPartition,
} from './cluster-info.ts';
import { MetadataWatch, type MetadataScope } from './metadata-watch.ts';
import { TopicMetadataCache, type ResponsePartition, type LeaderHint } from './topic-metadata-cache.ts';
import { TopicWaiters } from './topic-waiters.ts';
import { TrackedTopics } from './tracked-topics.ts';

type MetadataResponse = ResponseOf<typeof clusterService.GetMetadata>;

export interface MetadataOptions {
  readonly connections: Connections;
  /** Bootstrap addresses as `host:port`, tried in turn. */
  readonly bootstrap: readonly string[];
  readonly clock: Clock;
  readonly random: () => number;
  readonly maxAgeMs: number;
  /** How long to wait for a topic that brokers report as unknown; `unknown.topic.timeout.ms`. */
  readonly unknownTopicTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
  readonly skipTopicCreation?: boolean | undefined;
  readonly sharedAddresses?: SharedAddresses | undefined;
}

/** A caller waiting for metadata requested after its call. */
interface FreshWaiter {
  readonly settle: () => void;
  readonly fail: (error: TidemarkError) => void;
}

/** Interval for polling other brokers while a leader is in doubt and one broker is watched. */
const WATCHED_POLL_MS = 1_500;

export class ClusterMetadata {
  readonly #options: MetadataOptions;
  readonly #tracked = new TrackedTopics();
  #tracksAll = false;
  /** Settled by the next successful refresh that starts after they were added. */
  #fresh: FreshWaiter[] = [];
  /**
   * Newly tracked topics that still await their first metadata response. `#lookUpNew` runs while this set is
   * not empty.
   */
  readonly #newTopics = new Set<string>();
  readonly #topics = new TopicMetadataCache();
  readonly #addresses: BrokerAddresses;
  readonly #listeners = new Set<() => void>();
  readonly #waiters: TopicWaiters;
  readonly #watch: MetadataWatch;
  #monitor: BrokerMonitor | undefined;
  /** `metadataOffset` of the last response to `#watch`. */
  #watchedOffset = -1;
  #clusterId = '';
  #controllerId = -1;
  #refreshing = false;
  #wanted = false;
  #hasNewHints = false;
  #failures = 0;
  /** Consecutive refreshes that found no new leader while one was in doubt. */
  #fruitlessRefreshes = 0;
  #timer: Timer | undefined;
  #timerDueMs = Infinity;
  #refreshedMs = -Infinity;
  #lastError: TidemarkError | undefined;
  #closed = false;

  constructor(options: MetadataOptions) {
    this.#options = options;
    const { connections, clock, random } = options;
    this.#addresses = new BrokerAddresses(options.bootstrap, clock, options.sharedAddresses);
    this.#watch = new MetadataWatch({
      open: (address, method) =>
        connections.closed ? undefined : connections.channel(address).stream(method),
      clock,
      random,
      nextAddress: () => this.anyAddress(),
      addressCount: () => this.#addresses.trusted.length,
      topics: () => this.#tracked.names,
      onMetadata: (metadata, scope) => {
        this.#watchedOffset = metadata.metadataOffset;
        this.#learn(metadata, scope);
      },
    });
    this.#waiters = new TopicWaiters({
      clock,
      cache: this.#topics,
      unknownTopicTimeoutMs: options.unknownTopicTimeoutMs,
      missingError: (wanted, waitedMs) => this.missingError(wanted, waitedMs),
    });
    this.#tracked.keep(() => this.#waiters.topics);
    connections.firstContact.onUnreachable((error) => this.#failWaiters(error));
  }

  /**
   * The monitor that aborts calls to dead brokers. It is created on first use, because the many clients that
   * run inside a broker do not need it.
   */
  get monitor(): BrokerMonitor {
    return (this.#monitor ??= new BrokerMonitor({
      ...this.#options,
      addresses: this.#addresses,
      onFenced: (address) => this.#leave([address, ...this.#addresses.aliases]),
    }));
  }

  get clusterId(): string {
    return this.#clusterId;
  }

  get controllerId(): number {
    return this.#controllerId;
  }

  get brokers(): readonly BrokerInfo[] {
    return this.#addresses.brokers;
  }

  topic(name: string): TopicInfo | undefined {
    return this.#topics.get(name);
  }

  /**
   * A non-retriable error that brokers return for the topic, e.g. TOPIC_AUTHORIZATION_FAILED. Otherwise
   * undefined.
   */
  topicError(name: string): TidemarkError | undefined {
    const error = this.#topics.error(name);
    return error?.retriable === false ? error : undefined;
  }

  partition(topic: string, partition: number): PartitionInfo | undefined {
    return this.#topics.get(topic)?.partitions[partition];
  }

  /**
   * A counter that increases whenever the client learns of a new leader of any partition. It serves as a
   * logical clock for `learnedAt`.
   */
  get leadersLearned(): number {
    return this.#topics.leadersLearned;
  }

  /**
   * The value of `leadersLearned` when the partition's current leader was learned; 0 if no leader is known.
   */
  learnedAt(topic: string, partition: number): number {
    return this.#topics.learnedAt(topic, partition);
  }

  /** The broker's `host:port`, or undefined if the metadata does not contain it. */
  address(brokerId: number): string | undefined {
    return this.#addresses.of(brokerId);
  }

  /** Returns the partition's leader, or undefined if the leader or its address is unknown. */
  leader(topic: string, partition: number): Leader | undefined {
    const id = this.partition(topic, partition)?.leaderId ?? -1;
    const address = id < 0 ? undefined : this.address(id);
    return address === undefined ? undefined : { id, address };
  }

  /** All known topics. */
  get topics(): Iterable<TopicInfo> {
    return this.#topics.all;
  }

  /**
   * Includes these topics, or all topics, in future refreshes while they are in use. Returns true if
   * refreshes did not include them before.
   */
  track(names: readonly string[] | 'all'): boolean {
    if (names === 'all') {
      const isNew = !this.#tracksAll;
      this.#tracksAll = true;
      return isNew;
    }
    const added = this.#tracked.use(names, this.#options.clock.monotonicMs());
    if (added.length > 0) this.#watch.add(added);
    return added.length > 0 && !this.#tracksAll;
  }

  /** Whether refreshes include the topic. A topic is dropped after it has been idle for some minutes. */
  isTracked(topic: string): boolean {
    return this.#tracked.has(topic);
  }

  /** Keeps the topics that `topics` returns, even if they are idle. Returns a function that stops this. */
  keepTopics(topics: () => Iterable<string>): () => void {
    return this.#tracked.keep(topics);
  }

  /** Marks the topic as used. If it was forgotten while idle, its metadata is requested again. */
  use(topic: string): void {
    if (this.track([topic])) this.#requestNew(topic);
  }

  /**
   * Asks one broker for a topic that will be used soon. The topic may not be created yet, so a failure leaves
   * no trace and causes no backoff. Never rejects.
   */
  async prefetch(address: string, name: string): Promise<void> {
    const { connections, requestTimeoutMs: timeoutMs, maxAgeMs } = this.#options;
    const request = { topics: [{ name }], skipTopicCreation: true };
    const response = await connections
      .ask(address, clusterService.GetMetadata, request, { timeoutMs })
      .catch(() => undefined);
    const isFirst = !this.#closed && this.brokers.length === 0;
    if (!isFirst || response?.topics[0]?.error !== null) return;
    this.track([name]);
    this.#received(response, false);
    if (!this.#refreshing) this.#refreshIn(maxAgeMs);
  }

  /**
   * Watches for changes of the tracked topics, or of all topics, instead of waiting for the next refresh.
   * Returns a function that ends the watch.
   */
  watchTopics(which: 'tracked' | 'all'): () => void {
    return this.#watch.hold(which === 'all');
  }

  /**
   * Resolves after a refresh that starts now or later. Rejects with REQUEST_TIMED_OUT after `timeoutMs` and
   * keeps the previous metadata.
   */
  refreshed(timeoutMs: number): Promise<void> {
    if (this.#closed) return Promise.reject(new TidemarkError('NETWORK_EXCEPTION', 'the client is closed'));
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.setTimer(timeoutMs, () => {
        this.#fresh = this.#fresh.filter((each) => each !== waiter);
        const cause = this.#lastError;
        const why = cause === undefined ? '' : `: ${cause.message}`;
        reject(new TidemarkError('REQUEST_TIMED_OUT', `no metadata within ${timeoutMs} ms${why}`, { cause }));
      });
      const waiter: FreshWaiter = {
        settle: () => {
          timer.cancel();
          resolve();
        },
        fail: (error) => {
          timer.cancel();
          reject(error);
        },
      };
      this.#fresh.push(waiter);
      // Unlike `refreshSoon`, this does not start the metadata watch, because no leader is suspected to be
      // wrong.
      this.#scheduleRequest();
    });
  }

  /**
   * Resolves with the topic's metadata once a broker returns it. Rejects with `missingError` after
   * `timeoutMs`, or earlier if brokers have reported the topic as unknown for `unknownTopicTimeoutMs`.
   * Rejects with `BrokersUnreachable` if no broker was ever reached.
   */
  waitForTopic(name: string, timeoutMs: number): Promise<TopicInfo> {
    return this.#waitFor(name, -1, timeoutMs);
  }

  /**
   * Like `waitForTopic`, but also waits until the partition exists, since it may have been added after the
   * last refresh. Rejects with INVALID_PARTITIONS at once if the partition number is invalid.
   */
  async waitForPartition({ topic, partition }: TopicPartition, timeoutMs: number): Promise<TopicInfo> {
    checkPartitionNumber(topic, partition);
    return this.#waitFor(topic, partition, timeoutMs);
  }

  /** Like `waitForPartition` for each of them, but with only one wait for each topic. */
  async waitForPartitions(partitions: readonly TopicPartition[], timeoutMs: number): Promise<void> {
    const highest = new Map<string, number>();
    for (const { topic, partition } of partitions) {
      checkPartitionNumber(topic, partition);
      highest.set(topic, Math.max(partition, highest.get(topic) ?? 0));
    }
    await Promise.all(
      Array.from(highest, ([topic, partition]) => this.#waitFor(topic, partition, timeoutMs)),
    );
  }

  #waitFor(name: string, partition: number, timeoutMs: number): Promise<TopicInfo> {
    const known = this.#topics.get(name);
    if (known !== undefined && partition < known.partitions.length) {
      if (this.#tracked.has(name)) this.track([name]);
      return Promise.resolve(known);
    }
    if (this.#closed) return Promise.reject(new TidemarkError('NETWORK_EXCEPTION', 'the client is closed'));
    const isNew = this.track([name]);
    const found = this.#waiters.wait(name, partition, timeoutMs);
    if (isNew) this.#requestNew(name);
    else if (!this.#newTopics.has(name)) this.#scheduleRequest();
    return found;
  }

  /**
   * Applies a leader hint from a response. Returns true if the hint is newer than the metadata and the
   * leader's address is known. The listeners hear of all hints of a response at once, because each of them
   * visits all its partitions.
   */
  learnLeader(partition: ResponsePartition, hint: LeaderHint): boolean {
    if (!this.#topics.learnLeader(partition, hint)) return false;
    if (!this.#hasNewHints) queueMicrotask(() => this.#announceHints());
    this.#hasNewHints = true;
    return this.#addresses.of(hint.leaderId) !== undefined;
  }

  /** Call this if a leader is missing or was wrong. Returns at once; listeners are notified of changes. */
  refreshSoon(): void {
    if (this.#closed) return;
    this.#watch.keep();
    this.#scheduleRequest();
  }

  #scheduleRequest(): void {
    if (this.#refreshing) {
      this.#wanted = true;
      return;
    }
    // Keep the backoff after failed refreshes. The timer is already set.
    if (this.#failures > 0 && this.#timer !== undefined) return;
    const { clock, retryBackoff } = this.#options;
    // Wait before querying again: the leader is probably still missing, and a live watch reports changes
    // anyway.
    const { isLive, isWanted } = this.#watch;
    const leastMs = isLive && isWanted ? WATCHED_POLL_MS : retryBackoff.firstMs;
    const waitMs = this.#refreshedMs + leastMs - clock.monotonicMs();
    if (waitMs > 0) this.#refreshIn(waitMs);
    else void this.#refresh();
  }

  /**
   * Requests the metadata of a newly tracked topic. After the first refresh, new topics get a request of
   * their own, because a full refresh would have to wait for the previous refresh and would fetch every
   * tracked topic.
   */
  #requestNew(topic: string): void {
    const isFirst = !this.#refreshing && this.#refreshedMs === -Infinity;
    if (isFirst) this.#scheduleRequest();
    else if (this.#newTopics.add(topic).size === 1) void this.#lookUpNew();
  }

  /** Requests each new topic once, and leaves the retries to refreshes. Never rejects. */
  async #lookUpNew(): Promise<void> {
    const { skipTopicCreation = false } = this.#options;
    while (this.#newTopics.size > 0) {
      const names = [...this.#newTopics];
      const response = await this.#send({ topics: names.map((name) => ({ name })), skipTopicCreation });
      if (this.#closed) return;
      if (response !== undefined) this.#received(response, false);
      for (const name of names) this.#newTopics.delete(name);
      const isMissing = (name: string): boolean => this.topic(name) === undefined;
      const isAwaited = this.#waiters.topics.some((topic) => names.includes(topic));
      if (isAwaited || names.some(isMissing)) this.#scheduleRequest();
    }
  }

  /** The broker does not respond. Query others for the current leaders and watch another broker. */
  doubt(brokerId: number): void {
    const address = this.address(brokerId);
    if (address !== undefined) this.#leave([address]);
    this.refreshSoon();
  }

  #leave(addresses: readonly string[]): void {
    for (const address of addresses) this.avoid(address);
    if (this.#closed || this.#addresses.trusted.length === 0) return;
    for (const address of addresses) this.#watch.leave(address);
  }

  /** The address does not respond. Prefer other brokers for some time. */
  avoid(address: string): void {
    this.#addresses.avoid(address);
  }

  /**
   * Calls the listener after each successful refresh and each new leader. Returns a function that removes the
   * listener.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * A broker address for requests that any broker can serve. Rotates with each call and avoids brokers that
   * recently failed to respond.
   */
  anyAddress(): string {
    return this.#addresses.next();
  }

  close(): void {
    this.#closed = true;
    this.#watch.close();
    this.#monitor?.close();
    this.#timer?.cancel();
    this.#waiters.fail(new TidemarkError('NETWORK_EXCEPTION', 'the client was closed'));
    this.#listeners.clear();
    for (const { settle } of this.#fresh.splice(0)) settle();
  }

  #failWaiters(error: TidemarkError): void {
    this.#waiters.fail(error);
    for (const { fail } of this.#fresh.splice(0)) fail(error);
  }

  /** One refresh: queries each address once until one responds. Never rejects. */
  async #refresh(): Promise<void> {
    const { clock, maxAgeMs, retryBackoff, random, skipTopicCreation = false } = this.#options;
    if (this.#refreshedMs === -Infinity) this.#options.connections.preconnect();
    this.#refreshing = true;
    this.#wanted = false;
    this.#timer?.cancel();
    this.#timer = undefined;
    const all = this.#tracksAll;
    const idle = this.#tracked.sweep(clock.monotonicMs());
    if (idle.length > 0) this.#watch.restart();
    for (const name of idle) {
      // When all topics are fetched, every refresh keeps an idle topic's metadata current, so only its error
      // is dropped.
      if (all) this.#topics.forgetError(name);
      else this.#topics.forget(name);
    }
    const request = all
      ? { allTopics: true }
      : { topics: this.#tracked.names.map((name) => ({ name })), skipTopicCreation };
    const requested = [...this.#fresh];
    const noteUnknown = this.#waiters.beginRequest();
    const response = await this.#send(request);
    this.#refreshing = false;
    if (this.#isClosed()) return;
    const before = this.#topics.leadersLearned;
    if (response !== undefined) {
      noteUnknown(response);
      this.#received(response, all);
      this.#fresh = this.#fresh.filter((each) => !requested.includes(each));
      for (const { settle } of requested) settle();
    }
    this.#refreshedMs = clock.monotonicMs();
    const settled = response !== undefined && this.#waiters.size === 0 && this.#fresh.length === 0;
    this.#failures = settled ? 0 : this.#failures + 1;
    // A leader is still in doubt. Usually the watch reports the new leader, but the watched broker may not
    // know it either.
    const wasFruitless = this.#watch.isWanted && this.#topics.leadersLearned === before;
    this.#fruitlessRefreshes = wasFruitless ? this.#fruitlessRefreshes + 1 : 0;
    // A refresh requested during this one must still run, since this response may predate the change.
    const soon = !settled || (wasFruitless && !this.#watch.isLive) || this.#wantsMore();
    const attempts = Math.max(this.#failures, this.#fruitlessRefreshes);
    const nextMs = soon
      ? backoffMs(retryBackoff, attempts, random)
      : wasFruitless
        ? WATCHED_POLL_MS
        : maxAgeMs;
    this.#refreshIn(nextMs);
  }

  /**
   * Queries one address after another until a broker responds. The request to a slow broker stays in flight
   * while the next broker is queried. Resolves with undefined if all requests fail.
   */
  async #send(request: RequestOf<typeof clusterService.GetMetadata>): Promise<MetadataResponse | undefined> {
    const { connections, clock, requestTimeoutMs: timeoutMs } = this.#options;
    const addresses = this.#addressesToQuery();
    let last: string;
    const brokers = {
      anyAddress: () => (last = addresses.shift() ?? last),
      avoid: (address: string) => this.avoid(address),
    };
    while (addresses.length > 0 && !this.#closed) {
      try {
        return await askAnyBroker({ clock, brokers }, (address, signal) =>
          connections.ask(address, clusterService.GetMetadata, request, { timeoutMs, signal }),
        );
      } catch (error) {
        // The error is kept as the cause of a later timeout.
        this.#lastError = error instanceof TidemarkError ? error : new TidemarkError('UNKNOWN_SERVER_ERROR');
      }
    }
    return undefined;
  }

  /**
   * A client inside a broker asks that broker first, unless the watch shows that it has no current metadata.
   */
  #addressesToQuery(): string[] {
    const { connections, bootstrap } = this.#options;
    const addresses = this.#addresses.roundRobin();
    const own = bootstrap[0]!;
    if (!this.#watch.isLive || !connections.isMonitored(own)) return addresses;
    return [own, ...addresses.filter((address) => address !== own)];
  }

  #refreshIn(delayMs: number): void {
    const dueMs = this.#options.clock.monotonicMs() + delayMs;
    if (this.#timer !== undefined && this.#timerDueMs <= dueMs) return;
    this.#timer?.cancel();
    this.#timerDueMs = dueMs;
    this.#timer = this.#options.clock.setTimer(Math.ceil(delayMs), () => void this.#refresh());
  }

  #wantsMore(): boolean {
    return this.#wanted;
  }

  /** A method prevents the compiler from narrowing the value across an `await`. */
  #isClosed(): boolean {
    return this.#closed;
  }

  #received(response: MetadataResponse, all: boolean): void {
    // Ignore a response that is older than what the watch has delivered. The watch sends each change only
    // once, so it would not repair the overwritten metadata.
    const isOutdated = this.#watch.covers(all) && response.metadataOffset < this.#watchedOffset;
    if (isOutdated) this.#waiters.settle();
    else this.#learn(response, all ? 'all' : 'tracked');
  }

  #learn(response: MetadataResponse, scope: MetadataScope): void {
    this.#clusterId = response.clusterId;
    this.#controllerId = response.controllerId;
    this.#addresses.learn(response.brokers);
    // Clients that run inside a broker need no shared addresses: their bootstrap address is that broker,
    // which they cannot outlive.
    if (!this.#options.connections.isMonitored(this.#options.bootstrap[0]!)) this.#addresses.share();
    for (const topic of response.topics) {
      // A topic that was forgotten during the request is skipped. It is no longer refreshed, so its leaders
      // would become stale.
      if (scope === 'all' || this.#tracked.has(topic.name)) this.#topics.learn(topic);
      else if (scope === 'changed' && topic.error === null) this.#topics.learn(topic);
      else if (scope === 'changed') this.#topics.forget(topic.name);
    }
    if (scope === 'all') {
      const present = new Set(response.topics.map(({ name }) => name));
      this.#topics.keepOnly(present);
      for (const topic of this.#waiters.topics) if (!present.has(topic)) this.#topics.markUnknown(topic);
    }
    this.#waiters.settle();
    this.#notify();
  }

  /**
   * The error for a topic or partition that is still unknown after `waitedMs`: UNKNOWN_TOPIC_OR_PARTITION, or
   * REQUEST_TIMED_OUT if no broker responded. Partition -1 refers to the topic.
   */
  missingError({ topic: name, partition }: TopicPartition, waitedMs: number): TidemarkError {
    const info = this.#topics.get(name);
    if (info !== undefined) {
      const { length: count } = info.partitions;
      const has = `topic "${name}" has ${count} ${count === 1 ? 'partition' : 'partitions'}`;
      const text = `partition ${partitionName(name, partition)} does not exist: ${has} (waited ${waitedMs} ms)`;
      return new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', text);
    }
    const error = this.#topics.error(name);
    if (error?.error === 'UNKNOWN_TOPIC_OR_PARTITION') {
      const command = withNamespaceFlag(this.#options.connections.namespace, `tidemark topic create ${name}`);
      const text = `topic "${name}" does not exist (waited ${waitedMs} ms); create it with: ${command}`;
      return new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', text, { cause: error });
    }
    const cause = error ?? this.#lastError;
    const requested = this.#addresses.all.join(', ');
    const text = `no metadata for topic "${name}" within ${waitedMs} ms from ${requested}${cause === undefined ? '' : `: ${cause.message}`}`;
    return new TidemarkError('REQUEST_TIMED_OUT', text, { cause });
  }

  #announceHints(): void {
    this.#hasNewHints = false;
    if (!this.#closed) this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
