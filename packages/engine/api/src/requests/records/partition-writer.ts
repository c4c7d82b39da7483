// Writes the records of one client to one partition, exactly once and in order, across leader changes.
//
// Contract: only one batch is in flight, and records that arrive meanwhile form the next batch, so no record
// can overtake a rejected one. Each record has a sequence number, and the leader reports how many records of
// a resent batch it has already stored. Another broker can therefore resend the same records with different
// batch boundaries.

import { BACKOFF, RetryTimer } from '@tidemark/async';
import type { TopicImage } from '@tidemark/controller';
import { failure, invariant, isFailure, outlastsDeadline, releaseBytes, type Failure } from '@tidemark/core';
import { addSequence } from '@tidemark/replica';
import type { AcksOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node-context.ts';
import { catchUp } from '../linearizable-reads.ts';
import { judgeBatch, judgeUnsentBatch, type BatchVerdict } from './batch-verdict.ts';
import { flightBytes, type FlightLimit } from './flight-limit.ts';
import type { LeaderRouter } from './leader-router.ts';
import { packRecords, type PartitionRecords } from './new-records.ts';
import type { PendingWrite } from './pending-write.ts';
import type { PartitionProducer, ProducerPool } from './producer-pool.ts';
import { NOT_ATTEMPTED, RecordQueue } from './record-queue.ts';

interface WriterContext extends BrokerContext {
  readonly recordWriters: { readonly router: LeaderRouter; readonly producers: ProducerPool };
}

export interface PartitionWriterOptions {
  readonly caller: Caller;
  readonly acks: AcksOutput;
  readonly topic: Pick<TopicImage, 'id' | 'name'>;
  readonly partition: number;
  /**
   * The producer ID and sequence to write with. If undefined, the writer borrows a producer from the
   * `ProducerPool` while it has records.
   */
  readonly producer?: PartitionProducer | undefined;
  /**
   * True if the writes come from unrelated calls, so the writer continues after an error. If false, the first
   * error also fails all later writes.
   */
  readonly isShared: boolean;
  /** The limit that the writers of one stream share. */
  readonly flight?: FlightLimit;
  readonly onIdle?: () => void;
}

/** How long retriable errors are retried before the client is told. */
const RETRY_MS = 5_000;
const MAX_BATCH_BYTES = 1024 * 1024;
/** A throttled batch is sent again after this time at the latest, because the quota may have been raised. */
const MAX_THROTTLE_MS = 1_000;
const THROTTLED = failure('THROTTLING_QUOTA_EXCEEDED', 'the client has exceeded its quota; send more slowly');
const NOT_SENT = failure('REQUEST_TIMED_OUT', 'the call ended before the record was sent');

export class PartitionWriter {
  readonly #context: WriterContext;
  readonly #options: PartitionWriterOptions;
  readonly #queue: RecordQueue;
  readonly #poolKey: string;
  #producer: PartitionProducer | undefined;
  /** The writer is scheduled, or waits for a result, a producer ID or a timer. */
  #isActive = false;
  /**
   * Both counts refer to the head of the queue. `#flightCount` records are in flight. `#doubtCount` records
   * are in doubt, which means that an earlier attempt may have stored them.
   */
  #flightCount = 0;
  #doubtCount = 0;
  /**
   * Lower bound, on the monotonic clock, for the start of the first attempt to store the records that are in
   * doubt.
   */
  #doubtSinceMs = 0;
  /**
   * Maximum number of records in the next batch. It is lowered after a rejection to isolate the offending
   * record, and doubles with each stored batch.
   */
  #maxRecords = Infinity;
  #failing: { readonly sinceMs: number; readonly retry: RetryTimer } | undefined;
  #lastCause: Failure | undefined;
  /** While the writer sleeps because of a quota: when it tries again, and when the throttle time ends. */
  #throttled: { readonly retryAtMs: number; readonly untilMs: number } | undefined;
  #hasSyncedMetadata = false;
  /** Once the writer is stopped, the error with which all remaining records fail. */
  #stopped: Failure | undefined;

  constructor(context: WriterContext, options: PartitionWriterOptions) {
    this.#context = context;
    this.#options = options;
    this.#queue = new RecordQueue(options.topic.name);
    this.#poolKey = `${options.topic.id}/${options.partition}`;
    this.#producer = options.producer;
  }

  /**
   * Queues the records of a write. Resent writes must be added before all new writes. The write's `onSettled`
   * is never called synchronously from here.
   */
  add(write: PendingWrite, group: PartitionRecords): void {
    this.#queue.add(write, group);
    const { isResent, notBeforeMs = 0 } = write.options;
    if (isResent) {
      const { clock } = this.#context;
      this.#doubtCount += group.records.length;
      this.#doubtSinceMs = clock.monotonicMs() - Math.abs(clock.wallMs() - notBeforeMs);
    }
    if (!this.#isActive) this.#schedule();
    // A write that can wait for the next attempt gets that chance, because the quota may have been raised.
    else if (
      this.#throttled !== undefined &&
      outlastsDeadline(this.#throttled.retryAtMs, write.options.deadlineMs)
    ) {
      const { untilMs } = this.#throttled;
      this.#context.recordWriters.router.schedule(() => this.#refuseIfLate(write, untilMs));
    }
  }

  /**
   * Removes and fails the records of `write`, unless any of them is in flight or may already be stored. Later
   * writes continue, so they must not depend on this one.
   */
  withdraw(write: PendingWrite): void {
    this.#queue.withdraw(write, Math.max(this.#flightCount, this.#doubtCount), this.#lastCause ?? NOT_SENT);
  }

  /**
   * Stops sending batches, and fails the remaining records with `cause`. If the cause is `NOT_ATTEMPTED`, the
   * records are reported as rejected rather than as interrupted.
   */
  stop(cause = NOT_SENT): void {
    this.#stopped ??= cause;
  }

  #schedule(): void {
    this.#isActive = true;
    (this.#options.flight ?? this.#context.recordWriters.router).schedule(() => this.#advance());
  }

  #advance(): void {
    invariant(this.#flightCount === 0, 'a writer has only one batch in flight');
    const { topic, onIdle } = this.#options;
    this.#throttled = undefined;
    if (this.#stopped === NOT_ATTEMPTED) {
      while (this.#queue.firstWrite !== undefined) this.#queue.refuseFirst(NOT_ATTEMPTED);
    }
    if (this.#queue.firstWrite === undefined) {
      this.#isActive = false;
      this.#returnProducer();
      onIdle?.();
    } else if (this.#stopped !== undefined) this.#interrupt(this.#stopped);
    else if (this.#context.metadata.image.topicById(topic.id) === undefined) {
      // Records that are in doubt stay so, because a consumer may have got them before the deletion.
      this.#interrupt(failure('UNKNOWN_TOPIC_ID', `topic ${topic.name} was deleted`));
    } else {
      this.#producer ??= this.#context.recordWriters.producers.borrow(this.#poolKey);
      if (this.#producer === undefined) void this.#createProducer();
      else this.#send(this.#producer);
    }
  }

  async #createProducer(): Promise<void> {
    const producerId = await this.#context.producerIds.next();
    if (isFailure(producerId)) {
      this.#retry(producerId);
      return;
    }
    this.#producer = { producerId, producerEpoch: 0, nextSequence: 0 };
    this.#schedule();
  }

  #send({ producerId, producerEpoch, nextSequence, transactionalId = '' }: PartitionProducer): void {
    const { clock, recordWriters, replicas } = this.#context;
    const { caller, acks, topic, partition, isShared, flight } = this.#options;
    const isResend = this.#doubtCount > 0;
    const sentMs = clock.monotonicMs();
    if (!isResend) this.#doubtSinceMs = sentMs;
    // New records never join a resent batch, so they cannot be mistaken for duplicates.
    const maxCount = Math.min(isResend ? this.#doubtCount : Infinity, this.#maxRecords);
    const { records, weight } = this.#queue.peek(
      maxCount,
      Math.min(MAX_BATCH_BYTES, replicas.maxBatchBytes(topic.name)),
    );
    const isTransactional = transactionalId !== '';
    const header = { producerId, producerEpoch, baseSequence: nextSequence, isTransactional };
    const batch = packRecords(records, clock.wallMs(), header, replicas.buffers);
    const { principal, host, clientId } = caller;
    const traceparent = this.#queue.firstWrite!.options.traceParent ?? '';
    const recordCount = records.length;
    const { writeCount } = this.#queue;
    recordWriters.router.addWritesInFlight(writeCount);
    const bytes = flightBytes(batch, weight);
    flight?.add(bytes);
    const finish = (verdict: BatchVerdict): void => {
      recordWriters.router.addWritesInFlight(-writeCount);
      flight?.remove(bytes, verdict.kind === 'stored' ? clock.monotonicMs() - sentMs : undefined);
      this.#flightCount = 0;
      this.#apply(verdict, recordCount);
    };
    this.#flightCount = recordCount;
    const unsent = recordWriters.router.send(
      {
        principal,
        host,
        clientId,
        traceparent,
        acks,
        topicId: topic.id,
        partition,
        batch,
        transactionalId,
        ...(isResend && { resendAgeMs: Math.ceil(clock.monotonicMs() - this.#doubtSinceMs) }),
      },
      weight,
      (result) => finish(judgeBatch({ recordCount, isResend, isShared }, result)),
    );
    releaseBytes(batch);
    if (unsent !== undefined) finish(judgeUnsentBatch(recordCount, unsent));
  }

  #apply(verdict: BatchVerdict, recordCount: number): void {
    switch (verdict.kind) {
      case 'stored':
        invariant(verdict.count <= recordCount, 'only the records of the batch are confirmed');
        this.#producer!.nextSequence = addSequence(this.#producer!.nextSequence, verdict.count);
        this.#doubtCount = Math.max(0, this.#doubtCount - verdict.count);
        this.#maxRecords *= 2;
        this.#forgetErrors();
        this.#queue.confirm(this.#options.acks === 'ACKS_NONE' ? { ...verdict, baseOffset: -1 } : verdict);
        this.#schedule();
        return;
      case 'throttled':
        this.#throttle(verdict.waitMs);
        return;
      case 'split':
        invariant(verdict.count > 0 && verdict.count < recordCount, 'a split makes the batch smaller');
        this.#maxRecords = verdict.count;
        this.#schedule();
        return;
      case 'retry':
        if (verdict.mayBeStored) this.#doubtCount = Math.max(this.#doubtCount, recordCount);
        this.#retry(verdict.cause);
        return;
      case 'refused':
        if (!this.#options.isShared) this.stop(NOT_ATTEMPTED);
        this.#returnProducer();
        this.#forgetErrors();
        this.#queue.refuseFirst(verdict.cause);
        this.#schedule();
        return;
      case 'outOfSequence':
      case 'unknown':
        void this.#leaveSequence(verdict.kind, verdict.cause);
    }
  }

  /**
   * Handles a sequence error or an unknown outcome. The error can be spurious:
   * 1. A new leader stores a batch.
   * 2. This broker, with stale metadata, sends the next batch to the former leader.
   * 3. The former leader lacks the first batch, and reports a gap in the sequence.
   *
   * So the writer first updates its metadata and retries, and acts on the error only if it occurs again.
   */
  async #leaveSequence(kind: 'outOfSequence' | 'unknown', cause: Failure): Promise<void> {
    if (!this.#hasSyncedMetadata && cause.error !== 'DUPLICATE_SEQUENCE_NUMBER') {
      const behind = await catchUp(this.#context);
      if (behind !== undefined) {
        this.#interrupt(behind);
        return;
      }
      this.#hasSyncedMetadata = true;
      this.#schedule();
      return;
    }
    if (kind === 'unknown' || this.#options.producer !== undefined) {
      this.#interrupt(cause);
      return;
    }
    // The borrowed producer's sequence no longer matches the log, because the log has lost batches or a
    // client has used the same producer ID. Continue with a new producer ID.
    this.#producer = undefined;
    this.#doubtCount = 0;
    this.#hasSyncedMetadata = false;
    await this.#createProducer();
  }

  /** Waits for the client's quota, and refuses the writes that cannot wait that long. */
  #throttle(waitMs: number): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#lastCause = THROTTLED;
    for (const write of this.#queue.writes) this.#refuseIfLate(write, nowMs + waitMs);
    if (this.#queue.firstWrite === undefined) {
      this.#schedule();
      return;
    }
    const sleepMs = Math.min(waitMs, MAX_THROTTLE_MS);
    this.#throttled = { retryAtMs: nowMs + sleepMs, untilMs: nowMs + waitMs };
    this.#context.clock.setTimer(sleepMs, () => this.#schedule());
  }

  #refuseIfLate(write: PendingWrite, throttledUntilMs: number): void {
    if (!outlastsDeadline(throttledUntilMs, write.options.deadlineMs)) return;
    write.throttleMs = Math.max(write.throttleMs, throttledUntilMs - this.#context.clock.monotonicMs());
    this.withdraw(write);
  }

  #retry(cause: Failure): void {
    const { clock, recordWriters } = this.#context;
    const failing = (this.#failing ??= {
      sinceMs: clock.monotonicMs(),
      retry: new RetryTimer(clock, BACKOFF.request, () => this.#schedule()),
    });
    this.#lastCause = cause;
    this.#hasSyncedMetadata = false;
    if (clock.monotonicMs() - failing.sinceMs >= RETRY_MS || recordWriters.router.isClosed)
      this.#interrupt(cause);
    else failing.retry.backOff();
  }

  #interrupt(cause: Failure): void {
    const doubtCount = this.#doubtCount;
    if (!this.#options.isShared) this.stop(cause);
    this.#returnProducer();
    this.#forgetErrors();
    this.#queue.interrupt(cause, doubtCount);
    this.#schedule();
  }

  #returnProducer(): void {
    if (this.#producer === undefined || this.#options.producer !== undefined) return;
    this.#context.recordWriters.producers.release(this.#poolKey, this.#producer, this.#doubtCount > 0);
    this.#producer = undefined;
    this.#doubtCount = 0;
  }

  #forgetErrors(): void {
    this.#failing = undefined;
    this.#lastCause = undefined;
    this.#hasSyncedMetadata = false;
  }
}
