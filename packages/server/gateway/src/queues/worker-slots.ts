// The jobs that a worker has, from their delivery to their results. For the client library, each of them is a handler that has not returned yet.
//
// Contract: a job keeps its slot until the worker sends a result, also if it is lost, because the worker may still be busy with it.

import { Postpone, RetryAfter, UnrecoverableError, type QueueJob, type Tidemark } from '@tidemark/client';
import {
  attemptOf,
  EncodedJson,
  JobReleased,
  type JobAttempt,
  type RemoteWorker,
} from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type { JobReportOutput, JobResultOutput } from '@tidemark/messages';
import { MEMORY_PER_STREAM_BYTES } from '../gateway-memory.ts';
import { RetainedMemory } from '../retained-memory.ts';
import { addEffects, resultBytes } from './job-effects.ts';
import { deliveredJobMessage } from './job-messages.ts';
import type { JobData } from './queue-client.ts';
import type { JobStream, WorkerOutbox } from './worker-outbox.ts';

export const MAX_SLOTS = 1_000;
/** The limit for jobs on their way to the worker, and that for results that are not stored yet. One job or request can exceed it. */
const MAX_HELD_BYTES = MEMORY_PER_STREAM_BYTES / 2;

type JobRecord = QueueJob<JobData>['record'];

interface Delivery {
  readonly record: JobRecord;
  readonly attempt: JobAttempt;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
  /** The worker may have started the job. */
  isSent: boolean;
}

class JobFailed extends Error {}
class JobUnrecoverable extends UnrecoverableError {}

/** The worker has reported this failure itself, so it need not be told. */
export const isReportedFailure = (error: unknown): boolean =>
  error instanceof JobFailed || error instanceof RetryAfter || error instanceof JobUnrecoverable;

export class WorkerSlots implements RemoteWorker {
  readonly #stream: JobStream;
  readonly #outbox: WorkerOutbox;
  readonly #onChange: () => void;
  readonly #deliveries = new Map<number, Delivery>();
  readonly #unsent = new RetainedMemory();
  readonly #results = new HeldBytes();
  #lastId = 0;
  #size = 1;
  #isStopped = false;

  /** `onChange` is called when the worker may be able to take more jobs, or has finished one. */
  constructor(stream: JobStream, outbox: WorkerOutbox, onChange: () => void) {
    this.#stream = stream;
    this.#outbox = outbox;
    this.#onChange = onChange;
  }

  get freeSlots(): number {
    return this.#isStopped ? 0 : Math.max(0, this.#size - this.#deliveries.size);
  }

  get isBehind(): boolean {
    return this.#unsent.bytes >= MAX_HELD_BYTES;
  }

  get isEmpty(): boolean {
    return this.#deliveries.size === 0;
  }

  /** Throws INVALID_REQUEST. */
  resize(size: number): void {
    if (size < 0 || size > MAX_SLOTS)
      throw new TidemarkError('INVALID_REQUEST', `slots is ${size}; use 0 to ${MAX_SLOTS}`);
    this.#size = size;
    this.#onChange();
  }

  /** Sends the job to the worker, and settles with its result. */
  deliver(job: QueueJob<JobData>): Promise<unknown> {
    const { record, signal } = job;
    const attempt = attemptOf(job);
    const id = ++this.#lastId;
    const result = new Promise((resolve, reject) => {
      this.#deliveries.set(id, { record, attempt, resolve, reject, isSent: false });
    });
    this.#reportLoss(id, signal);
    void this.#send(id, job);
    return result;
  }

  /** Throws INVALID_REQUEST. */
  report({ deliveryId, progress, logs }: JobReportOutput): void {
    const attempt = this.#deliveries.get(deliveryId)?.attempt;
    if (progress.length > 0) attempt?.progress(new EncodedJson(progress.slice()));
    for (const line of logs) attempt?.log(line);
  }

