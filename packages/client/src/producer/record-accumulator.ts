// Collects records in batches: chooses partitions, opens batches and limits memory. Records are encoded
// directly into their batch, and only their callbacks are kept. Incomplete batches use up to buffer.memory.
// Further records, and records for unknown topics, wait for up to max.block.ms. They can use another
// buffer.memory of bytes; beyond that, sends fail at once. The call order within a partition is always
// preserved.
//
// With `isolatesTopics`, each partition waits in a line of its own, and if too many bytes wait, the newest
// records of the longest line fail.
import { deadlineRefusal, invariant, outlastsDeadline, TidemarkError, type Clock } from '@tidemark/core';
import { BATCH_HEADER_BYTES, BatchBuilder, type RecordHeader } from '@tidemark/record';
import { type TopicInfo, checkPartitionNumber } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import { batchLimitBytes, MAX_SHARED_AGE_MS } from './batch-growth.ts';
import { FlushGenerations } from './flush-generations.ts';
import { OpenBatches } from './open-batches.ts';
import { isRecreatedWithOtherPartitions } from './outdated-batches.ts';
import type { PartitionQueue, RetiredEpochs } from './partition-queue.ts';
import type { Partitioner } from './partitioner.ts';
import { isCancelled, ProducerBatch, type BatchPosition } from './producer-batch.ts';
import type { ProducerMetrics } from './producer-metrics.ts';
import { ProducerTopic } from './producer-topic.ts';
import type { DeliveryCallback } from './receipt.ts';
import { RecordsAwaitingMetadata } from './records-awaiting-metadata.ts';
import { isWithinShare, RecordsAwaitingShare } from './records-awaiting-share.ts';
import { WaitingRecordQueue, type WaitingRecord } from './waiting-record-queue.ts';

export interface AccumulatorOptions {
  readonly settings: ProducerSettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly metadata: ClusterMetadata;
  readonly partitioner: Partitioner | undefined;
  readonly metrics: ProducerMetrics;
  /** See `ProducerOptions`. */
  readonly isolatesTopics: boolean;
  /** Whether the broker has accepted nothing for partitioner.availability.timeout.ms. */
  readonly isUnavailable: (brokerId: number) => boolean;
  /** See `ProducerSender.throttledUntilMs`. */
  readonly throttledUntilMs: (brokerId: number) => number;
  /** Called when a record is added for a topic that the accumulator does not track yet. */
  readonly onNewTopic: () => void;
  /** A record in a batch may expire at this monotonic time. */
  readonly onDeadline: (deadlineMs: number) => void;
  /** The queue has a batch to send. */
  readonly onReady: (queue: PartitionQueue) => void;
  /** No more records wait for memory or metadata. */
  readonly onNothingWaits: () => void;
  /** A record failed before it was added to a batch. */
  readonly onRefused: (callback: DeliveryCallback | undefined, error: TidemarkError) => void;
}

const NO_HEADERS: readonly RecordHeader[] = [];
/** Upper limit for the lengths, attributes, deltas and header count of a record. */
const RECORD_OVERHEAD_BYTES = 36;
const TIME_RAN_OUT = 'its timeout passed while it waited behind earlier records';

export class RecordAccumulator {
  readonly #options: AccumulatorOptions;
  readonly #batchSize: number;
  readonly #topics = new Map<string, ProducerTopic>();
  readonly #retiredEpochs: RetiredEpochs = new Map();
  readonly openBatches: OpenBatches;
  readonly #free: BatchBuilder[] = [];
  /** All batches that occupy memory. */
  readonly #batches = new Set<ProducerBatch>();
  readonly #line: WaitingRecordQueue;
  readonly #unplaced: RecordsAwaitingMetadata;
  readonly #heldBack: RecordsAwaitingShare;
  readonly #cohorts = new FlushGenerations();
  readonly #maxRecordBytes: number;
  #usedBytes = 0;
  #waitingBytes = 0;
  #nextOrdinal = 0;

