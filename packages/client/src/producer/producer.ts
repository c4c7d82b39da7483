// Producer: writes records in batches with the guarantees of `acks` and `enable.idempotence`. Preserves the
// call order within each partition, even after failures (without idempotence: only with one request in
// flight). Each accepted record completes exactly once, with a receipt or an error.
import { withTimeout } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import type { Clock } from '@tidemark/core';
import { nodeCodecs } from '@tidemark/compression';
import { requestedDelivery, type Codecs, type RecordHeader } from '@tidemark/record';
import { findBlockedTopics, type BlockedTopics } from './blocked-topics.ts';
import { UnsentRecords } from './close-report.ts';
import type { CloseReport } from './close-report.ts';
import { splitBatch } from './batch-splitter.ts';
import { createWiring } from '../settings/client-settings.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import type { PartitionInfo } from '../metadata/cluster-info.ts';
import { InterceptorChain } from './interceptors.ts';
import { PendingFlushes } from './pending-flushes.ts';
import { finalError } from './produce-response-handler.ts';
import type { ProducerBatch } from './producer-batch.ts';
import { ProducerIdentity, noProducerIdError } from './producer-identity.ts';
import type { ProducerIdSource } from './producer-identity.ts';
import { newProducerMetrics } from './producer-metrics.ts';
import type { ProducerMetrics } from './producer-metrics.ts';
import type { ProducerOptions } from './producer-options.ts';
import { NO_HEADERS, scheduledHeaders, unknownRecordProperty, withRoutingKey } from './producer-record.ts';
import type { TransactionalProducer } from './producer-identity.ts';
import type { ProducerRecord } from './producer-record.ts';
import { ProducerSender } from './producer-sender.ts';
import { producerSettings } from '../settings/producer-settings.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import type { BatchReceipt, DeliveryCallback, Receipt } from './receipt.ts';
import { RecordAccumulator } from './record-accumulator.ts';
import { RecordClock } from './record-clock.ts';
import { serializationError, serializeOrThrow } from './record-serialization.ts';
import type { GroupMetadata, OffsetSource } from '../transaction/group-metadata.ts';
import type { PreparedTransaction } from '../transaction/prepared-transaction.ts';
import type { CommitTransactionOptions, Transaction } from '../transaction/transaction.ts';
import { Transactions } from '../transaction/transactions.ts';
import { MissingPartitions } from './missing-partitions.ts';
import { UndeliveredBatches } from './undelivered-batches.ts';
import { bytesSerializer } from '../serializers.ts';
import { withTraceContext } from '../trace-context.ts';
import type { Bytes, Serializer } from '../serializers.ts';

/**
 * Writes records to topics, in batches. `K` and `V` are the types that the serializers accept. The methods
 * for transactions throw INVALID_REQUEST without `transactional.id`, and reject with `ProducerFenced` once
 * another producer uses that ID.
 *
 * @example
 * await using producer = new Producer({ brokers: ['localhost:9290'] });
 * const { partition, offset } = await producer.send({ topic: 'orders', key: 'ann', value: 'tea' });
 */
export class Producer<K = Bytes, V = Bytes> {
  readonly #wiring: Wiring;
  readonly #clock: Clock;
  readonly #settings: ProducerSettings;
  readonly #codecs: Codecs;
  readonly #metrics = newProducerMetrics();
  readonly #identity: ProducerIdSource | undefined;
  /** Only with `transactional.id`. */
  readonly #transactions: Transactions | undefined;
  readonly #sender: ProducerSender;
  readonly #accumulator: RecordAccumulator;
  readonly #interceptors: InterceptorChain<K, V>;
  readonly #keySerializer: Serializer<K>;
  readonly #valueSerializer: Serializer<V>;
  readonly #onError: (error: unknown) => void;
  readonly #traceHeaders: boolean;
  readonly #flushes = new PendingFlushes();
  readonly #onSpaceAvailable = new Set<() => void>();
  readonly #recordClock: RecordClock;
  readonly #undelivered: UndeliveredBatches;
  #closing: Promise<CloseReport> | undefined;
  /** Returns why no record is accepted now. Undefined while a producer without transactions is open. */
  #rejectionReason: (() => TidemarkError | undefined) | undefined;
  /** `close` has failed all records that were left. */
  #hasEnded = false;
  #isPrepared = false;

