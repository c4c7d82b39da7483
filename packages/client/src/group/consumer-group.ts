// Connects a consumer to its group: assigns and revokes partitions, commits offsets and notifies the
// application. A `GroupMembership` decides when these steps happen.
//
// Contract: once a partition's revocation starts, none of its records are delivered. After `onRevoked`, none
// of its offsets are committed. Automatic commits only include records that the application has finished
// processing.
import { unlessAborted } from '@tidemark/async';
import { invariant, TidemarkError } from '@tidemark/core';
import type { ConsumerPartition } from '../fetch/consumer-partition.ts';
import type { Fetcher } from '../fetch/fetcher.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { ConsumerSettings, GroupSettings } from '../settings/consumer-settings.ts';
import type { AssignmentHandler } from './assignment-handler.ts';
import { topicPartitionKey, type AssignedPartition } from './assignment.ts';
import { AutoCommit } from './auto-commit.ts';
import { ClassicMembership, type GroupMembership } from './classic-membership.ts';
import { CommittedOffsets, type CommittedOffset } from './committed-offsets.ts';
import { ConsumerMembership } from './consumer-membership.ts';
import { CoordinatorCalls, transportOf, type GroupTransport } from './coordinator-calls.ts';
import type { CoordinatorContact } from './coordinator-contact.ts';
import type { GroupEvent, GroupEventListener } from './group-events.ts';
import { GroupPartitions } from './group-partitions.ts';
import { GroupPositions } from './group-positions.ts';
import { InFlightRecords } from './in-flight-records.ts';
import { NO_MEMBER, type MemberIdentity } from './member-identity.ts';
import { OffsetCommits, type CommitOptions, type Committer, type OffsetToCommit } from './offset-commits.ts';
import { OffsetRefresh } from './offset-refresh.ts';
import { PollInterval } from './poll-interval.ts';
import { RebalanceCallbacks, type RebalanceCallback, type RebalanceListener } from './rebalance-listener.ts';
import { Subscription } from './subscription.ts';
import { TransactionalOffsets } from './transactional-offsets.ts';

/** Access to the rest of a batch that is read record by record. */
interface PartitionReader {
  /** Offset of the next record for the application; -1 if unknown. */
  position(partition: ConsumerPartition): number;
  putBack(partition: ConsumerPartition): void;
}

export interface ConsumerGroupOptions {
  readonly settings: ConsumerSettings & { readonly group: GroupSettings };
  readonly wiring: Wiring;
  readonly fetcher: Fetcher;
  readonly reader: PartitionReader;
  readonly transport?: GroupTransport | undefined;
  readonly contact?: CoordinatorContact | undefined;
  readonly onEvent: GroupEventListener;
  /** Receives errors that no call can throw. */
  readonly onError: (error: unknown) => void;
  /** Called when records or an error become available. */
  readonly onUpdate: () => void;
}

export class ConsumerGroup implements AssignmentHandler, Committer {
  readonly inFlight = new InFlightRecords();
  readonly callbacks: RebalanceCallbacks;
  readonly #options: ConsumerGroupOptions;
  readonly #settings: GroupSettings;
  readonly #calls: CoordinatorCalls;
  readonly #commits: OffsetCommits;
  readonly #committed: CommittedOffsets;
  readonly #positions: GroupPositions;
  readonly #partitions: GroupPartitions;
  readonly #transactional: TransactionalOffsets;
  readonly #refresh: OffsetRefresh;
  readonly #pollInterval: PollInterval;
  readonly #closing = new AbortController();
  readonly #stopListening: () => void;
  #autoCommit: AutoCommit | undefined;
  #membership: GroupMembership | undefined;
  #leaving: Promise<void> | undefined;
  #listener: RebalanceListener = {};
  /**
   * Errors for the application's next read. `#failure` is thrown by every read, each error in `#thrown` only
   * once.
   */
  #failure: TidemarkError | undefined;
  #thrown: unknown[] = [];

