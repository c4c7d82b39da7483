// Consumer: reads committed records in order from partitions assigned manually or by a group. Leader changes
// and lost connections neither repeat nor skip records. Prefetching is bounded in bytes, and brokers send
// more as the application reads. Errors that need a decision by the application are thrown, and the partition
// waits.
import { abortReason } from '@tidemark/async';
import { partitionName, TidemarkError } from '@tidemark/core';
import type { Binding } from '../binding.ts';
import { newConsumerMetrics, type ConsumerMetrics } from '../fetch/consumer-metrics.ts';
import { ConsumerPartition } from '../fetch/consumer-partition.ts';
import { warnOfDeletion, type UnreadDeletion } from '../fetch/deleted-records.ts';
import { fetchFilterOf } from '../fetch/fetch-filter.ts';
import { Fetcher } from '../fetch/fetcher.ts';
import { warnOfTruncation, type ResumedTruncation } from '../fetch/log-truncation.ts';
import { warnOfPartitionError } from '../fetch/partition-errors.ts';
import type { ConsumerConfigOptions } from '../generated/client-config.ts';
import type { CommittedOffset } from '../group/committed-offsets.ts';
import { ConsumerGroup } from '../group/consumer-group.ts';
import type { GroupEventListener } from '../group/group-events.ts';
import type { CommitOptions, OffsetToCommit } from '../group/offset-commits.ts';
import type { RebalanceListener } from '../group/rebalance-listener.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { LeaderCalls } from '../metadata/leader-calls.ts';
import {
  checkPosition,
  lookUpOffsets,
  validatePosition,
  type FoundOffset,
  type LookupSpec,
  type OffsetSpec,
} from '../metadata/offset-lookup.ts';
import { UnknownTopics } from '../metadata/unknown-topics.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Deserializer } from '../serializers.ts';
import { createWiring, type ClientOptions, type Wiring } from '../settings/client-settings.ts';
import { consumerSettings, type ConsumerSettings } from '../settings/consumer-settings.ts';
import { rejectStringAsList } from '../settings/option-checks.ts';
import type { GroupMetadata, OffsetSource } from '../transaction/group-metadata.ts';
import { AllPartitionsAssigner, type AssignAllOptions } from './all-partitions-assigner.ts';
import type { ConsumerBatch } from './consumer-batch.ts';
import { ConsumerPoller, type PollOptions } from './consumer-poller.ts';
import { deserializersOf, type ConsumerRecord } from './consumer-record.ts';
import type { RunOptions } from './consumer-run.ts';
import { RecordReader } from './record-reader.ts';

export interface ConsumerOptions<K = Uint8Array, V = Uint8Array> extends ClientOptions {
  /** Settings by their Kafka names, e.g. `{ 'fetch.max.wait.ms': 100 }`. */
  readonly config?: ConsumerConfigOptions | undefined;
  /** Converts the key of a record from bytes. By default, keys and values are returned as raw bytes. */
  readonly keyDeserializer?: Deserializer<K> | undefined;
  readonly valueDeserializer?: Deserializer<V> | undefined;
  /**
   * Called when an election has discarded records that were already read. Reading resumes at the point of
   * divergence. Default: emits a process warning.
   */
  readonly onTruncation?: ((truncation: ResumedTruncation) => void) | undefined;
  /**
   * Called when records were deleted by retention or DeleteRecords before they were read. Reading resumes at
   * the log start offset. With `auto.offset.reset=none`, an error is thrown instead. Default: emits a process
   * warning.
   */
  readonly onDeletion?: ((deletion: UnreadDeletion) => void) | undefined;
  /**
   * Same as `group.id` in `config`. The consumer gets only the records that match the group's bindings and
   * filter settings.
   */
  readonly groupId?: string | undefined;
  /**
   * Filters the records of a consumer without a group. Brokers send only records that match one of these
   * bindings, and no records if the list is empty. Unlike the bindings of a group, these are not stored in
   * the cluster. Reading fails with INVALID_REQUEST for an invalid binding. Default: all records.
   */
  readonly bindings?: readonly Binding[] | undefined;
  /**
   * Receives errors that no call can throw: failed automatic commits, partition errors during `run`, and a
   * KAFKA_STORAGE_ERROR that has lasted for 5 s and is still retried. Default: emits a process warning for
   * partition errors and ignores the others.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /** Receives events of the group membership. */
  readonly onGroupEvent?: GroupEventListener | undefined;
}