  /** Throws INVALID_CONFIG for an invalid address or setting. */
  constructor(options: ProducerOptions<K, V>) {
    this.#settings = {
      ...producerSettings(options.config),
      freesBuffers: options.freesBuffers,
      transactionSessionMs: options.transactionSessionMs,
    };
    this.#wiring = createWiring(options, { writes: true });
    const { clock, random, connections, metadata } = this.#wiring;
    const settings = this.#settings;
    this.#clock = clock;
    this.#recordClock = new RecordClock(clock);
    this.#codecs = nodeCodecs();
    // Check now that the compression codec can be loaded. Batches are compressed in the background, where no
    // caller would receive the error.
    const noCodec =
      settings.compression === 'none' ? undefined : this.#codecs[settings.compression].loadFailure?.();
    if (noCodec !== undefined) this.#rejectionReason = () => TidemarkError.from(noCodec);
    this.#onError = options.onError ?? ((): void => undefined);
    this.#traceHeaders = options.traceHeaders ?? false;
    this.#interceptors = new InterceptorChain(options.interceptors ?? [], (error) => {
      this.#metrics.interceptorErrors += 1;
      this.#onError(error);
    });
    // The default serializers match the default types of K and V.
    this.#keySerializer = options.keySerializer ?? (bytesSerializer as unknown as Serializer<K>);
    this.#valueSerializer = options.valueSerializer ?? (bytesSerializer as unknown as Serializer<V>);
    const metrics = this.#metrics;
    const { checksPartitions = false, isolatesTopics = false, maxThrottledAttempts = Infinity } = options;
    this.#accumulator = new RecordAccumulator({
      settings,
      clock,
      random,
      metadata,
      metrics,
      partitioner: options.partitioner,
      isUnavailable: (brokerId) => this.#sender.isUnavailable(brokerId),
      throttledUntilMs: (brokerId) => this.#sender.throttledUntilMs(brokerId),
      isolatesTopics,
      onNewTopic: () => this.prepare(),
      onDeadline: (deadlineMs) => this.#undelivered.watch(deadlineMs),
      onReady: (queue) => this.#sender.markReady(queue),
      onNothingWaits: () => this.#checkSpace(),
      onRefused: (callback, error) => this.#onRejected(callback, error),
    });
    if (settings.transactionalId !== '') {
      const records = {
        fail: (error: TidemarkError) => this.#undelivered.failAll(error),
        flush: () => this.flush(),
        beginEpoch: () => {
          for (const queue of this.#accumulator.queues()) queue.beginEpoch();
          this.#accumulator.dropIdleTopics();
        },
      };
      const outcomes = { callback: options.onPreparedTransaction, onError: this.#onError };
      const transactions = new Transactions(settings, this.#wiring, records, outcomes);
      this.#transactions = transactions;
      this.#identity = transactions.manager;
      this.#rejectionReason ??= () => transactions.manager.rejection();
    } else if (settings.idempotence) {
      const { requestTimeoutMs, retryBackoff } = settings;
      const onReady = (): void => this.#sender.wake();
      this.#identity = new ProducerIdentity({
        connections,
        metadata,
        clock,
        random,
        requestTimeoutMs,
        retryBackoff,
        onReady,
        onRefused: (error) => this.#failWithoutId(error),
      });
    }
    this.#sender = new ProducerSender({
      settings,
      codecs: this.#codecs,
      clock,
      random,
      metadata,
      connections,
      identity: this.#identity,
      metrics,
      isolatesTopics,
      maxThrottledAttempts,
      beforeSend: checksPartitions
        ? (queue, topic) => this.#undelivered.failOutdated(queue, topic)
        : undefined,
      onOverdue: () => this.#undelivered.expire(),
      onSettled: (batch, receipt, error) => this.#settled(batch, receipt, error),
      onReleased: (batch) => this.#released(batch),
      split: (batch, second) => this.#split(batch, second),
    });
    this.#undelivered = new UndeliveredBatches({
      clock,
      deliveryTimeoutMs: settings.deliveryTimeoutMs,
      split: (batch, second) => this.#split(batch, second),
      identity: this.#identity,
      accumulator: this.#accumulator,
      sender: this.#sender,
      onFailed: (batch, error) => this.#settled(batch, undefined, error),
      onReleased: (batch) => this.#released(batch),
    });
    metadata.keepTopics(() => this.#accumulator.busyTopics());
    metadata.onChange(() => {
      if (this.#transactions === undefined) this.#accumulator.dropIdleTopics();
      this.#accumulator.metadataChanged();
      this.#sender.leadersChanged();
    });
    if (checksPartitions) {
      const missing = new MissingPartitions(this.#wiring, this.#undelivered, settings.unknownTopicTimeoutMs);
      metadata.onChange(() => missing.metadataChanged(this.#accumulator.queues()));
    }
    this.#transactions?.start();
  }

  /** Returns a snapshot of the metrics. */
  get metrics(): Readonly<ProducerMetrics> {
    return { ...this.#metrics };
  }

  /**
   * Sends a record. Resolves with a receipt once `acks` is satisfied. Waits up to `max.block.ms` if
   * `buffer.memory` is exhausted or the topic is unknown.
   *
   * Rejects with INVALID_RECORD if a serializer or the partitioner fails, INVALID_TXN_STATE if a
   * transactional producer has no open transaction, INVALID_REQUEST after `close`, or an error such as
   * MESSAGE_TOO_LARGE, UNKNOWN_TOPIC_OR_PARTITION or TOPIC_AUTHORIZATION_FAILED. Rejects with
   * REQUEST_TIMED_OUT if the buffer stays full, or after `delivery.timeout.ms`; in the second case, the
   * record may have been stored. That error also replaces the refusal of a retry whose earlier attempt may
   * have stored the record. After NOT_ENOUGH_REPLICAS, it was certainly not stored.
   */
  send(record: ProducerRecord<K, V>): Promise<Receipt>;
  /**
   * Sends a record, and calls `callback` once with the error or the receipt. Errors that the callback throws
   * go to `onError`.
   */
  send(record: ProducerRecord<K, V>, callback: DeliveryCallback): void;
  send(record: ProducerRecord<K, V>, callback?: DeliveryCallback): Promise<Receipt> | undefined {
    if (callback !== undefined) {
      this.#take(record, (error, receipt) => this.#callBack(callback, error, receipt));
      return undefined;
    }
    const receipt = new Promise<Receipt>((resolve, reject) => {
      this.#take(record, (error, given) => {
        if (error !== undefined) reject(error);
        else resolve(given!);
      });
    });
    // Avoid an unhandled rejection. In a transaction the application need not await each record, because the
    // commit reports the error too.
    if (this.#transactions !== undefined) receipt.catch(() => undefined);
    return receipt;
  }

  /**
   * Like `send`, but the record fails at `deadlineMs` on the monotonic clock, wherever it waits, and is not
   * sent afterwards. It fails at once if its leader has reported a throttle time that ends later. @internal
   */
  sendUntil(record: ProducerRecord<K, V>, deadlineMs: number, signal?: AbortSignal): Promise<Receipt> {
    return new Promise((resolve, reject) => {
      const callback: DeliveryCallback = (error, receipt) =>
        error === undefined ? resolve(receipt!) : reject(error);
      this.#take(record, signal === undefined ? callback : Object.assign(callback, { signal }), deadlineMs);
    });
  }

  /**
   * Starts to fetch, in parallel, what the first record would otherwise wait for in sequence: connections, a
   * producer ID and the metadata of `topic`. Only the first call has an effect. @internal
   */
  prepare(topic?: string): void {
    if (this.#isPrepared) return;
    this.#isPrepared = true;
    const { connections, metadata } = this.#wiring;
    const address = connections.preconnect();
    if (this.#identity instanceof ProducerIdentity) void this.#identity.prefetch(address);
    if (topic !== undefined) void metadata.prefetch(address, topic);
  }

  /** Fails the waiting records of `sendUntil` whose signals are aborted. @internal */
  dropCancelled(): void {
    this.#undelivered.dropCancelled();
  }

  /**
   * Sends a record without reporting its outcome. Errors go to `onError` and the metrics. If this returns
   * false, await `ready()` before the next record. Throws INVALID_REQUEST after `close`. A transactional
   * producer also throws if no transaction is open or it has failed.
   */
  sendOneWay(record: ProducerRecord<K, V>): boolean {
    return this.#take(record, undefined);
  }

  /**
   * The fastest way to send: takes raw bytes, skips interceptors and allocates nothing per record. Otherwise
   * like `sendOneWay`. The bytes are copied before the call returns. If it returns false, do not modify them
   * until `ready()` resolves. `timestampMs` is in milliseconds since the Unix epoch, and defaults to now.
   */
  sendBytes(
    topic: string,
    partition: number | undefined,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[] = NO_HEADERS,
    timestampMs: number = this.#recordClock.wallMs(),
  ): boolean {
    const error = this.#rejectionReason?.();
    if (error !== undefined) throw error;
    this.#metrics.recordsAccepted += 1;
    return this.#accumulator.add(topic, partition, key, value, headers, timestampMs, undefined);
  }

  /** Resolves when no records wait for memory or metadata. */
  ready(): Promise<void> {
    if (this.#metrics.recordsWaiting === 0) return Promise.resolve();
    return new Promise((resolve) => this.#onSpaceAvailable.add(resolve));
  }

  /**
   * Sends all open batches without waiting for `linger.ms`. Resolves once all previous records have succeeded
   * or failed. Does not reject for failed records.
   */
  async flush(): Promise<void> {
    this.#accumulator.openBatches.beginEager();
    try {
      await this.#accumulator.noneWaits();
      if (!this.#hasEnded) await this.#flushes.wait(new Set(this.#accumulator.batches));
    } finally {
      this.#accumulator.openBatches.endEager();
    }
  }

  /**
   * Runs `work` in a transaction and returns its result. Commits after `work` has succeeded and all records
   * are stored. Otherwise, aborts and rejects with the cause. Requires `transactional.id`. A producer runs
   * one transaction at a time. A concurrent call rejects with INVALID_TXN_STATE. After
   * `TransactionOutcomeUnknown`, the transaction may have been committed.
   */
  transaction<T>(
    work: (transaction: Transaction<K, V>) => T | Promise<T>,
    options: CommitTransactionOptions = {},
  ): Promise<T> {
    return this.#requireTransactions().run(this, work, options);
  }

  /**
   * Runs `work` in a transaction and prepares it, for a commit together with a change in a database
   * (KIP-939). The transaction then waits for `commit` or `abort`, also if the producer is closed or fails.
   * Aborts and rejects with the cause if `work` or a record fails.
   */
  prepareTransaction(work: (transaction: Transaction<K, V>) => unknown): Promise<PreparedTransaction> {
    return this.#requireTransactions().prepare(this, work);
  }

  /**
   * Waits for the producer ID. Getting it fences earlier producers with the same `transactional.id` and
   * aborts their open transaction. Optional: the producer requests it when it is created, and the first
   * transaction waits for it, too. Rejects with INVALID_TXN_STATE if a transaction is open.
   */
  initTransactions(): Promise<void> {
    return this.#requireTransactions().manager.init();
  }

  /**
   * Begins a transaction that `commitTransaction` or `abortTransaction` ends. Prefer `transaction`. Rejects
   * with INVALID_TXN_STATE if the previous one has not ended.
   */
  beginTransaction(): Promise<void> {
    return this.#requireTransactions().begin();
  }

  /** Like `Transaction.sendOffsets`. */
  sendOffsetsToTransaction(
    consumer: OffsetSource | GroupMetadata,
    offsets?: readonly OffsetToCommit[],
  ): Promise<void> {
    return this.#requireTransactions().sendOffsets(consumer, offsets);
  }

  /** See `ProducerSender.sourceQueue`. @internal */
  setSourceQueue(queue: string | undefined): void {
    this.#sender.sourceQueue = queue;
  }

  /** Whether a leader of the topic has told this producer to wait for its quota. @internal */
  isThrottled(topic: string): boolean {
    const partitions = this.#wiring.metadata.topic(topic)?.partitions ?? [];
    return partitions.some(({ leaderId }) => this.#sender.isThrottled(leaderId));
  }

  /** @internal */
  blockedTopics(): BlockedTopics {
    return findBlockedTopics(this.#accumulator.queues(), this.#wiring.metadata);
  }

  /** Fails the records that are not in flight. The open transaction can then only be aborted. @internal */
  failTransaction(error: TidemarkError): void {
    this.#requireTransactions().manager.fail(error);
  }

  /**
   * Lets a broker write to the open transaction. If `write` rejects, the transaction can only be
   * aborted. @internal
   */
  writeInTransaction(write: (producer: TransactionalProducer) => Promise<void>): Promise<void> {
    return this.#requireTransactions().manager.addOffsets((producer) =>
      write(producer).then(() => () => undefined),
    );
  }

  /**
   * Commits after all records are stored. Rejects if one of them has failed; then call `abortTransaction`.
   * After REQUEST_TIMED_OUT, the outcome is unknown; then call `commitTransaction` again. Rejects with
   * INVALID_TXN_STATE if no transaction is open, and with TRANSACTION_ABORTABLE if it has exceeded
   * `transaction.timeout.ms`.
   */
  commitTransaction(options: CommitTransactionOptions = {}): Promise<void> {
    return this.#requireTransactions().commit(options);
  }

  /**
   * Drops records that are still waiting, and aborts the transaction. Rejects with INVALID_TXN_STATE if none
   * is open, and with `TransactionOutcomeUnknown` if the coordinator does not confirm the abort within
   * `max.block.ms`.
   */
  abortTransaction(): Promise<void> {
    return this.#requireTransactions().manager.abort();
  }

  /**
   * Returns the topic's partitions and their leaders. Waits up to `max.block.ms`. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist, and with REQUEST_TIMED_OUT or
   * `BrokersUnreachable` if no broker responds.
   */
  async partitionsFor(topic: string): Promise<readonly PartitionInfo[]> {
    const info = await this.#wiring.metadata.waitForTopic(topic, this.#settings.maxBlockMs);
    return info.partitions;
  }

  /**
   * Rejects new records, delivers the remaining ones and closes the connections. Aborts an open transaction.
   * Records that are not delivered within `timeoutMs` (default: limited by `delivery.timeout.ms`) fail and
   * are listed in the report.
   */
  close(options: { readonly timeoutMs?: number } = {}): Promise<CloseReport> {
    this.#closing ??= this.#close(options.timeoutMs);
    this.#rejectionReason = closedError;
    return this.#closing;
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #take(
    record: ProducerRecord<K, V>,
    callback: DeliveryCallback | undefined,
    deadlineMs = Infinity,
  ): boolean {
    const error = this.#rejectionReason?.();
    if (error !== undefined) {
      if (callback === undefined) throw error;
      callback(error, undefined);
      return false;
    }
    let present = record;
    let done = callback;
    if (!this.#interceptors.isEmpty) {
      present = this.#interceptors.onSend(record);
      done = (error, receipt) => {
        this.#interceptors.onAcknowledgement(receipt, error);
        if (callback !== undefined) callback(error, receipt);
        else if (error !== undefined) this.#onError(error);
      };
    }
    const { topic } = present;
    const unknown = unknownRecordProperty(record);
    if (unknown !== undefined) {
      this.#onRejected(
        done,
        new TidemarkError('INVALID_RECORD', `a record for topic "${topic}": ${unknown}`),
      );
      return false;
    }
    let key: Uint8Array | null;
    let value: Uint8Array | null;
    let given: readonly RecordHeader[];
    try {
      key = serializeOrThrow(this.#keySerializer, present.key, topic, 'key');
      value = serializeOrThrow(this.#valueSerializer, present.value, topic, 'value');
      given = withRoutingKey(scheduledHeaders(present), present.routingKey);
    } catch (cause) {
      this.#onRejected(done, serializationError(topic, cause));
      return false;
    }
    if (present.delayMs !== undefined || present.deliverAtMs !== undefined) {
      // Validate the delivery time here, because one invalid record would make the broker reject the whole
      // batch.
      const delivery = requestedDelivery(given, this.#recordClock.wallMs());
      if (!delivery.ok) {
        const text = `a record for topic "${topic}" cannot be scheduled: ${delivery.message}`;
        this.#onRejected(done, new TidemarkError(delivery.error, text));
        return false;
      }
    }
    this.#metrics.recordsAccepted += 1;
    const timestampMs = present.timestampMs ?? this.#recordClock.wallMs();
    const headers = this.#traceHeaders ? withTraceContext(given) : given;
    return this.#accumulator.add(
      topic,
      present.partition,
      key,
      value,
      headers,
      timestampMs,
      done,
      deadlineMs,
    );
  }

  /** An error in one callback must not prevent the callbacks of other records in the batch. */
  #callBack(
    callback: DeliveryCallback,
    error: TidemarkError | undefined,
    receipt: Receipt | undefined,
  ): void {
    try {
      callback(error, receipt);
    } catch (thrown) {
      this.#onError(thrown);
    }
  }

  #requireTransactions(): Transactions {
    if (this.#transactions !== undefined) return this.#transactions;
    const text =
      'the producer has no transactional.id; set it in `config`, with a different value for each running producer';
    throw new TidemarkError('INVALID_REQUEST', text);
  }

  /** The record failed before it was added to a batch. */
  #onRejected(callback: DeliveryCallback | undefined, error: TidemarkError): void {
    this.#transactions?.manager.fail(error);
    this.#metrics.recordsFailed += 1;
    if (callback !== undefined) callback(error, undefined);
    else this.#onError(error);
    this.#checkSpace();
  }

  #settled(batch: ProducerBatch, receipt: BatchReceipt | undefined, error: TidemarkError | undefined): void {
    if (receipt !== undefined) {
      this.#metrics.recordsAcknowledged += batch.recordCount;
      this.#transactions?.stored(batch, receipt.baseOffset);
      batch.succeed(receipt);
    } else if (error !== undefined) {
      this.#transactions?.manager.fail(error);
      this.#metrics.recordsFailed += batch.recordCount;
      if (batch.fail(error) < batch.recordCount) this.#onError(error);
    }
  }

  #failWithoutId(error: TidemarkError): void {
    this.#undelivered.failBatches((batch) => finalError(batch, noProducerIdError(batch.topic, error)));
  }

  #released(batch: ProducerBatch): void {
    this.#accumulator.release(batch);
    this.#flushes.released(batch);
  }

  #checkSpace(): void {
    if (this.#metrics.recordsWaiting > 0) return;
    for (const resolve of this.#onSpaceAvailable) resolve();
    this.#onSpaceAvailable.clear();
  }

  #split(batch: ProducerBatch, second?: ReadonlySet<number>): readonly ProducerBatch[] {
    const parts = splitBatch(
      batch,
      this.#codecs,
      (topicPartition, capacityBytes) => this.#accumulator.newBatch({ ...topicPartition, capacityBytes }),
      second,
    );
    this.#flushes.split(batch, parts);
    return parts;
  }

  async #close(timeoutMs: number | undefined): Promise<CloseReport> {
    const { metadata, connections } = this.#wiring;
    const finished = async (): Promise<void> => {
      await this.#transactions?.finish();
      await this.flush();
      await this.#sender.finish();
    };
    if (timeoutMs === undefined) await finished();
    else await withTimeout(this.#clock, timeoutMs, finished, () => undefined);
    const report = this.#failRest();
    this.#undelivered.close();
    const ended = this.#transactions?.close();
    this.#identity?.close();
    this.#sender.close();
    metadata.close();
    connections.close();
    await ended;
    return report;
  }

  #failRest(): CloseReport {
    this.#hasEnded = true;
    const left = new TidemarkError(
      'REQUEST_TIMED_OUT',
      'the producer was closed before the record was delivered',
    );
    const unsent = new UnsentRecords();
    let firstError: TidemarkError | undefined;
    for (const queue of this.#accumulator.queues()) {
      for (const batch of queue.takeAll()) {
        if (batch.settled) continue;
        unsent.add(batch.topic, batch.partition, batch.recordCount);
        const error = batch.lastError && finalError(batch, batch.lastError);
        firstError ??= error;
        this.#settled(batch, undefined, error ?? left);
      }
    }
    for (const { topic, partition, records } of this.#accumulator.drop(left)) {
      unsent.add(topic, partition, records);
    }
    this.#flushes.end();
    return unsent.report(firstError ?? this.#identity?.lastError ?? left);
  }
}

function closedError(): TidemarkError {
  return new TidemarkError('INVALID_REQUEST', 'the producer is closed');
}