  constructor(options: ConsumerGroupOptions) {
    this.#options = options;
    this.#settings = options.settings.group;
    const { clock, random } = options.wiring;
    const { groupId, requestTimeoutMs, retryBackoff } = this.#settings;
    this.callbacks = new RebalanceCallbacks({
      clock,
      timeoutMs: this.#settings.maxPollIntervalMs,
      onError: (error) => {
        options.onError(error);
        this.#thrown.push(error);
        options.onUpdate();
      },
    });
    this.#calls = new CoordinatorCalls({
      groupId,
      transport: options.transport ?? transportOf(options.wiring),
      clock,
      random,
      requestTimeoutMs,
      retryBackoff,
      contact: options.contact,
      onProblem: (error) => this.#emit({ type: 'retrying', error }),
      onFound: (coordinator) => this.#emit({ type: 'coordinator-found', ...coordinator }),
    });
    this.#commits = new OffsetCommits({
      settings: this.#settings,
      clock,
      random,
      calls: this.#calls,
      committer: this,
      onCommitted: (offsets) => this.#emit({ type: 'committed', offsets }),
    });
    const { fetcher, reader } = options;
    const commits = this.#commits;
    const presentTopicId = (at: TopicPartition) => this.#presentTopicId(at);
    const positions = new GroupPositions({
      fetcher,
      commits,
      presentTopicId,
      inFlight: this.inFlight,
      position: (partition) => reader.position(partition),
    });
    this.#positions = positions;
    this.#partitions = new GroupPartitions({
      fetcher,
      positions,
      commits,
      presentTopicId,
      putBack: (partition) => reader.putBack(partition),
      mayReset: options.settings.reset.kind !== 'none',
    });
    this.#transactional = new TransactionalOffsets({
      fetcher,
      positions,
      commits,
      autoCommit: this.#settings.autoCommit,
      isMember: () => this.isMember,
    });
    this.#committed = new CommittedOffsets(this.#calls, groupId, () => ({
      deadlineMs: clock.monotonicMs() + this.#settings.apiTimeoutMs,
      signal: this.#closing.signal,
    }));
    this.#refresh = new OffsetRefresh({
      groupId,
      clock,
      calls: this.#calls,
      onError: options.onError,
      partitions: () =>
        [...options.fetcher.partitions].map(({ topic, partition, topicId }) => ({
          topic,
          partition,
          topicId,
        })),
    });
    this.#pollInterval = new PollInterval({
      clock,
      intervalMs: this.#settings.maxPollIntervalMs,
      inFlight: this.inFlight,
      onExpired: () => this.#membership?.applicationIsLate(),
    });
    this.#stopListening = options.wiring.metadata.onChange(() => this.#partitions.checkRecreatedTopics());
  }

  get isSubscribed(): boolean {
    return this.#membership !== undefined;
  }

  get identity(): MemberIdentity {
    return this.#membership?.identity ?? NO_MEMBER;
  }

  get isMember(): boolean {
    return this.#membership !== undefined;
  }

  get isInRound(): boolean {
    return this.#membership?.isInRound ?? false;
  }

  get isClosing(): boolean {
    return this.#membership?.isClosing ?? false;
  }

  onRejected(error: TidemarkError, identity: MemberIdentity): void {
    this.#membership?.onRejected(error, identity);
  }

  ownershipEpoch(at: TopicPartition): ConsumerPartition | undefined {
    return this.#options.fetcher.partition(at);
  }

  topicId(at: TopicPartition): string {
    return this.#positions.topicId(at);
  }

  subscribe(wanted: readonly string[] | RegExp, listener: RebalanceListener): void {
    const { wiring, fetcher } = this.#options;
    this.#listener = listener;
    const subscription = new Subscription({
      wanted,
      directory: wiring.metadata,
      clock: wiring.clock,
      timeoutMs: this.#settings.requestTimeoutMs,
      committed: this.#beginsAnywhere ? (partitions) => this.#committed.fetchEach(partitions) : undefined,
      onRefused: (error) => fetcher.reportError(error),
      onChange: (reason) => this.#membership?.requestRejoin(reason),
    });
    if (this.#membership !== undefined) {
      this.#membership.resubscribe(subscription);
      return;
    }
    for (const partition of [...fetcher.partitions]) fetcher.drop(partition);
    this.#refresh.stop();
    this.#failure = undefined;
    this.#pollInterval.start();
    this.#startAutoCommit();
    const Member = this.#settings.protocol === 'consumer' ? ConsumerMembership : ClassicMembership;
    this.#membership = new Member({
      settings: this.#settings,
      clock: wiring.clock,
      random: wiring.random,
      calls: this.#calls,
      subscription,
      holder: this,
      onEvent: (event) => this.#emit(event),
      onFailed: (error) => {
        this.#failure = error;
        this.#options.onUpdate();
      },
    });
  }

  decline(at: TopicPartition, delayMs: number): void {
    invariant(this.#membership instanceof ConsumerMembership, 'only the consumer protocol can decline');
    void this.#membership.decline(at, delayMs);
  }

  /** The consumer assigned its partitions manually and uses the group only for its offsets. */
  assignedByHand(): void {
    this.#startAutoCommit();
    this.#refresh.start();
  }

  /** The application requests more, so it has processed all previous records. */
  enter(): void {
    this.inFlight.releaseAll();
    this.#pollInterval.enter();
  }

  leave(): void {
    this.#pollInterval.leave();
  }

  /** The application gets the records from `offset` to `endOffset`, exclusive. */
  onDelivered(partition: ConsumerPartition, offset: number, endOffset: number): void {
    partition.deliveredEnd = endOffset;
    const now = this.#options.wiring.clock.monotonicMs();
    this.inFlight.markDelivered(partition, offset, now);
    this.#pollInterval.handedOut(now);
  }

  /** The application has processed all records below `offset` and is processing the next one. */
  advanced(partition: ConsumerPartition, offset: number): void {
    this.inFlight.advance(partition, offset, this.#options.wiring.clock.monotonicMs());
  }

  /** Throws pending errors. */
  check(): void {
    if (this.#thrown.length > 0) throw this.#thrown.shift();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Returns the group's committed offset as the partition's start position. */
  async find({ topic, partition: index }: TopicPartition): Promise<CommittedOffset | undefined> {
    const at = { topic, partition: index };
    const partition = this.#options.fetcher.partition(at);
    const present = this.#presentTopicId(at) ?? '';
    // Ties the position to this topic, so that it does not apply to a later topic with the same name.
    if (partition !== undefined && present !== '') partition.topicId = present;
    const generation = partition?.generation;
    const { committed, topicId, startsAtBeginning } = await this.#committed.find({ ...at, topicId: present });
    if (committed !== undefined) this.#commits.learn(at, committed.offset, topicId);
    // The client has no metadata for the topic yet, so use the topic ID from the coordinator. Otherwise, the
    // offset could be applied to a topic that is recreated before the metadata arrives.
    const isUnmoved = partition !== undefined && partition.generation === generation;
    if (isUnmoved && present === '' && topicId !== '') {
      partition.topicId = topicId;
      this.#partitions.checkRecreatedTopics();
    }
    // An empty `topicId` means that the topic does not exist yet. All its records will be newer than the
    // assignment, so read it from the start.
    if (isUnmoved && (startsAtBeginning || topicId === '')) partition.isNew = true;
    return committed;
  }

  /**
   * Commits the group's start position for a partition at once. If the member ends before it reads anything,
   * the next owner starts there. It also distinguishes this partition from new ones, which have no committed
   * offset.
   */
  began({ topic, partition, position: offset }: ConsumerPartition): void {
    if (this.#membership === undefined || !this.#beginsAnywhere) return;
    const { requestTimeoutMs: timeoutMs } = this.#settings;
    this.#commits.commit([{ topic, partition, offset }], { timeoutMs }).catch(this.#options.onError);
  }

  /** Whether `auto.offset.reset` may start after the log start. Only then must new partitions be detected. */
  get #beginsAnywhere(): boolean {
    const { kind } = this.#options.settings.reset;
    return kind === 'latest' || kind === 'by-duration';
  }

  /** Returns committed offsets in the order of `partitions`; undefined for partitions without one. */
  async committed(partitions: readonly TopicPartition[]): Promise<(CommittedOffset | undefined)[]> {
    const found = await this.#committed.fetch(partitions);
    return partitions.map((each) => found.get(topicPartitionKey(each)));
  }

  /** Without `offsets`, commits all delivered records except those that `run` is still processing. */
  async commit(offsets: readonly OffsetToCommit[] | undefined, options: CommitOptions): Promise<void> {
    const requested = offsets ?? this.#positions.all((partition) => partition.inProcess);
    await this.#commits.commit(requested, options);
    // Later automatic commits continue from these offsets instead of the start of the records in progress.
    for (const { offset, leaderEpoch = -1, ...at } of requested) {
      const partition = this.#options.fetcher.partition(at);
      if (partition !== undefined) this.inFlight.place(partition, { offset, leaderEpoch });
    }
  }

  filteredOffsets(): readonly OffsetToCommit[] {
    return this.#positions.filtered();
  }

  /** See `TransactionalOffsets.add`. */
  commitInTransaction(
    producer: TransactionalProducer,
    offsets: readonly OffsetToCommit[] | undefined,
    timeoutMs: number,
  ): Promise<(() => void) | undefined> {
    return this.#transactional.add(producer, offsets, timeoutMs);
  }

  /** Continues at the committed offsets. */
  seekToCommitted(): void {
    const { fetcher } = this.#options;
    this.#transactional.seekToCommitted();
    for (const partition of [...fetcher.partitions]) {
      // Forget the last known commit. It may come from a transaction with an unknown outcome, so the same
      // offset may have to be sent again.
      this.#commits.forget(partition);
      fetcher.moveTo(partition, undefined);
    }
  }

  /** Revokes all partitions and leaves the group. A static member only leaves with `isFinal`. */
  async unsubscribe(reason: string, timeoutMs: number, isFinal: boolean): Promise<void> {
    const membership = this.#membership;
    if (membership === undefined) return;
    // Do not close the membership a second time from inside a rebalance callback that the closing has
    // invoked, because that would invoke the callback again.
    if (!this.callbacks.releaseCaller() || !membership.isClosing)
      this.#leaving = membership.close(reason, timeoutMs, isFinal);
    await this.#leaving;
    if (this.#membership !== membership) return;
    this.#pollInterval.stop();
    this.#autoCommit?.stop();
    this.#autoCommit = undefined;
    this.#membership = undefined;
  }

  async close(timeoutMs: number, isFinal: boolean): Promise<void> {
    this.#pollInterval.stop();
    this.#refresh.stop();
    this.#stopListening();
    const isByHand = this.#membership === undefined && this.#autoCommit !== undefined;
    this.#autoCommit?.stop();
    if (isByHand) await this.#commitDone([...this.#options.fetcher.partitions], timeoutMs);
    await this.unsubscribe('the consumer is closed', timeoutMs, isFinal);
    await this.#commits.settled();
    this.#closing.abort(new TidemarkError('NETWORK_EXCEPTION', 'the consumer is closed'));
  }

  owned(): readonly TopicPartition[] {
    return this.#partitions.owned();
  }

  async revoke(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void> {
    const given = this.#partitions.withhold(partitions);
    await this.inFlight.whenReleased(given, signal);
    await this.#release(given, signal);
  }

  async revokeOnClose(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void> {
    await this.#release(this.#partitions.withhold(partitions), signal);
  }

  async lose(reason: string): Promise<void> {
    const partitions = this.owned();
    const lost = this.#partitions.withhold(partitions);
    if (lost.length === 0) return;
    this.#transactional.abandon(lost);
    await this.#callBack('onLost', partitions);
    this.#partitions.drop(lost);
    this.#emit({ type: 'lost', partitions, reason });
  }

  async assign(assigned: readonly AssignedPartition[], generation: number): Promise<void> {
    const { fetcher, onUpdate } = this.#options;
    const added = assigned.map(({ topic, partition }) => ({ topic, partition }));
    const newPartitions = assigned.map((each) => {
      const taken = this.#partitions.create(each);
      taken.isNew = each.isNew === true;
      taken.withheld = true;
      fetcher.add(taken);
      return taken;
    });
    await this.#callBack('onAssigned', added);
    for (const partition of newPartitions) {
      partition.withheld = false;
      fetcher.refresh(partition);
    }
    this.#partitions.checkRecreatedTopics();
    this.#emit({ type: 'assigned', generation, assigned: this.owned(), added });
    onUpdate();
  }

  async whenReleased(signal: AbortSignal): Promise<void> {
    await this.inFlight.whenReleased(undefined, signal);
  }

  async whenHere(signal: AbortSignal): Promise<void> {
    await unlessAborted(this.#pollInterval.arrival(), signal);
  }

  #presentTopicId({ topic }: TopicPartition): string | undefined {
    return this.#options.wiring.metadata.topic(topic)?.id;
  }

  async #release(given: readonly ConsumerPartition[], signal: AbortSignal): Promise<void> {
    if (this.#settings.autoCommit) await this.#commitDone(given, this.#settings.apiTimeoutMs, signal);
    await unlessAborted(this.#commits.settled(), signal);
    const partitions = given.map(({ topic, partition }) => ({ topic, partition }));
    await this.#callBack('onRevoked', partitions);
    this.#transactional.abandon(given);
    this.#partitions.drop(given);
    this.#emit({ type: 'revoked', partitions });
  }

  /**
   * Commits the processed records of these partitions. A failure is only reported, so that the revocation
   * continues; the next owner reads the uncommitted records again.
   */
  async #commitDone(
    partitions: readonly ConsumerPartition[],
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<void> {
    const mine = new Set(partitions);
    const offsets = this.#positions.due().filter((each) => mine.has(this.#options.fetcher.partition(each)!));
    try {
      await this.#commits.commit(offsets, { timeoutMs, signal });
    } catch (error) {
      if (signal?.aborted === true) throw error;
      this.#options.onError(error);
    }
  }

  async #callBack(name: RebalanceCallback, partitions: readonly TopicPartition[]): Promise<void> {
    await this.callbacks.invoke(this.#listener, name, partitions);
  }

  #startAutoCommit(): void {
    if (!this.#settings.autoCommit || this.#autoCommit !== undefined) return;
    this.#autoCommit = new AutoCommit({
      clock: this.#options.wiring.clock,
      intervalMs: this.#settings.autoCommitIntervalMs,
      // Commits need a valid generation, so skip them during a rebalance.
      due: () => (this.isMember && this.identity.generation < 0 ? [] : this.#positions.due()),
      commit: (offsets) =>
        this.#commits.commit(offsets, {
          timeoutMs: this.#settings.requestTimeoutMs,
          signal: this.#closing.signal,
        }),
      onError: this.#options.onError,
    });
  }

  #emit(event: GroupEvent): void {
    try {
      this.#options.onEvent(event);
    } catch (error) {
      // An error in the listener must not affect the group.
      this.#options.onError(error);
    }
  }
}
