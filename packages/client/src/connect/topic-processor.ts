// Implements `Topic.process`: reads records, calls the handler for each, and commits its writes together with
// the offsets, several records at a time.
//
// Contract: the offset of a record is committed only together with the writes of a successful attempt, or
// with its dead letter. A record that waits for its next attempt stops only its own partition. Attempts
// outlast the process; see retry-metadata.ts.
import { settledUntil } from '@tidemark/async';
import { retryDelayMs, type RetryPolicy } from '@tidemark/config';
import { MAX_TIMER_MS, TidemarkError } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { Consumer } from '../consumer/consumer.ts';
import type { CoordinatorContact } from '../group/coordinator-contact.ts';
import { CommitFailed, type OffsetToCommit } from '../group/offset-commits.ts';
import { stringDeserializer } from '../serializers.ts';
import type { DataFormat } from './data-format.ts';
import { droppedJobsError } from './follow-up-jobs.ts';
import { buildDeadLetter } from './dead-letter.ts';
import { CLEANUP_TIMEOUT_MS } from './graceful-close.ts';
import { UnrecoverableError } from '../jobs/retries.ts';
import { withRetryMetadata, parseRetryMetadata, type RetryMetadata } from './retry-metadata.ts';
import { BASE_ROUND_RECORDS, RoundSize } from './round-size.ts';
import type { SharedClients, WorkerLoop } from './shared-clients.ts';
import { TimeLimit, TimeLimitExceeded } from './time-limit.ts';
import { TopicEvent } from './topic-event.ts';
import { MAX_TRANSACTION_BYTES, type BufferedWrite } from './transaction-buffer.ts';
import { TransactionWriter } from './transaction-writer.ts';
import { groupTransactionPrefix } from './transactional-ids.ts';

type SourceRecord = ConsumerRecord<string, Uint8Array>;

export interface TopicProcessorOptions<T> {
  readonly topic: string;
  readonly group: string;
  readonly format: DataFormat<T>;
  readonly handler: (event: TopicEvent<T>) => unknown;
  readonly attempts: number;
  readonly retries: RetryPolicy;
  readonly deadLetterTopic: string;
  readonly maxProcessingMs: number;
  readonly setUp: () => Promise<void>;
}

/** The last failure in a partition. */
interface Failure {
  readonly offset: number;
  readonly attempt: number;
  readonly error: unknown;
}

/** A round: the processed records whose offsets and writes are committed in one transaction. */
interface Round {
  readonly records: SourceRecord[];
  readonly writes: BufferedWrite[];
  /** Offset commits with the retry state of records that have failed and wait for another attempt. */
  readonly notes: OffsetToCommit[];
  sizeBytes: number;
}

const newRound = (): Round => ({ records: [], writes: [], notes: [], sizeBytes: 0 });

/**
 * A round starts no further handler after this time, so that it does not delay its commit or a rebalance for
 * long.
 */
const MAX_ROUND_MS = 1_000;
/**
 * How long a poll waits for records. This is also the interval at which the position is committed while no
 * record matches the group's bindings.
 */
const POLL_MS = 1_000;
/**
 * The time that `max.poll.interval.ms` allows for a round's commits on top of the handler's time limit. A
 * slower worker loses its partitions.
 */
const MAX_COMMIT_MS = 300_000;
/** Errors of a commit that one of its records has caused, and that will occur again. */
const RECORD_ERRORS: ReadonlySet<string> = new Set([
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
]);
/** Errors of a commit after which another member processes the records. */
const REBALANCE_ERRORS: ReadonlySet<string> = new Set([
  'FENCED_MEMBER_EPOCH',
  'ILLEGAL_GENERATION',
  'REBALANCE_IN_PROGRESS',
  'STALE_MEMBER_EPOCH',
  'UNKNOWN_MEMBER_ID',
]);

export class TopicProcessor<T> implements WorkerLoop {
  readonly #clients: SharedClients;
  readonly #options: TopicProcessorOptions<T>;
  readonly #consumer: Consumer<string>;
  readonly #writer: TransactionWriter;
  readonly #limit: TimeLimit;
  readonly #setUpDeadLetters: () => Promise<unknown>;
  /** Map from partition to the latest failure in it. */
  readonly #failures = new Map<number, Failure>();
  readonly #pausedUntilMs = new Map<number, number>();
  /**
   * Map from partition to the last offset that is committed record by record, to find the record that crashes
   * the process or whose writes a broker rejects. A partition has no entry before its first round.
   */
  readonly #suspectsTo = new Map<number, number>();
  readonly #roundSize = new RoundSize();
  #round: Promise<void> = Promise.resolve();
  #running: TopicEvent<T> | undefined;
  #isSubscribed = false;
  #filteredDueMs = 0;
  #lastPollError: unknown;