export interface Assignment extends TopicPartition {
  /** Start position. Default: determined by `auto.offset.reset`. */
  readonly position?: OffsetSpec | undefined;
}

export interface ConsumerCloseOptions {
  /** Total time for the last commit, the rebalance callbacks and leaving the group. Default: 30 s. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether a static member (`group.instance.id`) leaves the group, so that other members get its partitions
   * at once (KIP-1092). By default, a static member keeps its partitions until its session expires. Dynamic
   * members always leave.
   */
  readonly leaveGroup?: boolean | undefined;
}

export interface ReadOptions {
  /** Ends the iteration. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadBatchesOptions extends ReadOptions {
  /**
   * Also returns batches without records for the application: transaction markers, and aborted or filtered
   * batches. They show how far the consumer has read. Default: false.
   */
  readonly withEmpty?: boolean | undefined;
}

const CLOSE_TIMEOUT_MS = 30_000;

/**
 * Reads records in order, from partitions that a group or the application assigns. `K` and `V` are the types
 * that the deserializers return. Methods that need a group fail with INVALID_GROUP_ID without `groupId`.
 * After `close`, polling, assigning and committing fail with INVALID_REQUEST.
 *
 * @example
 * await using consumer = new Consumer({ brokers: ['localhost:9290'], groupId: 'billing', valueDeserializer: stringDeserializer });
 * consumer.subscribe(['orders']);
 * for await (const record of consumer) console.log(record.offset, record.value);
 */
export class Consumer<K = Uint8Array, V = Uint8Array> implements OffsetSource {
  readonly #wiring: Wiring;
  readonly #settings: ConsumerSettings;
  readonly #metrics = newConsumerMetrics();
  readonly #calls: LeaderCalls;
  readonly #fetcher: Fetcher;
  readonly #reader: RecordReader<K, V>;
  readonly #reads: ConsumerPoller<K, V>;
  readonly #group: ConsumerGroup | undefined;
  readonly #onError: (error: unknown) => void;
  readonly #unknown: UnknownTopics;
  #whole: AllPartitionsAssigner | undefined;
  #closing: Promise<void> | undefined;

