// Implements `Topic.process`: reads records, calls the handler for each, and commits its writes together with
// the offsets, several records at a time.
//
// Contract: the offset of a record is committed only together with the writes of a successful attempt, or
// with its dead letter. A record that waits for its next attempt stops only its own partition. Attempts
// outlast the process; see group/retry-state.ts.
import { settledUntil } from '@tidemark/async';
import { MAX_TIMER_MS, TidemarkError } from '@tidemark/core';
import { Consumer } from '../consumer/consumer.ts';
import type { CoordinatorContact } from '../group/coordinator-contact.ts';
import { newMemberId } from '../group/member-identity.ts';
import { CommitFailed, type OffsetToCommit } from '../group/offset-commits.ts';
import { UnrecoverableError } from '../jobs/retries.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { stringDeserializer } from '../serializers.ts';
import { droppedJobsError } from './follow-up-jobs.ts';
import { CLEANUP_TIMEOUT_MS } from './graceful-close.ts';
import {
  notedOffset,
  ProcessedPartitions,
  type ProcessedPartition,
  type SourceRecord,
} from './processed-partitions.ts';
import { RecordAttempts, type AttemptOptions, type Outcome } from './record-attempts.ts';
import { BASE_ROUND_RECORDS, RoundSize } from './round-size.ts';
import type { SharedClients, WorkerLoop } from './shared-clients.ts';
import type { TimeLimit } from './time-limit.ts';
import { MAX_TRANSACTION_BYTES, type BufferedWrite } from './transaction-buffer.ts';
import { TransactionWriter } from './transaction-writer.ts';
import { groupTransactionPrefix } from './transactional-ids.ts';

/** A round: the processed records whose offsets and writes are committed in one transaction. */
interface Round {
  /** The last processed record of each partition. */
  readonly processed: Map<ProcessedPartition, SourceRecord>;
  /** The offsets of the records that wait for another attempt. */
  readonly waiting: Map<ProcessedPartition, number>;
  /** The partitions to give up after the commit, each with the delay of its next record. */
  readonly stuck: Map<ProcessedPartition, number>;
  readonly writes: BufferedWrite[];
  recordCount: number;
  sizeBytes: number;
}

const newRound = (): Round => ({
  processed: new Map(),
  waiting: new Map(),
  stuck: new Map(),
  writes: [],
  recordCount: 0,
  sizeBytes: 0,
});

