// The jobs that a worker has, from their delivery until their results are confirmed. For the client library, each of
// them is a handler that returns when the result arrives.
//
// Contract: a job keeps its slot until the worker sends a result, also if it is lost, because the worker may still be
// busy with it. A result that waits for a limit takes a slot again. Each result gets one confirmation.

import type { StreamMemory } from '@tidemark/api';
import { deferred, type Deferred } from '@tidemark/async';
import type { QueueJob, Tidemark } from '@tidemark/client';
import {
  toRemoteAttempt,
  type AttemptEnd,
  type RemoteAttempt,
  type RemoteWorker,
  type ResumableJob,
} from '@tidemark/client/internal';
import { MAX_WORKER_DELIVERIES, TidemarkError } from '@tidemark/core';
import type { ConfirmedResult, JobReportOutput, JobResultOutput } from '@tidemark/messages';
import { RetainedMemory } from '../retained-memory.ts';
import { invalidRequest } from '../invalid-request.ts';
import { deliveredJobMessage } from './job-messages.ts';
import type { JobData } from './queue-client.ts';
import type { JobStream, WorkerOutbox } from './worker-outbox.ts';
import {
  applyOutcome,
  applyReport,
  checkOutcome,
  outcomeBytes,
  RELEASED,
  reportBytes,
  toConfirmation,
  type JobOutcome,
} from './worker-results.ts';

export const MAX_SLOTS = 1_000;
/** This limits both the jobs on their way and the results that are not stored. One job or request can exceed it. */
export const MAX_HELD_BYTES = 256 * 1024;
/** What all brokers together may send ahead to one worker. Each can exceed its part by one batch. */
const FETCH_BYTES = { min: 96 * 1024, max: 2 * 1024 * 1024 };
/** Within these limits, there is room for this many jobs for each slot. */
const FETCHED_PER_SLOT = 8;

export interface WorkerSlotsOptions {
  readonly stream: JobStream;
  readonly outbox: WorkerOutbox;
  readonly memory: Pick<StreamMemory, 'charge' | 'chargeUnsent' | 'hasWaiters' | 'tryReserve'>;
  readonly tidemark: Tidemark;
  /** The worker may be able to take more jobs. */
  readonly onChange: () => void;
}

interface Delivery {
  readonly id: Uint8Array;
  readonly key: string;
  /** A delivery is `finished` when the worker has sent its result, and `withdrawn` when the broker releases it. */
  state: 'unsent' | 'running' | 'finished' | 'withdrawn';
  sentBytes?: number;
  outcome?: JobOutcome;
  readonly decided: Deferred;
  /** A resumed job has no attempt until its lock is taken over. Its reports wait meanwhile. */
  attempt?: RemoteAttempt;
  earlyReports?: { readonly report: JobReportOutput; readonly release: () => void }[] | undefined;
  /** The attempt has ended, so a result can change nothing. */
  hasEnded: boolean;
  releaseResult?: () => void;
}

const ALREADY_ENDED = { alreadyEnded: true };
const NOT_RESUMED = 'the attempt had ended before the worker resumed';

const toKey = (id: Uint8Array): string => Buffer.from(id).toString('latin1');

export class WorkerSlots implements RemoteWorker {
  readonly #options: WorkerSlotsOptions;
  readonly #deliveries = new Map<string, Delivery>();
  /** The client library names a delivery by its record, or by its job until that is resumed. */
  readonly #handled = new Map<RemoteAttempt['record'] | ResumableJob, Delivery>();
  readonly #unsent = new RetainedMemory();
  /** The results of these deliveries wait for a limit of the cluster. */
  readonly #blocked = new Set<Delivery>();
  #heldBytes = 0;
  #buffered: { readonly bytes: number; readonly release?: () => void } = { bytes: 0 };
  #isClosed = false;
  /** The size of the last job for which the worker has sent a result. */
  #lastJobBytes = 0;
  #size = 1;
  /** The number of deliveries that are unsent or running. */
  #usedCount = 0;
  #isStopped = false;
  #stored: Deferred | undefined;

  constructor(options: WorkerSlotsOptions) {
    this.#options = options;
  }

  get slots(): number {
    return this.#isStopped ? 0 : this.#size;
  }

  get freeSlots(): number {
    const free = Math.min(
      this.#size - this.#usedCount - this.#blocked.size,
      MAX_WORKER_DELIVERIES - this.#deliveries.size,
    );
    return this.#isStopped ? 0 : Math.max(0, free);
  }