  /** Throws INVALID_CONFIG for an invalid address or setting. */
  constructor(options: ConsumerOptions<K, V>) {
    this.#settings = consumerSettings(options.config, options.groupId);
    const filter = fetchFilterOf(this.#settings.group?.groupId, options.bindings);
    this.#wiring = createWiring(options);
    this.#onError = options.onError ?? ((): void => undefined);
    const { clock, random, connections, metadata } = this.#wiring;
    const { requestTimeoutMs, retryBackoff, group } = this.#settings;
    this.#calls = new LeaderCalls({ connections, metadata, clock, random, requestTimeoutMs, retryBackoff });
    this.#fetcher = new Fetcher({
      settings: this.#settings,
      clock,
      random,
      metadata,
      connections,
      calls: this.#calls,
      metrics: this.#metrics,
      filter,
      committed: group === undefined ? undefined : (at) => this.#group!.find(at),
      onGroupStart: (partition) => this.#group?.began(partition),
      onUpdate: () => this.#reads.wake('records'),
      onPositionChange: (partition) => this.#reads.wake(partition),
      onTruncation: options.onTruncation ?? warnOfTruncation,
      onDeletion: options.onDeletion ?? warnOfDeletion,
      onStall: options.onError ?? warnOfPartitionError,
    });
    this.#reader = new RecordReader(this.#fetcher, deserializersOf(options));
    this.#reads = new ConsumerPoller({
      clock,
      maxPollRecords: this.#settings.maxPollRecords,
      fetcher: this.#fetcher,
      reader: this.#reader,
      group: () => this.#group,
      takeUnreachable: () => connections.firstContact.takeFailure(),
      onPartitionError: options.onError ?? warnOfPartitionError,
    });
    connections.firstContact.onUnreachable(() => this.#reads.wakeAll());
    this.#unknown = new UnknownTopics({
      metadata,
      requestTimeoutMs,
      reportError: (error) => this.#fetcher.reportError(error),
    });
    if (group === undefined) return;
    this.#group = new ConsumerGroup({
      settings: { ...this.#settings, group },
      wiring: this.#wiring,
      fetcher: this.#fetcher,
      reader: this.#reader,
      contact: options.coordinatorContact,
      onEvent: options.onGroupEvent ?? ((): void => undefined),
      onError: this.#onError,
      onUpdate: () => this.#reads.wake('records'),
    });
  }

  /** Returns a snapshot of the metrics. */
  get metrics(): Readonly<ConsumerMetrics> {
    return { ...this.#metrics };
  }

  /** The partitions that are assigned now, including paused ones. */
  get assignment(): readonly TopicPartition[] {
    return [...this.#fetcher.partitions].map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Joins the consumer's group, which distributes the partitions of the subscribed topics among its members.
   * A pattern also matches topics created later. Replaces the previous subscription. Throws INVALID_CONFIG if
   * `topics` is a string instead of a list.
   */
  subscribe(topics: readonly string[] | RegExp, listener: RebalanceListener = {}): void {
    rejectStringAsList('subscribe', topics);
    this.#reads.checkOpen();
    const group = this.#requireGroup();
    this.#endWholeTopics();
    group.subscribe(topics, listener);
    this.#unknown.want(topics);
  }

  /** Revokes all partitions and leaves the group. */
  async unsubscribe({
    timeoutMs = CLOSE_TIMEOUT_MS,
    leaveGroup = false,
  }: ConsumerCloseOptions = {}): Promise<void> {
    this.#unknown.want([]);
    await this.#requireGroup().unsubscribe('the consumer has unsubscribed', timeoutMs, leaveGroup);
  }

  /**
   * Commits the given offsets, or the positions after all delivered records (with `run`: all processed
   * records). Resolves when the group has stored them. Rejects with `CommitFailed`, e.g. if the partitions
   * were reassigned, and with INVALID_REQUEST for an invalid offset.
   */
  async commit(offsets?: readonly OffsetToCommit[], options: CommitOptions = {}): Promise<void> {
    const group = this.#requireGroup();
    for (const { offset, ...at } of offsets ?? []) checkPosition(at, offset);
    await group.commit(offsets, options);
  }

  /** See `Committer.ownershipEpoch`. @internal */
  ownershipEpoch(at: TopicPartition): object | undefined {
    return this.#group?.ownershipEpoch(at);
  }

  /** See `Committer.topicId`. @internal */
  topicId(at: TopicPartition): string {
    return this.#requireGroup().topicId(at);
  }

  /** See `ConsumerMembership.decline`. It requires `group.protocol=consumer`. @internal */
  decline(at: TopicPartition, delayMs: number): void {
    this.#requireGroup().decline(at, delayMs);
  }

  /**
   * Returns offsets that move the group past records which its bindings or filter have skipped. Only
   * partitions whose delivered records are all committed are included. An application that commits explicit
   * offsets should also commit these periodically, or else the group's lag grows while no record matches.
   */
  filteredOffsets(): readonly OffsetToCommit[] {
    return this.#requireGroup().filteredOffsets();
  }

  /** Like `commit`, but does not wait. Commits take effect in call order. Errors go to `onError`. */
  commitSoon(offsets?: readonly OffsetToCommit[]): void {
    this.commit(offsets).catch(this.#onError);
  }

  /**
   * Continues at the group's committed offsets in all assigned partitions. Call it after a transaction that
   * contained the consumer's offsets has failed: its records are then read again, unless the transaction was
   * committed after all.
   */
  seekToCommitted(): void {
    this.#requireGroup().seekToCommitted();
  }

  /**
   * Identifies the group and its member for `Producer.sendOffsetsToTransaction`. Changes with each rebalance.
   */
  groupMetadata(): GroupMetadata {
    this.#requireGroup();
    const { identity } = this.#group!;
    const { groupId, instanceId } = this.#settings.group!;
    const { memberId, generation } = identity;
    // A member that has lost its generation reports 0, which no member has. With -1, the coordinator would
    // accept the offsets even though it has removed the member.
    const generationId = this.#group!.isMember ? Math.max(0, generation) : generation;
    return { groupId, memberId, generationId, groupInstanceId: instanceId };
  }

  /** Implements `OffsetSource`. Applications call `Transaction.sendOffsets` instead. */
  async commitInTransaction(
    producer: TransactionalProducer,
    offsets: readonly OffsetToCommit[] | undefined,
    timeoutMs: number,
  ): Promise<(() => void) | undefined> {
    const group = this.#requireGroup();
    for (const { offset, ...at } of offsets ?? []) checkPosition(at, offset);
    return group.commitInTransaction(producer, offsets, timeoutMs);
  }

  /**
   * Returns the group's committed offsets in the order of `partitions`; undefined for partitions without one.
   */
  committed(partitions: readonly TopicPartition[]): Promise<(CommittedOffset | undefined)[]> {
    return this.#requireGroup().committed(partitions);
  }

  /**
   * Assigns exactly these partitions. Partitions that were already assigned keep their position unless a new
   * one is given. With a group id, reading starts at the committed offsets and the consumer commits without
   * joining the group. No other consumer should use that group then. Throws INVALID_REQUEST if the consumer
   * has subscribed or a position is invalid.
   */
  assign(assignments: readonly Assignment[]): void {
    this.#checkAssignable();
    for (const { position, ...at } of assignments) if (position !== undefined) checkPosition(at, position);
    this.#endWholeTopics();
    this.#assign(assignments);
  }

  /**
   * Assigns all partitions of these topics, given by name or pattern, including partitions and topics created
   * later. Use it for consumers that each read everything. Starts at the given position or as
   * `auto.offset.reset` says; new partitions are read from their start. With a group id, reading starts at
   * the committed offsets, as with `assign`. Replaces the previous assignment. Resolves with the current
   * partitions. Rejects if no broker responds within `request.timeout.ms`. Rejects with INVALID_REQUEST if
   * the consumer has subscribed.
   */
  async assignAll(
    wanted: readonly string[] | RegExp,
    options: AssignAllOptions = {},
  ): Promise<readonly TopicPartition[]> {
    rejectStringAsList('assignAll', wanted);
    this.#checkAssignable();
    this.#endWholeTopics();
    this.#assign([]);
    const whole = new AllPartitionsAssigner({
      ...options,
      wanted,
      directory: this.#wiring.metadata,
      timeoutMs: this.#settings.requestTimeoutMs,
      add: (at, position) => this.#addOfTopic(at, position),
      remove: (at) => this.#remove(at),
      onRefused: (error) => this.#fetcher.reportError(error),
      onError: this.#onError,
    });
    this.#whole = whole;
    this.#unknown.want(wanted);
    await whole.begin();
    return this.assignment;
  }

  /**
   * Continues reading at `position`. Throws INVALID_REQUEST if the partition is not assigned or the position
   * is invalid.
   */
  seek(at: TopicPartition, position: OffsetSpec): void {
    const partition = this.#assigned(at);
    checkPosition(at, position);
    this.#fetcher.moveTo(partition, position);
  }

  /** Like `seek`, but the offset does not apply to a later topic with the same name. @internal */
  seekInTopic(at: TopicPartition & { readonly topicId: string }, offset: number): void {
    this.seek(at, offset);
    this.#assigned(at).topicId = at.topicId;
  }

  /**
   * Stops delivery from these partitions until `resume`. Prefetched records are kept unless they take too
   * much of the broker's prefetch window. Throws INVALID_REQUEST if a partition is not assigned.
   */
  pause(partitions: readonly TopicPartition[]): void {
    for (const at of partitions) {
      const partition = this.#assigned(at);
      this.#reader.putBack(partition);
      partition.paused = true;
      this.#fetcher.freeUpSpace(partition);
      this.#fetcher.refresh(partition);
    }
  }

  /** Resumes delivery from paused partitions. Throws INVALID_REQUEST if a partition is not assigned. */
  resume(partitions: readonly TopicPartition[]): void {
    for (const at of partitions) {
      const partition = this.#assigned(at);
      partition.paused = false;
      this.#fetcher.refresh(partition);
    }
    this.#reads.wake('records');
  }

  /**
   * Returns the offset of the next record to be delivered from the partition. Waits until it is known.
   * Rejects with INVALID_REQUEST if the partition is not assigned, with the error that has stopped the
   * partition, or with the signal's reason.
   */
  async position(at: TopicPartition, options: ReadOptions = {}): Promise<number> {
    for (;;) {
      const partition = this.#assigned(at);
      const position = this.#reader.position(partition);
      if (position >= 0) return position;
      if (partition.error !== undefined) throw partition.error;
      this.#reads.throwUnreachable();
      if (options.signal?.aborted === true) throw abortReason(options.signal);
      await this.#reads.wait(partition, undefined, options.signal);
      this.#reads.checkOpen();
    }
  }

  /**
   * Returns the log start offset of each partition. Rejects with UNKNOWN_TOPIC_OR_PARTITION if one does not
   * exist, and with REQUEST_TIMED_OUT after `default.api.timeout.ms`.
   */
  beginningOffsets(partitions: readonly TopicPartition[]): Promise<FoundOffset[]> {
    return this.#lookUp(partitions, 'start');
  }

  /**
   * Returns the offset after the last record of each partition that can be read: the high watermark, or the
   * last stable offset with `isolation.level=read_committed`. Rejects like `beginningOffsets`.
   */
  endOffsets(partitions: readonly TopicPartition[]): Promise<FoundOffset[]> {
    return this.#lookUp(partitions, 'end');
  }

  /**
   * Returns the first offset at or after the timestamp for each partition; -1 if there is none. `timestampMs`
   * is in whole milliseconds since the Unix epoch. Rejects with INVALID_REQUEST if it is invalid, and
   * otherwise like `beginningOffsets`.
   */
  async offsetsForTime(partitions: readonly TopicPartition[], timestampMs: number): Promise<FoundOffset[]> {
    for (const at of partitions) checkPosition(at, { timestampMs });
    return this.#lookUp(partitions, { timestampMs });
  }

  /**
   * Returns up to `maxRecords` as soon as one is available, or none after `timeoutMs`. Rejects with
   * INVALID_REQUEST during `run`, with `BrokersUnreachable`, or with an error of the group. The error of a
   * partition, such as OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE or `LogTruncationError`, is reported once; the
   * next call continues with the other partitions.
   */
  poll(options: PollOptions = {}): Promise<ConsumerRecord<K, V>[]> {
    return this.#reads.poll(options);
  }

  /** Same as `records()`. */
  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.records();
  }

  /** Iterates over records until `break`, `close()` or abort. The iteration throws the errors of `poll`. */
  records(options: ReadOptions = {}): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.#reads.records(options.signal);
  }

  /**
   * Iterates over whole batches. This is the fastest way to read, since it creates record objects only on
   * request. A batch counts as read when it is delivered. Do not combine with poll() or records() on the same
   * partitions. The iteration throws the errors of `poll`.
   */
  batches(options: ReadBatchesOptions = {}): AsyncIterableIterator<ConsumerBatch<K, V>> {
    return this.#reads.batches(options.signal, options.withEmpty === true);
  }

  /**
   * Passes each record to `eachMessage`, or each batch to `eachBatch`. Calls are sequential within a
   * partition, with up to `concurrency` partitions in parallel. Records count as processed, and are included
   * in automatic commits, when the handler returns. Resolves after an abort or `close()`, once running
   * handlers have finished. Rejects with a handler's error; the failed record is delivered again. Rejects
   * with INVALID_REQUEST for invalid options or a concurrent run. Errors of partitions go to `onError`.
   */
  run(options: RunOptions<K, V>): Promise<void> {
    return this.#reads.run(options);
  }

  /**
   * Commits processed records (with `enable.auto.commit`), revokes the group's partitions, leaves the group,
   * ends all iterations and closes the connections. Records that the application is still processing are not
   * committed; call `commit()` first to include them. Idempotent.
   */
  close({ timeoutMs = CLOSE_TIMEOUT_MS, leaveGroup = false }: ConsumerCloseOptions = {}): Promise<void> {
    this.#group?.callbacks.releaseCaller();
    this.#closing ??= this.#close(timeoutMs, leaveGroup);
    return this.#closing;
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #checkAssignable(): void {
    this.#reads.checkOpen();
    if (this.#group?.isSubscribed === true) {
      throw new TidemarkError(
        'INVALID_REQUEST',
        'the consumer has subscribed, so the group assigns its partitions; unsubscribe first',
      );
    }
    this.#group?.assignedByHand();
  }

  #assign(assignments: readonly Assignment[]): void {
    const wanted = new Set(assignments.map(({ topic, partition }) => partitionName(topic, partition)));
    for (const partition of [...this.#fetcher.partitions]) {
      if (!wanted.has(partition.name)) this.#fetcher.drop(partition);
    }
    for (const { position, ...at } of assignments) {
      const known = this.#fetcher.partition(at);
      if (known === undefined) this.#add(at, position, false);
      else if (position !== undefined) this.seek(known, position);
    }
  }

  #add(at: TopicPartition, position: OffsetSpec | undefined, goesWithTopic: boolean): ConsumerPartition {
    const partition = new ConsumerPartition(at.topic, at.partition);
    partition.goesWithTopic = goesWithTopic;
    partition.moveTo(position);
    this.#fetcher.add(partition);
    return partition;
  }

  /** The partition is added in the background, so an invalid position is reported by the next read. */
  #addOfTopic(at: TopicPartition, position: OffsetSpec | undefined): void {
    const wrong = position === undefined ? undefined : validatePosition(at, position);
    const partition = this.#add(at, wrong === undefined ? position : undefined, true);
    if (wrong !== undefined) this.#fetcher.fail(partition, wrong);
  }

  /** Removes the partition and returns its last position. */
  #remove(at: TopicPartition): OffsetSpec | undefined {
    const partition = this.#fetcher.partition(at);
    if (partition === undefined) return undefined;
    const position = this.#reader.position(partition);
    this.#fetcher.drop(partition);
    return position < 0 ? partition.wanted : position;
  }

  #endWholeTopics(): void {
    this.#whole?.close();
    this.#whole = undefined;
    this.#unknown.want([]);
  }

  #assigned(at: TopicPartition): ConsumerPartition {
    this.#checkUsable();
    const partition = this.#fetcher.partition(at);
    if (partition !== undefined) return partition;
    throw new TidemarkError(
      'INVALID_REQUEST',
      `${partitionName(at.topic, at.partition)} is not assigned to this consumer`,
    );
  }

  #lookUp(partitions: readonly TopicPartition[], spec: LookupSpec): Promise<FoundOffset[]> {
    const targets = partitions.map(({ topic, partition }) => ({ topic, partition, spec }));
    const { apiTimeoutMs, isolationLevel } = this.#settings;
    return lookUpOffsets(this.#calls, targets, apiTimeoutMs, isolationLevel);
  }

  async #close(timeoutMs: number, leaveGroup: boolean): Promise<void> {
    this.#endWholeTopics();
    await this.#reads.close(timeoutMs);
    await this.#group?.close(timeoutMs, leaveGroup);
    this.#fetcher.close();
    this.#wiring.metadata.close();
    this.#wiring.connections.close();
    this.#reads.wakeAll();
  }

  /**
   * Throws if the consumer is closed, except inside a rebalance callback: `close` invokes `onRevoked`, which
   * may still read positions and commit.
   */
  #checkUsable(): void {
    if (this.#group?.callbacks.isCaller !== true) this.#reads.checkOpen();
  }

  #requireGroup(): ConsumerGroup {
    this.#checkUsable();
    if (this.#group !== undefined) return this.#group;
    const text =
      'the consumer has no group: create it with a groupId, or use assignAll to read all partitions';
    throw new TidemarkError('INVALID_GROUP_ID', text);
  }
}
