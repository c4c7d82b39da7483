// Sends the scheduled and unroutable records of one partition to `__schedules` during one leadership, in the
// order of the log.

import { BACKOFF, retry, Sleeper } from '@tidemark/async';
import {
  type Failure,
  failure,
  isFailure,
  type Offset,
  partitionName,
  type ProducerId,
  type TimestampMs,
  type TopicIdPartition,
} from '@tidemark/core';
import type { EventLoopBudget } from '@tidemark/log';
import { batchBaseOffset, batchIsControl, isScheduledBatch, readBatchHeader } from '@tidemark/record';
import {
  type PartitionWatcher,
  fetchedBatches,
  readPartition,
  type Partition,
  type FetchOutcome,
  AppendTimes,
  type AppendedRange,
} from '@tidemark/replica';
import { readStagedRecords, type RequestedRecord } from '@tidemark/schedule';
import { ScheduleAdmission, type ScheduleForwarderOptions } from './schedule-admission.ts';
import type { ScheduleCallResponse, ForwardedScheduledRecord } from './schedule-messages.ts';

const READ_BYTES = 512 * 1024;
/**
 * Limits of one request. A larger record is sent alone. The records of a request share a batch in
 * `__schedules`, and a delivery reads the whole batch for each record.
 */
const MAX_RECORDS = 200;
const MAX_BYTES = 64 * 1024;
/**
 * How often `accepted` checks whether `__schedules` has accepted the records, in ms. That usually takes a few
 * milliseconds.
 */
const POLL_MS = 5;

interface Marker {
  readonly producerId: ProducerId;
  /** Offset of a record in the transaction that this marker ends. */
  readonly from: Offset;
  readonly offset: Offset;
  readonly timestampMs: TimestampMs;
}

export class PartitionScheduleForwarder implements PartitionWatcher {
  readonly admission: ScheduleAdmission;
  readonly #partition: Partition;
  readonly #options: ScheduleForwarderOptions;
  readonly #destination: TopicIdPartition;
  readonly #sleeper: Sleeper;
  readonly #budget: EventLoopBudget;
  /**
   * The offset at which forwarding continues. `__schedules` has accepted everything below it. Undefined until
   * the coordinator has reported its position.
   */
  #from: Offset | undefined;
  /**
   * Offset of the next record to forward while the forwarder waits for the end of its transaction, and
   * otherwise -1.
   */
  #undecided = -1;
  /** The last commit marker that `#endOf` has found, cached for further records of the same transaction. */
  #marker: Marker | undefined;
  #onProgress: () => void = () => undefined;
  readonly #appends = new AppendTimes();
  isRunning = false;
  /** Why `__schedules` did not accept the last request. */
  #error: Failure | undefined;

  /** All partitions of the broker share `budget`, because one request can bring records to all of them. */
  constructor(partition: Partition, options: ScheduleForwarderOptions, budget: EventLoopBudget) {
    this.#budget = budget;
    this.#partition = partition;
    this.#options = options;
    this.#destination = { topicId: partition.topicId, partition: partition.index };
    this.#sleeper = new Sleeper(options.clock);
    this.admission = new ScheduleAdmission(partition, options);
  }

  /**
   * `__schedules` has all scheduled records below this offset, except those that were aborted or truncated.
   */
  get acceptedEnd(): number {
    return this.#from ?? 0;
  }

  /**
   * Called after each append of scheduled records, and when this broker becomes the leader of a log with
   * some. See `AppendTimes.add`.
   */
  wake(range: AppendedRange, appendedAtMs: number): void {
    this.#appends.add(range, appendedAtMs);
    if (this.isRunning) return;
    // The forwarder is idle, so all earlier records were accepted. Skip what retention has deleted since
    // then, which would otherwise be reported as lost.
    if (this.#from !== undefined) {
      this.#from = Math.max(this.#from, this.#partition.log.localLogStartOffset) as Offset;
    }
    this.#run().catch(this.#options.onFatal);
  }