  constructor(
    clients: SharedClients,
    options: TopicProcessorOptions<T>,
    coordinatorContact: CoordinatorContact,
  ) {
    this.#clients = clients;
    this.#options = options;
    this.#consumer = new Consumer<string>({
      ...clients.options,
      coordinatorContact,
      groupId: options.group,
      config: {
        ...clients.options.config,
        'auto.offset.reset': 'earliest',
        'isolation.level': 'read_committed',
        'enable.auto.commit': false,
        'max.poll.interval.ms': Math.min(options.maxProcessingMs + MAX_COMMIT_MS, MAX_TIMER_MS),
      },
      keyDeserializer: stringDeserializer,
      onError: (error) => clients.onError(error),
    });
    this.#writer = new TransactionWriter(
      clients.options,
      groupTransactionPrefix(options.group),
      clients.provisioner.writes,
    );
    this.#limit = new TimeLimit(clients.clock, options.maxProcessingMs);
    this.#setUpDeadLetters = clients.provisioner.declareDeadLetterTopic(options.deadLetterTopic);
  }

  get handlers(): TimeLimit {
    return this.#limit;
  }

  get readError(): unknown {
    return this.#consumer.metrics.partitionsInError > 0 ? this.#lastPollError : undefined;
  }

  async run(closing: AbortSignal): Promise<void> {
    await Promise.all([this.#options.setUp(), this.#setUpDeadLetters()]);
    while (!closing.aborted) {
      if (this.#limit.isFull) {
        // Leave the group, so that other members get the partitions.
        this.#isSubscribed = false;
        await this.#consumer.unsubscribe();
        await this.#limit.waitForRoom(closing);
        continue;
      }
      const records = await this.#poll(closing);
      this.#round = this.#process(records, closing);
      await this.#round;
    }
  }

  async close(timeout: AbortSignal): Promise<void> {
    await settledUntil([this.#round], timeout);
    this.#limit.close();
    // Close the writer before aborting the handler, so that the partial work of a handler that stops early is
    // never committed.
    const writerClosed = this.#writer.close(CLEANUP_TIMEOUT_MS);
    this.#running?.abort(new TidemarkError('INVALID_REQUEST', 'the worker is closed'));
    await writerClosed;
    await this.#consumer.close({ timeoutMs: CLEANUP_TIMEOUT_MS });
  }

  async #poll(signal: AbortSignal): Promise<readonly SourceRecord[]> {
    if (!this.#isSubscribed) {
      this.#consumer.subscribe([this.#options.topic], {
        onAssigned: (partitions) => {
          for (const { partition } of partitions) this.#suspectsTo.delete(partition);
        },
      });
    }
    this.#isSubscribed = true;
    try {
      return await this.#consumer.poll({
        maxRecords: this.#roundSize.records,
        timeoutMs: this.#resumeDue(),
        signal,
      });
    } catch (error) {
      // The consumer throws a partition's error only once. The same error twice means that the membership has
      // ended, which only subscribing again repairs.
      if (error === this.#lastPollError) {
        this.#isSubscribed = false;
        await this.#consumer.unsubscribe();
      }
      this.#lastPollError = error;
      throw error;
    }
  }

  /** Resumes the partitions whose retry backoff has ended. Returns how long the next poll may wait, in ms. */
  #resumeDue(): number {
    const nowMs = this.#clients.clock.monotonicMs();
    let waitMs = POLL_MS;
    for (const [partition, untilMs] of this.#pausedUntilMs) {
      if (untilMs > nowMs) waitMs = Math.min(waitMs, untilMs - nowMs);
      else {
        this.#pausedUntilMs.delete(partition);
        this.#consumer.resume(this.#consumer.assignment.filter((each) => each.partition === partition));
      }
    }
    return waitMs;
  }

  /**
   * Handles and commits the records of one poll. The consumer seeks back to unprocessed records, so a later
   * poll returns them again.
   */
  async #process(records: readonly SourceRecord[], closing: AbortSignal): Promise<void> {
    const { clock } = this.#clients;
    let round = newRound();
    try {
      const stopped = await this.#takeOver(records);
      const startMs = clock.monotonicMs();
      const endMs = startMs + MAX_ROUND_MS;
      for (const record of records) {
        if (stopped.has(record.partition)) continue;
        const mustStop =
          closing.aborted || clock.monotonicMs() >= endMs || round.sizeBytes >= MAX_TRANSACTION_BYTES / 4;
        const isSuspect = !mustStop && record.offset <= this.#suspectsTo.get(record.partition)!;
        if (isSuspect) {
          await this.#commit(round);
          round = newRound();
          await this.#noteAttempt(record);
        }
        if (mustStop || !(await this.#attempt(record, round))) {
          stopped.add(record.partition);
          this.#consumer.seek(record, record.offset);
        }
        if (!isSuspect) continue;
        await this.#commit(round);
        round = newRound();
      }
      const handledMs = clock.monotonicMs();
      await this.#commit(round);
      this.#roundSize.committed(round.records.length, handledMs - startMs, clock.monotonicMs() - handledMs);
      if (!closing.aborted) await this.#commitFiltered();
    } catch (error) {
      this.#roundSize.failed();
      this.#consumer.seekToCommitted();
      if (error instanceof TidemarkError && RECORD_ERRORS.has(error.error)) this.#rejected(round, error);
      else if (!(error instanceof CommitFailed && REBALANCE_ERRORS.has(error.error))) throw error;
    }
  }

  /**
   * Prepares newly assigned partitions: reads the previous owner's retry state from the committed offset, or
   * writes a first note (see retry-metadata.ts). Returns the partitions that must still wait for a backoff.
   */
  async #takeOver(records: readonly SourceRecord[]): Promise<Set<number>> {
    const ranges = new Map<
      number,
      { readonly first: SourceRecord; readonly lastOffset: number; readonly count: number }
    >();
    for (const record of records) {
      const { partition, offset } = record;
      if (this.#suspectsTo.has(partition)) continue;
      const { first = record, count = 0 } = ranges.get(partition) ?? {};
      if (count < BASE_ROUND_RECORDS) ranges.set(partition, { first, lastOffset: offset, count: count + 1 });
    }
    const waiting = new Set<number>();
    if (ranges.size === 0) return waiting;
    const taken = [...ranges.values()];
    const committed = await this.#consumer.committed(taken.map(({ first }) => first));
    const notes = taken.map(({ first }, at) => parseRetryMetadata(first, committed[at]));
    const unnoted = taken.filter((_, at) => notes[at] === undefined);
    await this.#write(
      [],
      unnoted.map(({ first, lastOffset }) => withRetryMetadata(first, { suspectsTo: lastOffset })),
    );
    for (const [at, { first }] of taken.entries()) {
      const delayMs = this.#adopt(first, notes[at]);
      if (delayMs <= 0) continue;
      this.#pause(first, delayMs);
      this.#consumer.seek(first, first.offset);
      waiting.add(first.partition);
    }
    return waiting;
  }

  /**
   * Takes over the retry state that the partition's previous owner left. Returns the time until the record's
   * next attempt, in ms.
   */
  #adopt(
    record: SourceRecord,
    { suspectsTo, attempts = 0, retryAtMs }: RetryMetadata = { suspectsTo: -1 },
  ): number {
    const { partition, offset } = record;
    this.#suspectsTo.set(partition, suspectsTo);
    this.#failures.delete(partition);
    if (attempts === 0) return 0;
    if (retryAtMs === undefined) {
      const text = `attempt ${attempts} has not ended: its worker crashed, was closed or lost the partition`;
      this.#failed(record, attempts, new Error(text));
      return 0;
    }
    const error = new Error(`attempt ${attempts} has failed in another worker`);
    this.#failures.set(partition, { offset, attempt: attempts, error });
    // Wait no longer than the full backoff, because the previous worker's clock may be ahead.
    return Math.min(retryAtMs - this.#clients.clock.wallMs(), retryDelayMs(this.#options.retries, attempts));
  }

  async #noteAttempt(record: SourceRecord): Promise<void> {
    const failure = this.#failureOf(record);
    if (failure !== undefined && this.#isFinal(failure)) return;
    const suspectsTo = this.#suspectsTo.get(record.partition)!;
    await this.#write([], [withRetryMetadata(record, { suspectsTo, attempts: (failure?.attempt ?? 0) + 1 })]);
  }

  /**
   * Runs the handler for a record, and adds its writes or its dead letter to the round. Returns false if the
   * record needs another attempt.
   */
  async #attempt(record: SourceRecord, round: Round): Promise<boolean> {
    const { format, handler, retries, deadLetterTopic, group } = this.#options;
    let failure = this.#failureOf(record);
    if (failure === undefined || !this.#isFinal(failure)) {
      const attempt = (failure?.attempt ?? 0) + 1;
      try {
        const event = new TopicEvent(record, format.decode(record.valueBytes), attempt, group);
        const { transaction } = event;
        this.#running = event;
        const { writes } = await transaction.collect(() =>
          this.#limit.apply(this.#clients.callHandler(handler, event)),
        );
        for (const write of writes) round.writes.push(write);
        round.sizeBytes += transaction.sizeBytes;
        round.records.push(record);
        return true;
      } catch (error) {
        if (error instanceof TimeLimitExceeded) this.#running?.abort(error);
        failure = this.#failed(record, attempt, error);
      } finally {
        this.#running = undefined;
      }
    }
    if (this.#isFinal(failure)) {
      const letter = buildDeadLetter(
        deadLetterTopic,
        record,
        {
          group,
          attempt: failure.attempt,
          error: failure.error,
        },
        this.#clients.options.namespace,
      );
      round.writes.push({ record: letter, setUp: this.#setUpDeadLetters });
      round.records.push(record);
      return true;
    }
    const delayMs = retryDelayMs(retries, failure.attempt);
    this.#pause(record, delayMs);
    const retryAtMs = Math.ceil(this.#clients.clock.wallMs() + delayMs);
    round.notes.push(
      withRetryMetadata(record, { suspectsTo: record.offset, attempts: failure.attempt, retryAtMs }),
    );
    return false;
  }

  #pause(record: SourceRecord, delayMs: number): void {
    this.#consumer.pause([record]);
    this.#pausedUntilMs.set(record.partition, this.#clients.clock.monotonicMs() + delayMs);
  }

  async #commit({ records, writes, notes }: Round): Promise<void> {
    const offsets = new Map<number, OffsetToCommit>();
    for (const { topic, partition, offset, leaderEpoch } of records) {
      offsets.set(partition, { topic, partition, offset: offset + 1, leaderEpoch });
    }
    for (const note of notes) offsets.set(note.partition, note);
    await this.#write(writes, [...offsets.values()]);
    for (const { partition, offset } of offsets.values()) {
      if ((this.#failures.get(partition)?.offset ?? Infinity) < offset) this.#failures.delete(partition);
    }
  }

  async #commitFiltered(): Promise<void> {
    const nowMs = this.#clients.clock.monotonicMs();
    if (nowMs < this.#filteredDueMs) return;
    this.#filteredDueMs = nowMs + POLL_MS;
    await this.#write([], this.#consumer.filteredOffsets());
  }

  async #write(writes: readonly BufferedWrite[], offsets: readonly OffsetToCommit[]): Promise<void> {
    if (offsets.length > 0) await this.#writer.commit(writes, { consumer: this.#consumer, offsets });
    const dropped = droppedJobsError(writes);
    if (dropped !== undefined) this.#clients.onError(dropped);
  }

  /**
   * Narrows down which record's write a broker has rejected, and fails that record once it is alone in a
   * round. Throws if the rejected write is a dead letter, because its record must not be skipped.
   */
  #rejected({ records }: Round, cause: TidemarkError): void {
    // A large round is first repeated at the base size, before records are committed one by one.
    if (records.length > BASE_ROUND_RECORDS) return;
    if (records.length > 1) {
      for (const { partition, offset } of records) this.#suspectsTo.set(partition, offset);
      return;
    }
    const record = records[0]!;
    const failure = this.#failureOf(record);
    if (failure !== undefined && this.#isFinal(failure)) throw cause;
    this.#failed(record, (failure?.attempt ?? 0) + 1, new UnrecoverableError(cause.message, { cause }));
  }

  #failureOf({ partition, offset }: SourceRecord): Failure | undefined {
    const failure = this.#failures.get(partition);
    return failure?.offset === offset ? failure : undefined;
  }

  #failed(record: SourceRecord, attempt: number, error: unknown): Failure {
    const failure = { offset: record.offset, attempt, error };
    this.#failures.set(record.partition, failure);
    this.#clients.onError(error, record);
    return failure;
  }

  #isFinal({ attempt, error }: Failure): boolean {
    return attempt >= this.#options.attempts || error instanceof UnrecoverableError;
  }
}