  constructor(options: AccumulatorOptions) {
    this.#options = options;
    this.#batchSize = Math.max(options.settings.batchSizeBytes, BATCH_HEADER_BYTES);
    const { maxRequestBytes, bufferMemoryBytes, compression } = options.settings;
    // With compression, the record's size in a request is only known once its batch is compressed.
    const mostBytes =
      compression === 'none' ? Math.min(maxRequestBytes, bufferMemoryBytes) : bufferMemoryBytes;
    this.#maxRecordBytes = mostBytes - BATCH_HEADER_BYTES;
    this.openBatches = new OpenBatches(options);
    this.#line = new WaitingRecordQueue(options.clock, (records) => this.#blockedTooLong(records));
    this.#heldBack = new RecordsAwaitingShare(
      options.clock,
      options.settings.maxBlockMs,
      (queue, records) => {
        const error = notSentError(queue, TIME_RAN_OUT);
        for (const record of records) this.#abandon(record, error);
      },
    );
    this.#unplaced = new RecordsAwaitingMetadata({
      clock: options.clock,
      metadata: options.metadata,
      maxBlockMs: options.settings.maxBlockMs,
      unknownTopicTimeoutMs: options.settings.unknownTopicTimeoutMs,
      onFound: (info) => this.#learn(this.#topics.get(info.name) ?? this.#addTopic(info.name), info),
      onFailed: (records, error) => {
        for (const record of records) this.#abandon(record, error);
        const [first] = records;
        const topic = first === undefined ? undefined : this.#topics.get(first.topic);
        if (topic?.info === undefined && topic !== undefined && !this.#unplaced.has(topic.name)) {
          this.#topics.delete(topic.name);
        }
      },
    });
  }

  /** All batches that were not released yet, oldest first. */
  get batches(): ReadonlySet<ProducerBatch> {
    return this.#batches;
  }

  /** Resolves once all records that are waiting now were added to a batch or have failed. */
  noneWaits(): Promise<void> {
    return this.#cohorts.left();
  }

  /** Topics with incomplete records. */
  *busyTopics(): Iterable<string> {
    for (const topic of this.#topics.values()) if (this.#isBusy(topic)) yield topic.name;
  }

  /**
   * Drops the topics that the metadata has dropped as idle. In a transactional producer, call it only after
   * `beginEpoch` of all queues.
   */
  dropIdleTopics(): void {
    if (this.#line.length > 0) return;
    for (const topic of this.#topics.values()) {
      if (this.#options.metadata.isTracked(topic.name) || topic.heldBytes > 0 || this.#isBusy(topic))
        continue;
      for (const queue of topic.queues) queue.retire();
      this.#topics.delete(topic.name);
    }
  }

  *queues(): Iterable<PartitionQueue> {
    for (const topic of this.#topics.values()) yield* topic.queues;
  }

  /**
   * Adds a record. Returns true if it is in a batch. Returns false if it must wait or has failed; its
   * callback reports the result. See `WaitingRecord` for `deadlineMs`.
   */
  add(
    topicName: string,
    partition: number | undefined,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[],
    timestampMs: number,
    callback: DeliveryCallback | undefined,
    deadlineMs = Infinity,
  ): boolean {
    const bytes = recordBytes(key, value, headers);
    if (bytes > this.#maxRecordBytes) {
      this.#reject(callback, this.#tooLarge(topicName, bytes));
      return false;
    }
    if (!Number.isSafeInteger(timestampMs) || timestampMs < -1) {
      const text = `a record for topic "${topicName}" has the timestamp ${timestampMs}; it must be in whole milliseconds since 1970, or -1 for none`;
      this.#reject(callback, new TidemarkError('INVALID_TIMESTAMP', text));
      return false;
    }
    const topic = this.#topics.get(topicName) ?? this.#addTopic(topicName);
    let queue: PartitionQueue | undefined;
    if (topic.info !== undefined && this.#line.length === 0 && !isMissing(topic.info, partition)) {
      try {
        queue = topic.queueFor(partition, key, value, headers, bytes);
        if (deadlineMs !== Infinity) this.#requireQuota(topic.info, queue, deadlineMs);
        if (!this.#heldBack.has(queue) && this.#makeRoom(topic, queue, bytes, deadlineMs)) {
          queue.open!.append(
            timestampMs,
            key,
            value,
            headers,
            callback,
            queue.deadlineFor(callback, deadlineMs),
          );
          this.#appended(queue, deadlineMs);
          return true;
        }
      } catch (error) {
        this.#reject(callback, error);
        return false;
      }
    }
    try {
      if (partition !== undefined) checkPartitionNumber(topicName, partition);
    } catch (error) {
      this.#reject(callback, error);
      return false;
    }
    const record = {
      topic: topicName,
      partition,
      key,
      value,
      headers,
      timestampMs,
      callback,
      bytes,
      deadlineMs,
    };
    this.#wait(topic, queue, record);
    return false;
  }

  /** Releases the memory of a batch that has left the window, so that waiting records can use it. */
  release(batch: ProducerBatch): void {
    this.#batches.delete(batch);
    this.#hold(batch, -batch.reservedBytes);
    const { builder } = batch;
    const keep =
      this.#options.settings.freesBuffers !== true &&
      // An unsent request on a closed connection may still reference the memory.
      batch.uncopied === 0 &&
      builder.capacityBytes <= 2 * this.#batchSize + 1024 &&
      this.#usedBytes + (this.#free.length + 1) * this.#batchSize <= this.#options.settings.bufferMemoryBytes;
    if (keep) {
      builder.reset();
      this.#free.push(builder);
    }
    this.#advance();
  }

  /** Creates a batch that is not in a queue yet. Splitting a batch may briefly exceed buffer.memory. */
  newBatch(
    topicPartition: BatchPosition & { readonly capacityBytes: number },
    recycled?: BatchBuilder,
  ): ProducerBatch {
    const { topic, partition, ordinal, span, createdAtMs, defaultDeadlineMs, capacityBytes } = topicPartition;
    this.#hold(topicPartition, capacityBytes);
    const builder = recycled ?? new BatchBuilder({ capacityBytes });
    const batch = new ProducerBatch({
      topic,
      partition,
      ordinal,
      span,
      createdAtMs,
      defaultDeadlineMs,
      builder,
      reservedBytes: capacityBytes,
    });
    this.#batches.add(batch);
    this.#options.onDeadline(defaultDeadlineMs);
    return batch;
  }

  /** Call this when partitions may have changed. */
  metadataChanged(): void {
    for (const topic of this.#topics.values()) {
      const info = this.#options.metadata.topic(topic.name);
      if (info !== undefined && info !== topic.info) this.#learn(topic, info);
    }
  }

  /**
   * Fails all records that are not in a batch and returns their partitions. Nothing may be added afterwards.
   */
  drop(error: TidemarkError): readonly { topic: string; partition: number; records: number }[] {
    this.openBatches.stop();
    const dropped = this.failWaiting(error);
    this.#line.close();
    return dropped;
  }

  /** Fails the records that wait for memory or metadata, and returns their partitions. */
  failWaiting(error: TidemarkError): readonly { topic: string; partition: number; records: number }[] {
    const dropped: { topic: string; partition: number; records: number }[] = [];
    for (const record of [
      ...this.#heldBack.take(() => true),
      ...this.#line.takeAll(),
      ...this.#unplaced.takeAll(),
    ]) {
      dropped.push({ topic: record.topic, partition: record.partition ?? -1, records: 1 });
      this.#abandon(record, error);
    }
    return dropped;
  }

  #isBusy({ name, queues }: ProducerTopic): boolean {
    return this.#unplaced.has(name) || queues.some((queue) => !queue.isIdle || this.#heldBack.has(queue));
  }

  #hold({ topic: name, partition }: BatchPosition, bytes: number): void {
    const topic = this.#topics.get(name)!;
    topic.heldBytes += bytes;
    topic.queues[partition]!.heldBytes += bytes;
    this.#usedBytes += bytes;
    this.#options.metrics.bufferedBytes = this.#usedBytes;
  }

  #addTopic(name: string): ProducerTopic {
    const topic = new ProducerTopic(name, this.#options, this.#batchSize);
    this.#topics.set(name, topic);
    this.#options.onNewTopic();
    const info = this.#options.metadata.topic(name);
    if (info !== undefined) this.#learn(topic, info);
    return topic;
  }

  #learn(topic: ProducerTopic, info: TopicInfo): void {
    const isResized = isRecreatedWithOtherPartitions(topic.info, info);
    topic.learn(info, this.#retiredEpochs);
    const isGone = (queue: PartitionQueue): boolean =>
      queue.topic === topic.name && (isResized || isMissing(info, queue.partition));
    const placed = [...this.#heldBack.take(isGone), ...this.#unplaced.take(info)];
    if (placed.length === 0) return;
    const { clock, settings } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const record of placed) this.#line.push(record, nowMs, settings.maxBlockMs);
    this.#advance();
  }

  /** Throws if the partition's leader accepts nothing from this client before the deadline. */
  #requireQuota(topic: TopicInfo, { partition }: PartitionQueue, deadlineMs: number): void {
    const untilMs = this.#options.throttledUntilMs(topic.partitions[partition]?.leaderId ?? -1);
    if (!outlastsDeadline(untilMs, deadlineMs)) return;
    const waitMs = untilMs - this.#options.clock.monotonicMs();
    if (waitMs > 0) throw deadlineRefusal('a quota of the client', waitMs);
  }

  /**
   * Opens a new batch unless the open one takes the record. Returns false without any change if there is not
   * enough memory.
   */
  #makeRoom(topic: ProducerTopic, queue: PartitionQueue, bytes: number, deadlineMs: number): boolean {
    const mayJoin =
      queue.open !== undefined &&
      (deadlineMs === Infinity ||
        this.#options.clock.monotonicMs() - queue.open.createdAtMs <= MAX_SHARED_AGE_MS);
    return (mayJoin && this.#extendOpen(topic, queue, bytes)) || this.#openBatch(topic, queue, bytes);
  }

  #appended(queue: PartitionQueue, deadlineMs: number): void {
    this.#options.onDeadline(deadlineMs);
    this.openBatches.appended(queue, this.#batchSize);
  }

  /**
   * Returns whether the open batch has room for the record, and reserves more memory if it grows for that.
   */
  #extendOpen(topic: ProducerTopic, queue: PartitionQueue, bytes: number): boolean {
    const batch = queue.open!;
    const sizeBytes = batch.builder.sizeBytes + bytes;
    if (sizeBytes <= this.#batchSize) return true;
    if (sizeBytes > batchLimitBytes(queue, this.#options.settings)) return false;
    if (sizeBytes <= batch.reservedBytes) return true;
    // Reserve at least twice as much memory as before, because the builder doubles its buffer when it grows.
    const addedBytes = Math.max(batch.reservedBytes, sizeBytes - batch.reservedBytes);
    if (!this.#hasMemory(topic, queue, addedBytes)) return false;
    batch.reservedBytes += addedBytes;
    this.#hold(batch, addedBytes);
    return true;
  }

  #hasMemory(topic: ProducerTopic, queue: PartitionQueue, bytes: number): boolean {
    const { settings, isolatesTopics } = this.#options;
    const freeBytes = settings.bufferMemoryBytes - this.#usedBytes;
    return bytes <= freeBytes && (!isolatesTopics || isWithinShare(topic, queue, freeBytes));
  }

  /**
   * Closes the open batch and opens another. Returns false without any change if there is not enough memory.
   */
  #openBatch(state: ProducerTopic, queue: PartitionQueue, bytes: number): boolean {
    const { settings } = this.#options;
    const capacityBytes = Math.max(this.#batchSize, BATCH_HEADER_BYTES + bytes);
    if (!this.#hasMemory(state, queue, capacityBytes)) return false;
    if (queue.open !== undefined) this.openBatches.close(queue);
    const recycled = capacityBytes === this.#batchSize ? this.#free.pop() : undefined;
    const { topic, partition } = queue;
    this.#options.metadata.use(topic);
    const createdAtMs = this.#options.clock.monotonicMs();
    const ordinal = this.#nextOrdinal++;
    const defaultDeadlineMs = createdAtMs + settings.deliveryTimeoutMs;
    queue.open = this.newBatch(
      { topic, partition, ordinal, span: 1, createdAtMs, defaultDeadlineMs, capacityBytes },
      recycled,
    );
    queue.open.chosenFor = state.info;
    this.openBatches.opened(queue);
    return true;
  }

  /**
   * Queues a record that must wait for metadata or memory. `queue` is the record's partition, or undefined if
   * none was chosen yet.
   */
  #wait(
    topic: ProducerTopic,
    queue: PartitionQueue | undefined,
    waiting: Omit<WaitingRecord, 'cohort'>,
  ): void {
    const { settings, metrics, isolatesTopics } = this.#options;
    const { bufferMemoryBytes } = settings;
    if (!isolatesTopics && this.#waitingBytes + waiting.bytes > bufferMemoryBytes) {
      const text = `buffer.memory (${bufferMemoryBytes}) is full, and as many bytes are waiting for it; await ready() between sends`;
      this.#reject(waiting.callback, new TidemarkError('REQUEST_TIMED_OUT', text));
      return;
    }
    const record = { cohort: this.#cohorts.join(), ...waiting };
    this.#waitingBytes += record.bytes;
    metrics.recordsWaiting += 1;
    if (topic.info === undefined) this.#unplaced.add(record);
    else if (isMissing(topic.info, record.partition)) this.#unplaced.add(record, record.partition);
    else if (isolatesTopics && queue !== undefined) this.#heldBack.add(queue, record);
    else {
      this.#line.push(record, this.#options.clock.monotonicMs(), settings.maxBlockMs);
      this.openBatches.freeUpSpace(this.#batches.size);
    }
    while (this.#waitingBytes > bufferMemoryBytes) this.#shortenLongestLine();
  }

  #shortenLongestLine(): void {
    const lines = [
      ...this.#heldBack.lines,
      ...this.#unplaced.lines.map((line) => [undefined, line] as const),
    ];
    const [queue, line] = lines.reduce((longest, each) =>
      each[1].bytes > longest[1].bytes ? each : longest,
    );
    const record = line.pop();
    queue?.closeToCall(record.callback?.signal);
    const why = `the records that wait in this client exceed ${this.#options.settings.bufferMemoryBytes} bytes; await earlier calls before you make more`;
    this.#abandon(record, notSentError(queue ?? record, why));
  }

  #tooLarge(topic: string, bytes: number): TidemarkError {
    const { maxRequestBytes, bufferMemoryBytes, compression } = this.#options.settings;
    const limit =
      compression === 'none' && maxRequestBytes <= bufferMemoryBytes
        ? `max.request.size (${maxRequestBytes})`
        : `buffer.memory (${bufferMemoryBytes})`;
    const text = `a record for topic "${topic}" needs up to ${bytes} bytes in a batch, above ${limit}`;
    return new TidemarkError('MESSAGE_TOO_LARGE', text);
  }

  /** Moves waiting records into batches as long as there is enough memory. */
  #advance(): void {
    if (this.#heldBack.lines.size > 0) this.#heldBack.advance((queue, record) => this.#place(queue, record));
    for (let head = this.#line.peek(); head !== undefined; head = this.#line.peek()) {
      const topic = this.#topics.get(head.topic);
      invariant(topic?.info !== undefined, 'a record in line has a known topic');
      // The topic was recreated with fewer partitions, or the record was queued before the topic was known.
      if (isMissing(topic.info, head.partition)) {
        this.#line.shift();
        this.#unplaced.add(head, head.partition);
        continue;
      }
      try {
        const { partition, key, value, headers, bytes } = head;
        const queue = topic.queueFor(partition, key, value, headers, bytes);
        if (this.#heldBack.has(queue) || !this.#place(queue, head)) {
          if (!this.#options.isolatesTopics) {
            this.openBatches.freeUpSpace(this.#batches.size);
            return;
          }
          this.#heldBack.add(queue, head);
        }
      } catch (error) {
        this.#reject(head.callback, error);
        this.#left(head);
      }
      this.#line.shift();
    }
  }

  /**
   * Adds a waiting record to a batch, or fails it if its deadline has passed. Returns false if it must wait
   * for memory.
   */
  #place(queue: PartitionQueue, record: WaitingRecord): boolean {
    const { timestampMs, key, value, headers, callback, bytes, deadlineMs } = record;
    if (
      isCancelled(callback) ||
      (deadlineMs !== Infinity && deadlineMs <= this.#options.clock.monotonicMs())
    ) {
      this.#abandon(record, notSentError(queue, TIME_RAN_OUT));
      return true;
    }
    if (!this.#makeRoom(this.#topics.get(queue.topic)!, queue, bytes, deadlineMs)) return false;
    queue.open!.append(timestampMs, key, value, headers, callback, queue.deadlineFor(callback, deadlineMs));
    this.#appended(queue, deadlineMs);
    this.#left(record);
    return true;
  }

  #blockedTooLong(records: readonly WaitingRecord[]): void {
    const { maxBlockMs, bufferMemoryBytes } = this.#options.settings;
    const text = `buffer.memory (${bufferMemoryBytes}) was full for ${maxBlockMs} ms (max.block.ms)`;
    for (const record of records) this.#abandon(record, new TidemarkError('REQUEST_TIMED_OUT', text));
  }

  #abandon(record: WaitingRecord, error: TidemarkError): void {
    this.#left(record);
    this.#reject(record.callback, error);
  }

  #left(record: WaitingRecord): void {
    this.#waitingBytes -= record.bytes;
    this.#options.metrics.recordsWaiting -= 1;
    this.#cohorts.leave(record.cohort);
    if (this.#options.metrics.recordsWaiting === 0) this.#options.onNothingWaits();
  }

  #reject(callback: DeliveryCallback | undefined, error: unknown): void {
    if (!(error instanceof TidemarkError)) throw error;
    this.#options.onRefused(callback, error);
  }
}

/**
 * Builds the error for a record that was never sent. If the leader is rejecting the partition's batches, the
 * error uses the code of that rejection; otherwise it is REQUEST_TIMED_OUT.
 */
function notSentError(
  { topic, rejectedBy }: { readonly topic: string; readonly rejectedBy?: TidemarkError | undefined },
  why: string,
): TidemarkError {
  const text = `a record for topic "${topic}" was not sent: ${why}`;
  if (rejectedBy === undefined) return new TidemarkError('REQUEST_TIMED_OUT', text);
  return new TidemarkError(rejectedBy.error, `${text}. The leader refuses them: ${rejectedBy.detail}`, {
    cause: rejectedBy,
  });
}

/** Whether the record names a partition that is not in the known metadata. */
function isMissing({ partitions }: TopicInfo, partition: number | undefined): boolean {
  return partition !== undefined && partitions[partition] === undefined;
}

/** Upper limit for the record's size in a batch. */
function recordBytes(
  key: Uint8Array | null,
  value: Uint8Array | null,
  headers: readonly RecordHeader[] = NO_HEADERS,
): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  for (const header of headers) bytes += 10 + header.key.length * 3 + (header.value?.length ?? 0);
  return bytes;
}