  get isBehind(): boolean {
    const { bytes } = this.#unsent;
    return bytes >= MAX_HELD_BYTES || (bytes > 0 && this.#options.memory.hasWaiters('read'));
  }

  /** A fetch reserves nothing, because it can wait for jobs for a long time. */
  get spareBytes(): number {
    const { memory, stream } = this.#options;
    const neededBytes = FETCHED_PER_SLOT * this.#size * this.#lastJobBytes;
    const bytes = Math.max(FETCH_BYTES.min, Math.min(neededBytes, FETCH_BYTES.max));
    const release = memory.tryReserve(stream.caller, bytes, 'read');
    release?.();
    return release === undefined ? 0 : bytes;
  }

  onBuffered(bytes: number): void {
    const { memory, stream } = this.#options;
    const former = this.#buffered;
    if (bytes === former.bytes || this.#isClosed) return;
    this.#buffered =
      bytes === 0 ? { bytes } : { bytes, release: memory.charge(stream.caller, bytes, 'read') };
    former.release?.();
  }

  get hasRunningJobs(): boolean {
    return this.#usedCount > 0;
  }

  /** Throws INVALID_REQUEST. */
  resize(size: number): void {
    if (size < 0 || size > MAX_SLOTS) throw invalidRequest(`slots is ${size}; use 0 to ${MAX_SLOTS}`);
    this.#size = size;
    this.#options.onChange();
  }

  /** Sends the job to the worker, and settles with its result. */
  deliver(id: Uint8Array, job: QueueJob<JobData>): Promise<unknown> {
    const delivery = this.#add(id, 'unsent');
    void this.#send(delivery, job);
    return this.#handle(delivery, toRemoteAttempt(job));
  }

  /** Accepts reports and a result for a job of an earlier stream. Call `resume` later. Throws INVALID_REQUEST. */
  expect(id: Uint8Array): void {
    if (this.#deliveries.has(toKey(id)))
      throw invalidRequest('resume.delivery_ids has an ID twice; list each one once');
    this.#add(id, 'running').earlyReports = [];
  }

  /** `job` is what the client library will resume, or undefined if the attempt is known to have ended. */
  resume(id: Uint8Array, job: ResumableJob | undefined): void {
    const delivery = this.#deliveries.get(toKey(id))!;
    if (job === undefined) this.#notResumed(delivery);
    else this.#handled.set(job, delivery);
  }

  onResumed(job: ResumableJob, attempt: RemoteAttempt): Promise<unknown> {
    return this.#handle(this.#take(job)!, attempt);
  }

  onNotResumed(job: ResumableJob): void {
    this.#notResumed(this.#take(job)!);
  }

  /** Returns false if the stream has no such job. Throws INVALID_REQUEST. */
  report(report: JobReportOutput): boolean {
    const delivery = this.#deliveries.get(toKey(report.deliveryId));
    if (delivery?.attempt !== undefined) applyReport(delivery.attempt, report);
    else delivery?.earlyReports?.push({ report, release: this.#hold(reportBytes(report)) });
    return delivery !== undefined;
  }

  /** Throws INVALID_REQUEST. */
  finish(result: JobResultOutput): void {
    const delivery = this.#deliveries.get(toKey(result.deliveryId));
    if (delivery?.state !== 'running')
      throw invalidRequest(
        'this stream expects no result with this delivery_id; send one result for each job, and list the jobs of earlier streams in resume.delivery_ids',
      );
    checkOutcome(result);
    this.#lastJobBytes = delivery.sentBytes ?? 0;
    const bytes = outcomeBytes(result);
    if (bytes > 0) delivery.releaseResult = this.#hold(bytes);
    this.#decide(delivery, 'finished', result);
  }

  onBlocked(record: RemoteAttempt['record']): void {
    const { memory, stream } = this.#options;
    const delivery = this.#handled.get(record);
    if (delivery?.state !== 'finished' || this.#blocked.has(delivery) || this.#isClosed) return;
    this.#blocked.add(delivery);
    // While the broker has memory to spare, this result does not keep the stream from reading those of other jobs.
    const release = memory.tryReserve(stream.caller, outcomeBytes(delivery.outcome!), 'write');
    if (release === undefined) return;
    delivery.releaseResult?.();
    delivery.releaseResult = release;
  }

  onHandled(record: RemoteAttempt['record'], end: AttemptEnd): void {
    const delivery = this.#take(record);
    if (delivery !== undefined) this.#ended(delivery, toConfirmation(end));
  }

  /** Takes no more jobs, and gives back those that have not left this process. */
  stop(): void {
    this.#isStopped = true;
    this.#withdraw('unsent');
  }

  /** Gives back the jobs without a result. */
  releaseRunning(): void {
    this.#withdraw('running');
  }

  /** Resolves when no result or release waits to be stored. */
  stored(): Promise<void> {
    return this.#deliveries.size === this.#usedCount
      ? Promise.resolve()
      : (this.#stored ??= deferred()).promise;
  }

  /** Releases the memory of what was never stored. */
  close(): void {
    this.onBuffered(0);
    this.#isClosed = true;
    for (const delivery of this.#deliveries.values()) {
      this.#takeEarlyReports(delivery);
      delivery.releaseResult?.();
    }
  }

  #add(id: Uint8Array, state: 'unsent' | 'running'): Delivery {
    const delivery = { id, key: toKey(id), state, decided: deferred(), hasEnded: false };
    this.#deliveries.set(delivery.key, delivery);
    this.#usedCount += 1;
    return delivery;
  }

  #take(name: RemoteAttempt['record'] | ResumableJob): Delivery | undefined {
    const delivery = this.#handled.get(name);
    this.#handled.delete(name);
    return delivery;
  }

  /** This is the handler of the job. It has no reference to the job's data. */
  async #handle(delivery: Delivery, attempt: RemoteAttempt): Promise<unknown> {
    const { record, signal } = attempt;
    const lose = (): void => this.#lose(delivery, TidemarkError.wrap(signal.reason).detail);
    delivery.attempt = attempt;
    this.#handled.set(record, delivery);
    if (signal.aborted) lose();
    else signal.addEventListener('abort', lose);
    for (const report of this.#takeEarlyReports(delivery)) applyReport(attempt, report);
    await delivery.decided.promise;
    return applyOutcome(this.#options.tidemark, attempt, delivery.outcome!);
  }

  async #send(delivery: Delivery, job: QueueJob<JobData>): Promise<void> {
    const { memory, onChange, outbox, stream } = this.#options;
    const { record } = job;
    const bytes = record.valueBytes?.length ?? 0;
    const release = memory.chargeUnsent(stream, bytes);
    this.#unsent.hold(record);
    await outbox.send(() => {
      if (delivery.state !== 'unsent') return undefined;
      delivery.state = 'running';
      delivery.sentBytes = bytes;
      stream.caller.connection?.addRead(record.topic, bytes);
      return { job: deliveredJobMessage(delivery.id, job) };
    });
    this.#unsent.release(record);
    release();
    // The record stays until the job ends, and its content would keep its whole batch in memory.
    Object.assign(record, { headers: [], keyBytes: null, valueBytes: null });
    onChange();
  }

  #withdraw(state: 'unsent' | 'running'): void {
    for (const delivery of this.#deliveries.values())
      if (delivery.state === state) this.#decide(delivery, 'withdrawn', RELEASED);
  }

  #decide(delivery: Delivery, state: 'finished' | 'withdrawn', outcome: JobOutcome): void {
    delivery.state = state;
    delivery.outcome = outcome;
    this.#usedCount -= 1;
    if (delivery.hasEnded) this.#ended(delivery, ALREADY_ENDED);
    else delivery.decided.resolve();
    this.#options.onChange();
  }

  #lose(delivery: Delivery, reason: string): void {
    if (delivery.state === 'unsent') this.#decide(delivery, 'withdrawn', RELEASED);
    else if (delivery.state === 'running')
      void this.#options.outbox.send(() => ({ lost: { deliveryId: delivery.id, reason } }));
  }

  #notResumed(delivery: Delivery): void {
    this.#takeEarlyReports(delivery);
    this.#lose(delivery, NOT_RESUMED);
    this.#ended(delivery, ALREADY_ENDED);
  }

  #ended(delivery: Delivery, confirmation: ConfirmedResult): void {
    const { id: deliveryId, state } = delivery;
    delivery.hasEnded = true;
    if (state === 'unsent' || state === 'running') return;
    this.#deliveries.delete(delivery.key);
    this.#blocked.delete(delivery);
    delivery.releaseResult?.();
    if (state === 'finished') this.#options.outbox.confirm({ deliveryId, ...confirmation });
    this.#options.onChange();
    if (this.#deliveries.size > this.#usedCount) return;
    this.#stored?.resolve();
    this.#stored = undefined;
  }

  #takeEarlyReports(delivery: Delivery): readonly JobReportOutput[] {
    const { earlyReports = [] } = delivery;
    delivery.earlyReports = undefined;
    for (const { release } of earlyReports) release();
    return earlyReports.map(({ report }) => report);
  }

  /** Counts what the worker has sent, and reads no further request while that is too much. */
  #hold(bytes: number): () => void {
    const { memory, stream } = this.#options;
    const release = memory.charge(stream.caller, bytes, 'write');
    this.#heldBytes += bytes;
    if (this.#heldBytes >= MAX_HELD_BYTES || memory.hasWaiters('write')) stream.pause();
    return () => {
      release();
      this.#heldBytes -= bytes;
      if (this.#heldBytes < MAX_HELD_BYTES && !stream.isClosed) stream.resume();
    };
  }
}