  /**
   * Resolves with true when everything below `endOffset` is accepted, or with false after `timeoutMs` or the
   * end of the leadership.
   */
  async accepted(endOffset: number, timeoutMs: number): Promise<boolean> {
    const endMs = this.#options.clock.monotonicMs() + timeoutMs;
    const isAccepted = (): boolean => {
      const { log, lastStableOffset } = this.#partition;
      const next =
        log.restoredSchedulesFrom(this.acceptedEnd) ??
        log.producers.scheduledFrom(Math.max(this.acceptedEnd, log.localLogStartOffset) as Offset);
      // Do not wait for a record of an open transaction. `next` alone does not show this case, because the
      // control record that carries the scheduled record can be below the last stable offset.
      return next === undefined || endOffset <= Math.max(next, Math.min(this.#undecided, lastStableOffset));
    };
    while (!isAccepted()) {
      if (this.#sleeper.isClosed || this.#options.clock.monotonicMs() >= endMs) return false;
      await this.#sleeper.sleep(POLL_MS);
    }
    return true;
  }

  /** Why records are not accepted yet. */
  get delay(): string {
    return this.#error?.message ?? 'they were just sent, or an earlier transaction is open';
  }

  onHighWatermark(): void {
    this.#onProgress();
  }

  onInvalidated(): void {
    this.#onProgress();
  }

  close(): void {
    this.#sleeper.close();
    this.#onProgress();
  }

  async #run(): Promise<void> {
    const partition = this.#partition;
    this.isRunning = true;
    partition.watch(this);
    try {
      while (!this.#sleeper.isClosed) {
        if (this.#from === undefined) await this.#resume();
        this.#appends.forgetBelow(this.#from ?? (0 as Offset));
        const next = this.#from === undefined ? undefined : partition.log.producers.scheduledFrom(this.#from);
        if (next === undefined) {
          this.admission.caughtUp();
          return;
        }
        if (next < partition.log.localLogStartOffset) this.#lost(next);
        else if (next < partition.highWatermark) await this.#forward(next);
        else await this.#progress();
      }
    } finally {
      partition.unwatch(this);
      this.isRunning = false;
    }
  }

  /**
   * Logs that the records from `from` on were deleted before they were forwarded, and continues at the start
   * of the local log.
   */
  #lost(from: Offset): void {
    const { log, topic, index } = this.#partition;
    const message = `offsets ${from} to ${log.localLogStartOffset - 1} were deleted before __schedules had accepted their scheduled records, which are lost`;
    this.#options.onError(
      failure('OFFSET_OUT_OF_RANGE', message),
      `storing the scheduled records of ${partitionName(topic, index)}`,
    );
    this.#from = log.localLogStartOffset;
  }

  /**
   * Asks the coordinator for the last accepted record, and sets `#from` to continue after it. Records below
   * the start of the local log are forwarded here. Such records exist only after a restore.
   */
  async #resume(): Promise<void> {
    const response = await this.#accept([]);
    if (response === undefined) return;
    const { log } = this.#partition;
    const { leaderEpoch, offset } = response.accepted;
    // After an unclean election, records of a later epoch can have lower offsets than the last accepted one.
    const epochEnd = log.endOffsetForEpoch(leaderEpoch)?.endOffset ?? 0;
    this.#from = Math.min(offset + 1, epochEnd) as Offset;
    for (;;) {
      const restored = log.restoredSchedulesFrom(this.#from);
      if (restored === undefined || this.#sleeper.isClosed) break;
      await this.#forward(restored);
    }
    this.#from = Math.max(log.localLogStartOffset, this.#from) as Offset;
  }

  /** Sends the records of the control batches from `from` on. */
  async #forward(from: Offset): Promise<void> {
    const { log } = this.#partition;
    const read = await this.#read(from);
    if (read === undefined) return;
    let records: RequestedRecord[] = [];
    let bytes = 0;
    for (const batch of fetchedBatches(read)) {
      if (!batchIsControl(batch) || !isScheduledBatch(readBatchHeader(batch))) continue;
      while (this.#budget.pause !== undefined) await this.#budget.pause;
      const startedMs = this.#options.clock.monotonicMs();
      const found = readStagedRecords(batch, this.#options.codecs);
      this.#budget.spend(startedMs);
      if (isFailure(found)) {
        if (records.length > 0 && (await this.#accept(records)) === undefined) return;
        this.#from = Math.max(from, batchBaseOffset(batch)) as Offset;
        this.#options.onError(found, `reading scheduled records of ${log.name}, which is retried`);
        await this.#sleeper.sleep(BACKOFF.background.maxMs);
        return;
      }
      for (const staged of found) {
        if (staged.source.offset < from) continue;
        const isFull =
          records.length === MAX_RECORDS || (bytes > 0 && bytes + staged.payload.length > MAX_BYTES);
        const mustWait = staged.offset >= this.#endFor(staged);
        if (records.length > 0 && (isFull || mustWait)) {
          if ((await this.#accept(records)) === undefined) return;
          records = [];
          bytes = 0;
        }
        if (records.length === 0) this.#from = staged.source.offset;
        const record = await this.#committed(staged);
        if (this.#sleeper.isClosed) return;
        if (record === undefined) continue;
        records.push(record);
        bytes += record.payload.length;
      }
    }
    if (records.length > 0 && (await this.#accept(records)) === undefined) return;
    this.#from = read.nextOffset;
  }

  /**
   * Waits until the record is committed and its transaction, if any, has ended. Returns undefined if the
   * record was aborted or truncated, or if the forwarder is closed. In a transaction, a delay counts from the
   * commit.
   */
  async #committed(record: RequestedRecord): Promise<RequestedRecord | undefined> {
    const { log } = this.#partition;
    const { offset, source, delayMs, transactionOf } = record;
    for (;;) {
      if (this.#sleeper.isClosed) return undefined;
      const epoch = log.endOffsetForEpoch(source.leaderEpoch);
      // The log was cut between the control record and its batch.
      if (epoch?.epoch !== source.leaderEpoch || offset >= epoch.endOffset) return undefined;
      if (offset < this.#endFor(record)) break;
      if (transactionOf !== undefined) this.#undecided = offset;
      await this.#progress();
      this.#undecided = -1;
    }
    if (transactionOf === undefined) return record;
    const aborted = await log.abortedTransactions(offset, (offset + 1) as Offset);
    const isAborted = aborted.some(
      ({ producerId, firstOffset, lastOffset }) =>
        producerId === transactionOf && firstOffset <= offset && offset <= lastOffset,
    );
    if (isAborted) return undefined;
    if (delayMs === undefined) return record;
    const endMs = await this.#endOf(transactionOf, offset);
    return endMs === undefined ? record : { ...record, dueMs: endMs + delayMs };
  }

  /**
   * Returns the timestamp of the marker that ends the transaction of the record at `recordOffset`. Undefined
   * if the marker was deleted or the forwarder is closed.
   */
  async #endOf(producerId: ProducerId, recordOffset: Offset): Promise<TimestampMs | undefined> {
    const known = this.#marker;
    if (known?.producerId === producerId && known.from <= recordOffset && recordOffset < known.offset) {
      return known.timestampMs;
    }
    let offset = recordOffset;
    while (offset < this.#partition.highWatermark && !this.#sleeper.isClosed) {
      const read = await this.#read(offset);
      if (read === undefined && offset < this.#partition.log.logStartOffset) return undefined;
      // Other errors are retried, because the record would be delivered early without the time of the commit.
      if (read === undefined) continue;
      for (const batch of fetchedBatches(read)) {
        if (!batchIsControl(batch)) continue;
        const header = readBatchHeader(batch);
        if (header.producerId !== producerId || isScheduledBatch(header)) continue;
        const { lastOffset, maxTimestamp: timestampMs } = header;
        this.#marker = { producerId, from: recordOffset, offset: lastOffset, timestampMs };
        return timestampMs;
      }
      offset = read.nextOffset;
    }
    return undefined;
  }

  /** The outcome of records below this offset is known. */
  #endFor({ transactionOf }: RequestedRecord): Offset {
    const { highWatermark, lastStableOffset } = this.#partition;
    return transactionOf === undefined ? highWatermark : lastStableOffset;
  }

  #progress(): Promise<void> {
    return new Promise((resolve) => {
      this.#onProgress = resolve;
    });
  }

  /** Returns undefined after an error, so that the caller starts again. */
  async #read(offset: Offset): Promise<FetchOutcome | undefined> {
    const read = await readPartition(this.#partition, {
      offset,
      isolationLevel: undefined,
      currentLeaderEpoch: undefined,
      maxBytes: READ_BYTES,
      atLeastOne: true,
    });
    if (read.failure === undefined) return read;
    await this.#sleeper.sleep(BACKOFF.background.firstMs);
    return undefined;
  }

  /**
   * Converts a record for the `accept` request. The elapsed part of a delay is measured with the monotonic
   * clock, because the wall clock may have been adjusted since the append.
   */
  #sent(
    { delayMs, dueMs, transactionOf, ...record }: RequestedRecord,
    sentAtMs: TimestampMs,
  ): ForwardedScheduledRecord {
    const sinceAppendMs = this.#options.clock.monotonicMs() - this.#appends.of(record.offset);
    // Send the due time as an absolute time if another broker has appended the record, because the difference
    // between that broker's clock and the coordinator's is not known.
    if (delayMs === undefined || sinceAppendMs === Infinity) return { isDelay: false, dueMs, ...record };
    const longestMs = Math.floor(sinceAppendMs);
    // In a transaction, the delay starts at the commit instead of the append.
    const passedMs =
      transactionOf === undefined
        ? longestMs
        : Math.min(longestMs, Math.max(0, sentAtMs - (dueMs - delayMs)));
    return { isDelay: true, dueMs: sentAtMs + delayMs - passedMs, ...record };
  }

  /** Retries until the records are accepted. Returns undefined if the leadership has ended. */
  async #accept(staged: readonly RequestedRecord[]): Promise<ScheduleCallResponse<'accept'> | undefined> {
    const { clock, schedules } = this.#options;
    const records = staged.filter(({ target }) => target === undefined);
    const unroutable = staged.filter(({ target }) => target !== undefined);
    // Send the unroutable records first. The next leader continues after the position that `accept` stores,
    // and would skip any that were not sent by then.
    if (unroutable.length > 0 && !(await this.#sendUnroutable(unroutable))) return undefined;
    return this.#retried(() => {
      const sentAtMs = clock.wallMs();
      return schedules.send('accept', {
        destination: this.#destination,
        sentAtMs,
        records: records.map((record) => this.#sent(record, sentAtMs)),
        owners: records.map(({ owner }) => owner),
        forwarded: unroutable.at(-1)?.source,
      });
    });
  }

  /**
   * Sends each run of records with the same target to its coordinator. Returns false if the leadership has
   * ended.
   */
  async #sendUnroutable(unroutable: readonly RequestedRecord[]): Promise<boolean> {
    const { schedules, maxWaitingRecords: maxWaiting, onForwarded } = this.#options;
    for (const rest = [...unroutable]; rest.length > 0;) {
      const destination = rest[0]!.target!;
      const end = rest.findIndex(
        ({ target }) =>
          target!.topicId !== destination.topicId || target!.partition !== destination.partition,
      );
      const records = rest.splice(0, end < 0 ? rest.length : end);
      const request = { destination, origin: this.#destination, maxWaiting, records };
      const response = await this.#retried(() => schedules.send('forward', request));
      if (response === undefined) return false;
      onForwarded?.(this.#partition, response.newCount);
    }
    return true;
  }

  async #retried<T extends object>(send: () => Promise<T | Failure>): Promise<T | undefined> {
    const { onError } = this.#options;
    const { topic, index } = this.#partition;
    const attempt = async (): Promise<T | Failure> => {
      const response = await send();
      this.#error = isFailure(response) ? response : undefined;
      return response;
    };
    if (this.#sleeper.isClosed) return undefined;
    const onPersistentError = (error: Failure): void =>
      onError(error, `storing the scheduled records of ${partitionName(topic, index)}, which is retried`);
    const outcome = await retry(this.#sleeper, { ...BACKOFF.background, onPersistentError }, attempt);
    return isFailure(outcome) ? undefined : outcome;
  }
}