  /** `tidemark` is the client of the worker, if it has started. Throws INVALID_REQUEST, or INVALID_TOPIC_EXCEPTION for the name of a queue or topic. */
  finish(result: JobResultOutput, tidemark?: Tidemark): void {
    const { deliveryId, outcome, error, stack, value, delayMs } = result;
    const delivery = this.#deliveries.get(deliveryId);
    if (delivery?.isSent !== true) {
      const text = `this stream has no job with delivery_id ${deliveryId}; send one result for each job, on the stream that has delivered it`;
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    const message = error || 'the worker has reported a failure without a reason';
    const fail = (thrown: Error): void => delivery.reject(Object.assign(thrown, { stack }));
    if (outcome === 'JOB_OUTCOME_COMPLETED') {
      if (result.jobs.length + result.records.length > 0)
        addEffects(tidemark!, delivery.attempt.transaction, result);
      delivery.resolve(value.length === 0 ? undefined : new EncodedJson(value));
    } else if (outcome === 'JOB_OUTCOME_FAILED')
      fail(delayMs === undefined ? new JobFailed(message) : new RetryAfter(delayMs, { cause: message }));
    else if (outcome === 'JOB_OUTCOME_UNRECOVERABLE') fail(new JobUnrecoverable(message));
    else if (outcome === 'JOB_OUTCOME_RELEASED')
      delivery.reject(delayMs === undefined ? new JobReleased() : new Postpone(delayMs));
    else {
      const text = `the outcome of delivery_id ${deliveryId} is ${outcome}; use for example JOB_OUTCOME_COMPLETED`;
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    this.#deliveries.delete(deliveryId);
    const bytes = resultBytes(result);
    if (bytes > 0) this.#results.add(delivery.record, bytes);
    if (this.#results.total >= MAX_HELD_BYTES) this.#stream.pause();
    this.#onChange();
  }

  onHandled(record: JobRecord): void {
    if (!this.#results.has(record)) return;
    this.#results.delete(record);
    if (this.#results.total < MAX_HELD_BYTES) this.#stream.resume();
    this.#onChange();
  }

  /** Takes no more jobs, and gives back those that have not left this process. */
  stop(): void {
    this.#isStopped = true;
    for (const [id, { isSent }] of this.#deliveries) if (!isSent) this.#release(id);
  }

  /** Gives back all jobs. With a reason, the worker is told that it has lost them. */
  releaseAll(reason: string | undefined): void {
    this.stop();
    for (const id of this.#deliveries.keys()) {
      if (reason !== undefined) void this.#outbox.send(() => ({ lost: { deliveryId: id, reason } }));
      this.#release(id);
    }
  }

  #release(id: number): void {
    this.#deliveries.get(id)!.reject(new JobReleased());
    this.#deliveries.delete(id);
  }

  async #send(id: number, job: QueueJob<JobData>): Promise<void> {
    const { record } = job;
    this.#unsent.hold(record);
    await this.#outbox.send(() => {
      const delivery = this.#deliveries.get(id);
      if (delivery === undefined) return undefined;
      delivery.isSent = true;
      this.#stream.caller.connection?.addRead(record.topic, record.valueBytes?.length ?? 0);
      return { job: deliveredJobMessage(id, job) };
    });
    this.#unsent.release(record);
    // The record stays until the job ends, and its content would keep its whole batch in memory.
    Object.assign(record, { headers: [], keyBytes: null, valueBytes: null });
    this.#onChange();
  }

  /** A method of its own, so that the listener keeps no reference to the job's data. */
  #reportLoss(id: number, signal: AbortSignal): void {
    signal.addEventListener('abort', () => {
      const delivery = this.#deliveries.get(id);
      if (delivery === undefined) return;
      if (!delivery.isSent) {
        this.#release(id);
        return;
      }
      const lost = { deliveryId: id, reason: TidemarkError.wrap(signal.reason).detail };
      void this.#outbox.send(() => ({ lost }));
    });
  }
}

class HeldBytes {
  readonly #bytes = new Map<JobRecord, number>();
  #total = 0;

  get total(): number {
    return this.#total;
  }

  has(record: JobRecord): boolean {
    return this.#bytes.has(record);
  }

  add(record: JobRecord, bytes: number): void {
    this.#bytes.set(record, bytes);
    this.#total += bytes;
  }

  delete(record: JobRecord): void {
    this.#total -= this.#bytes.get(record) ?? 0;
    this.#bytes.delete(record);
  }
}