/** How long a rebalance waits for the commit that tells the next owner that this worker has not crashed. */
const HANDOVER_TIMEOUT_MS = 10_000;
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
  readonly #options: AttemptOptions<T>;
  readonly #consumer: Consumer<string>;
  readonly #writer: TransactionWriter;
  readonly #attempts: RecordAttempts<T>;
  readonly #partitions: ProcessedPartitions;
  readonly #roundSize = new RoundSize();
  #round = newRound();
  #processing: Promise<void> = Promise.resolve();
  #isSubscribed = false;
  #isClosing = false;
  #filteredDueMs = 0;
  #lastPollError: unknown;

  constructor(clients: SharedClients, options: AttemptOptions<T>, coordinatorContact: CoordinatorContact) {
    const { group, maxProcessingMs } = options;
    const { config, random = Math.random } = clients.options;
    this.#clients = clients;
    this.#options = options;
    this.#consumer = new Consumer<string>({
      ...clients.options,
      coordinatorContact,
      groupId: group,
      config: {
        ...config,
        'group.protocol': 'consumer',
        'auto.offset.reset': 'earliest',
        'isolation.level': 'read_committed',
        'enable.auto.commit': false,
        'max.poll.interval.ms': Math.min(maxProcessingMs + MAX_COMMIT_MS, MAX_TIMER_MS),
      },
      keyDeserializer: stringDeserializer,
      onError: (error) => clients.onError(error),
    });
    this.#writer = new TransactionWriter(
      clients.options,
      groupTransactionPrefix(group),
      clients.provisioner.writes,
    );
    this.#attempts = new RecordAttempts(clients, options);
    this.#partitions = new ProcessedPartitions(this.#consumer, clients.clock, newMemberId(random));
  }

  get handlers(): TimeLimit {
    return this.#attempts.limit;
  }

  get readError(): unknown {
    return this.#consumer.metrics.partitionsInError > 0 ? this.#lastPollError : undefined;
  }

  async run(closing: AbortSignal): Promise<void> {
    const setUps = [...this.#options.sources.values()].map(({ setUp }) => setUp());
    await Promise.all([...setUps, this.#attempts.setUpDeadLetters()]);
    while (!closing.aborted) {
      if (this.handlers.isFull) {
        // Leave the group, so that other members get the partitions.
        this.#isSubscribed = false;
        await this.#consumer.unsubscribe();
        await this.handlers.waitForRoom(closing);
        continue;
      }
      const records = await this.#poll(closing);
      this.#processing = this.#process(records, closing);
      await this.#processing;
    }
  }

  async close(timeout: AbortSignal): Promise<void> {
    this.#isClosing = true;
    await settledUntil([this.#processing], timeout);
    // Close the writer before aborting the handler, so that the partial work of a handler that stops early is
    // never committed.
    const writerClosed = this.#writer.close(CLEANUP_TIMEOUT_MS);
    this.#attempts.close();
    this.#clients.suspects.leave(this);
    await writerClosed;
    await this.#consumer.close({ timeoutMs: CLEANUP_TIMEOUT_MS });
  }

  async #poll(signal: AbortSignal): Promise<readonly SourceRecord[]> {
    if (!this.#isSubscribed) {
      this.#consumer.subscribe([...this.#options.sources.keys()], {
        onRevoked: (partitions) => this.#handOver(partitions),
        // A member always loses all its partitions.
        onLost: (partitions) => {
          this.#partitions.end(partitions);
          this.#attempts.onLost();
        },
      });
    }
    this.#isSubscribed = true;
    try {
      const timeoutMs = Math.min(POLL_MS, this.#partitions.resumeDue());
      return await this.#consumer.poll({ maxRecords: this.#roundSize.records, timeoutMs, signal });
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

  /** A failure does not stop the rebalance. The next owner then treats some records as suspects. */
  async #handOver(partitions: readonly TopicPartition[]): Promise<void> {
    const timeoutMs = this.#isClosing ? CLEANUP_TIMEOUT_MS : HANDOVER_TIMEOUT_MS;
    await this.#partitions.handOver(partitions, timeoutMs).catch((error: unknown) => {
      if (!this.#isClosing && !isRebalance(error)) this.#clients.onError(error);
    });
  }

  /**
   * Handles and commits the records of one poll. The consumer seeks back to unprocessed records, so a later
   * poll returns them again.
   */
  async #process(records: readonly SourceRecord[], closing: AbortSignal): Promise<void> {
    const { clock } = this.#clients;
    try {
      const polled = await this.#partitions.adopt(records);
      await this.#guard(polled);
      const startMs = clock.monotonicMs();
      for (const [partition, own] of polled)
        await this.#handleAll(partition, own, startMs + MAX_ROUND_MS, closing);
      const [handledMs, { recordCount }] = [clock.monotonicMs(), this.#round];
      await this.#commit();
      this.#roundSize.committed(recordCount, handledMs - startMs, clock.monotonicMs() - handledMs);
      if (!closing.aborted) await this.#commitFiltered();
    } catch (error) {
      const round = this.#round;
      this.#round = newRound();
      this.#roundSize.failed();
      this.#consumer.seekToCommitted();
      if (error instanceof TidemarkError && RECORD_ERRORS.has(error.error)) this.#rejected(round, error);
      else if (!isRebalance(error)) throw error;
    }
  }

  /** Stores a guard before the first records of a partition. */
  async #guard(polled: ReadonlyMap<ProcessedPartition, readonly SourceRecord[]>): Promise<void> {
    const unguarded = [...polled].filter(([{ isGuarded }]) => !isGuarded);
    for (const [{ retries }, own] of unguarded) retries.guard(own[0]!.offset, own.at(-1)!.offset);
    await this.#write(
      [],
      unguarded.map(([partition, own]) => notedOffset(partition, own[0]!.offset)),
    );
    for (const [partition] of unguarded) partition.isGuarded = true;
  }

  /** Handles the records of a partition until one of them must wait, or the round ends at `endMs`. */
  async #handleAll(
    partition: ProcessedPartition,
    records: readonly SourceRecord[],
    endMs: number,
    closing: AbortSignal,
  ): Promise<void> {
    for (const record of records) {
      const { offset } = record;
      const mustStop =
        closing.aborted ||
        partition.hasEnded ||
        this.#clients.clock.monotonicMs() >= endMs ||
        this.#round.sizeBytes >= MAX_TRANSACTION_BYTES / 4;
      const isSingle = partition.retries.isSuspect(offset) || offset <= partition.singleTo;
      const isDone =
        !mustStop &&
        (await (isSingle
          ? this.#handleSingle(partition, record, closing)
          : this.#handle(partition, record, closing)));
      if (isDone) continue;
      this.#partitions.rewind(partition, offset);
      return;
    }
  }

  /** Adds a record to the round. Resolves with false if the record is not processed. */
  async #handle(partition: ProcessedPartition, record: SourceRecord, closing: AbortSignal): Promise<boolean> {
    const { suspects } = this.#clients;
    // The wait is short, because a rebalance needs the next poll.
    if (!suspects.tryEnter(this) && !(await suspects.enter(this, POLL_MS, closing))) return false;
    try {
      return this.#addToRound(partition, record, await this.#attempt(partition, record, closing));
    } finally {
      suspects.leave(this);
    }
  }

  /** Like `#handle`, in a round of its own. A suspect also runs alone, after its attempt is noted. */
  async #handleSingle(
    partition: ProcessedPartition,
    record: SourceRecord,
    closing: AbortSignal,
  ): Promise<boolean> {
    const { suspects } = this.#clients;
    const { retries } = partition;
    const { offset } = record;
    await this.#commit();
    if (!retries.isSuspect(offset) || this.#attempts.isExhausted(partition, record)) {
      const isDone = await this.#handle(partition, record, closing);
      await this.#commit();
      return isDone;
    }
    try {
      const attempt = retries.usedAttempts(offset) + 1;
      const entry = await suspects.enterAlone(this, attempt >= this.#options.attempts, closing);
      if (entry === 'later') return false;
      if (entry === 'alone' && !partition.hasEnded) {
        retries.begin(offset, attempt);
        await this.#write([], [notedOffset(partition, offset)]);
      }
      const isDone = this.#addToRound(partition, record, await this.#attempt(partition, record, closing));
      // Until this commit, a crash of another handler would use an attempt of this record.
      await this.#commit();
      return isDone;
    } finally {
      suspects.leave(this);
    }
  }

  /**
   * Returns undefined if the worker has begun to close or lost the partition while it waited for the gate.
   */
  #attempt(
    partition: ProcessedPartition,
    record: SourceRecord,
    closing: AbortSignal,
  ): Promise<Outcome> | undefined {
    return closing.aborted || partition.hasEnded ? undefined : this.#attempts.run(partition, record);
  }

  /** Returns true if the record is processed. */
  #addToRound(partition: ProcessedPartition, record: SourceRecord, outcome: Outcome | undefined): boolean {
    const round = this.#round;
    if (outcome === undefined || outcome.kind === 'void') return false;
    if (outcome.isStuck) round.stuck.set(partition, outcome.kind === 'waits' ? outcome.delayMs : 0);
    if (outcome.kind === 'waits') {
      this.#partitions.pause(partition, outcome.delayMs);
      round.waiting.set(partition, record.offset);
      return false;
    }
    for (const write of outcome.writes) round.writes.push(write);
    round.sizeBytes += outcome.sizeBytes;
    round.recordCount += 1;
    round.processed.set(partition, record);
    partition.retries.onDelivered(record.offset);
    return true;
  }

  /** Commits the round and begins the next one. After an error, `#round` is still the failed round. */
  async #commit(): Promise<void> {
    const { processed, waiting, stuck, writes } = this.#round;
    const offsets = new Map<ProcessedPartition, OffsetToCommit>();
    for (const [partition, { offset, leaderEpoch }] of processed)
      offsets.set(partition, notedOffset(partition, offset + 1, leaderEpoch));
    for (const [partition, offset] of waiting) offsets.set(partition, notedOffset(partition, offset));
    await this.#write(writes, [...offsets.values()]);
    this.#round = newRound();
    for (const [partition, { offset }] of offsets)
      if ((partition.failure?.offset ?? Infinity) < offset) partition.failure = undefined;
    for (const [partition, delayMs] of stuck) {
      if (partition.hasEnded) continue;
      // The partition stays paused until it is revoked.
      this.#partitions.pause(partition, Infinity);
      this.#consumer.decline(partition, delayMs);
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
  #rejected({ processed, recordCount }: Round, cause: TidemarkError): void {
    // A large round is first repeated at the base size, before records are committed one by one.
    if (recordCount > BASE_ROUND_RECORDS) return;
    for (const [partition, record] of processed) {
      if (recordCount > 1) partition.singleTo = record.offset;
      else if (this.#attempts.isExhausted(partition, record)) throw cause;
      else this.#attempts.fail(partition, record, new UnrecoverableError(cause.message, { cause }));
    }
  }
}

const isRebalance = (error: unknown): boolean =>
  error instanceof CommitFailed && REBALANCE_ERRORS.has(error.error);
