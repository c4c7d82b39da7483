// Tracks the jobs of a gRPC worker from their delivery until their results are confirmed. A slot is the
// worker's capacity to run one job. To the client library, each job looks like a local handler that returns
// when the worker's result arrives.
//
// A job occupies its slot until the worker sends a result, even after the job's lock is lost, because the
// worker may still be running the job. A result that is blocked by a cluster limit, such as a full queue,
// occupies a slot again. Each result gets exactly one confirmation.

import { DataMemory, inCallerTerms, type MemoryShares } from '@tidemark/api';
import { deferred, type Deferred } from '@tidemark/async';
import type { QueueJob, Tidemark } from '@tidemark/client';
import {
  toRemoteAttempt,
  type AttemptEnd,
  type RemoteAttempt,
  type RemoteWorker,
  type ResumableJob,
} from '@tidemark/client/internal';
import { invariant, MAX_WORKER_DELIVERIES, TidemarkError } from '@tidemark/core';
import type { ConfirmedResult, JobReportOutput, JobResultOutput } from '@tidemark/messages';
import { RetainedMemory } from '../retained-memory.ts';
import { invalidRequest } from '../invalid-request.ts';
import { maxEncodedBytes } from '../max-message-bytes.ts';
import { deliveredJobMessage } from './job-messages.ts';
import type { JobData } from './queue-client.ts';
import type { JobStream, WorkerOutbox } from './worker-outbox.ts';
import {
  applyOutcome,
  applyReport,
  detached,
  outcomeBytes,
  RELEASED,
  reportBytes,
  toConfirmation,
  type JobOutcome,
} from './worker-results.ts';

export const MAX_SLOTS = 1_000;
/**
 * Backpressure threshold of one worker. It applies separately to the jobs that wait to be sent and to the
 * received results that wait to be stored. A single job or request can exceed it.
 */
export const MAX_HELD_BYTES = 256 * 1024;
/**
 * Bounds on the bytes that all leaders together may send ahead for one worker. Each leader can exceed its
 * share by one batch.
 */
const FETCH_BYTES = { min: 96 * 1024, max: 2 * 1024 * 1024 };
/** The fetch size aims at this many jobs per worker slot, within the bounds of `FETCH_BYTES`. */
const FETCHED_PER_SLOT = 8;

export interface WorkerSlotsOptions {
  readonly stream: JobStream;
  readonly outbox: WorkerOutbox;
  readonly shares: MemoryShares;
  readonly tidemark: Tidemark;
  /** Called whenever the worker may have become able to take more jobs. */
  readonly onChange: () => void;
}

interface Delivery {
  readonly id: Uint8Array;
  readonly key: string;
  /**
   * The stage of the delivery:
   * - `unsent`: the job waits in the outbox.
   * - `running`: the job was sent to the worker.
   * - `finished`: the worker has sent its result.
   * - `withdrawn`: the gateway releases or fails the job without a result.
   */
  state: 'unsent' | 'running' | 'finished' | 'withdrawn';
  sentBytes?: number;
  outcome?: JobOutcome;
  readonly decided: Deferred;
  /**
   * The client library's handle for the running attempt. For a resumed job, the field is unset until this
   * stream has taken over the job's lock; until then, the worker's reports are buffered in `earlyReports`.
   */
  attempt?: RemoteAttempt;
  earlyReports?: { readonly report: JobReportOutput; readonly release: () => void }[] | undefined;
  /** True once the attempt is over, so that a result from the worker can no longer change the job. */
  hasEnded: boolean;
  releaseResult?: () => void;
}

const ALREADY_ENDED = { alreadyEnded: true };
const NOT_RESUMED = 'the attempt had ended before the worker resumed';
const NOT_TAKEN_OVER = 'the leader of its partition has not confirmed its lock since the worker resumed';

const toKey = (id: Uint8Array): string => Buffer.from(id).toString('latin1');

export class WorkerSlots implements RemoteWorker {
  readonly #options: WorkerSlotsOptions;
  readonly #deliveries = new Map<string, Delivery>();
  /**
   * Map from the object that the client library passes to its callbacks to the matching delivery. The key is
   * the job's record, or the `ResumableJob` while the job is still being resumed.
   */
  readonly #handled = new Map<RemoteAttempt['record'] | ResumableJob, Delivery>();
  readonly #unsent = new RetainedMemory();
  /**
   * Deliveries whose results cannot be stored yet because of a cluster limit, such as a full follow-up queue.
   */
  readonly #blocked = new Set<Delivery>();
  #heldBytes = 0;
  /** The jobs on their way to the worker, and the reports and results from it. */
  readonly #jobMemory: DataMemory;
  readonly #resultMemory: DataMemory;
  #bufferedBytes = 0;
  /** The size of the last job for which the worker has sent a result. */
  #lastJobBytes = 0;
  #size = 1;
  /** The number of deliveries that are unsent or running. */
  #usedCount = 0;
  #isStopped = false;
  #stored: Deferred | undefined;
  /** Set during `pauseUntilResumed`, with the running jobs whose locks this stream does not have yet. */
  #resuming: { readonly deliveries: Set<Delivery>; readonly done: Deferred } | undefined;

  constructor(options: WorkerSlotsOptions) {
    this.#options = options;
    this.#jobMemory = new DataMemory(options.shares, options.stream, 'read');
    this.#resultMemory = new DataMemory(options.shares, options.stream, 'write');
  }

  get slots(): number {
    return this.#isStopped ? 0 : this.#size;
  }

  get freeSlots(): number {
    const free = Math.min(
      this.#size - this.#usedCount - this.#blocked.size,
      MAX_WORKER_DELIVERIES - this.#deliveries.size,
    );
    return this.#isStopped || this.#resuming !== undefined ? 0 : Math.max(0, free);
  }

  get isBehind(): boolean {
    const { bytes } = this.#unsent;
    return bytes >= MAX_HELD_BYTES || (bytes > 0 && this.#jobMemory.isWanted);
  }

  /**
   * The number of bytes that the next fetch may ask for, or 0 if that much memory is not available. The
   * memory is only probed and not kept reserved, because a fetch can wait a long time for jobs.
   */
  get spareBytes(): number {
    const neededBytes = FETCHED_PER_SLOT * this.#size * this.#lastJobBytes;
    const bytes = Math.max(FETCH_BYTES.min, Math.min(neededBytes, FETCH_BYTES.max));
    if (!this.#jobMemory.tryAcquire(bytes)) return 0;
    this.#jobMemory.release(bytes);
    return bytes;
  }

  onBuffered(bytes: number): void {
    const growth = bytes - this.#bufferedBytes;
    this.#bufferedBytes = bytes;
    this.#jobMemory.add(growth);
  }

  get hasRunningJobs(): boolean {
    return this.#usedCount > 0;
  }

  /**
   * Sets how many jobs the worker runs at the same time. Throws INVALID_REQUEST if `size` is out of range.
   */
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

  /**
   * Registers a job that the worker received on an earlier stream, so that its reports and result are
   * accepted while the takeover is still pending. Call `resume` for the job later. Throws INVALID_REQUEST for
   * a duplicate ID.
   */
  expect(id: Uint8Array): void {
    if (this.#deliveries.has(toKey(id)))
      throw invalidRequest('resume.delivery_ids has an ID twice; list each one once');
    this.#add(id, 'running').earlyReports = [];
  }

  /**
   * Links a delivery that was registered with `expect` to the job whose lock the client library will take
   * over. Pass undefined if the attempt is known to have ended; a worker that still runs the job is then told
   * that it is lost.
   */
  resume(id: Uint8Array, job: ResumableJob | undefined): void {
    const delivery = this.#deliveries.get(toKey(id))!;
    if (job === undefined) this.#notResumed(delivery);
    else this.#handled.set(job, delivery);
  }

  /**
   * Takes no jobs until each job from `expect` is locked for this stream, is lost, or has a result. The
   * promise resolves then.
   */
  pauseUntilResumed(): Promise<void> {
    const running = [...this.#deliveries.values()].filter(({ state }) => state === 'running');
    this.#resuming = { deliveries: new Set(running), done: deferred() };
    return this.#resuming.done.promise;
  }

  /** Ends `pauseUntilResumed`, and tells the worker that the jobs for which it still waits are lost. */
  giveUpResuming(): void {
    for (const delivery of this.#resuming?.deliveries ?? []) this.#lose(delivery, NOT_TAKEN_OVER);
  }

  onResumed(job: ResumableJob, attempt: RemoteAttempt): Promise<unknown> {
    const delivery = this.#take(job)!;
    this.#stopWaitingFor(delivery);
    return this.#handle(delivery, attempt);
  }

  onNotResumed(job: ResumableJob): void {
    this.#notResumed(this.#take(job)!);
  }

  /**
   * Applies a worker's progress and log lines, or buffers them while the job is being resumed. Returns false
   * if this stream does not know the delivery.
   */
  report(report: JobReportOutput): boolean {
    const delivery = this.#deliveries.get(toKey(report.deliveryId));
    if (delivery?.attempt !== undefined) this.#applyReport(delivery.attempt, report);
    else
      delivery?.earlyReports?.push({
        report: detached(report),
        release: this.#chargeReceived(reportBytes(report)),
      });
    return delivery !== undefined;
  }

  /**
   * Accepts the worker's result for a job and frees the job's slot. Returns false if the job is not running
   * on this stream.
   */
  finish(result: JobResultOutput): boolean {
    const delivery = this.#deliveries.get(toKey(result.deliveryId));
    if (delivery?.state !== 'running') return false;
    this.#lastJobBytes = delivery.sentBytes ?? 0;
    const bytes = outcomeBytes(result);
    if (bytes > 0) delivery.releaseResult = this.#chargeReceived(bytes);
    this.#decide(delivery, 'finished', detached(result));
    return true;
  }

  onBlocked(record: RemoteAttempt['record']): void {
    const delivery = this.#handled.get(record);
    if (delivery?.state !== 'finished' || this.#blocked.has(delivery)) return;
    this.#blocked.add(delivery);
    // A blocked result can wait for a long time. If the broker has spare memory, stop counting the result
    // toward this stream's backpressure limit, so that the stream keeps reading the results of other jobs.
    // The rest of the memory stays free for other queues.
    const bytes = outcomeBytes(delivery.outcome!);
    if (this.#resultMemory.spareBytes === 0 || !this.#resultMemory.tryAcquire(bytes)) return;
    delivery.releaseResult?.();
    delivery.releaseResult = () => this.#resultMemory.release(bytes);
  }

  onHandled(record: RemoteAttempt['record'], end: AttemptEnd): void {
    const delivery = this.#take(record);
    if (delivery !== undefined) this.#ended(delivery, toConfirmation(end));
  }

  /** Stops taking jobs, and returns to the queue the jobs that were not yet sent to the worker. */
  stop(): void {
    this.#isStopped = true;
    this.#withdraw('unsent');
  }

  /** Returns to the queue all jobs for which the worker has not sent a result. */
  releaseRunning(): void {
    this.#withdraw('running');
  }

  /** Resolves when no result or release waits to be stored. */
  stored(): Promise<void> {
    return this.#deliveries.size === this.#usedCount
      ? Promise.resolve()
      : (this.#stored ??= deferred()).promise;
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

  /**
   * Acts as the job's handler for the client library: waits for the worker's outcome, and then returns or
   * throws accordingly. The method takes no reference to the job's payload, so the payload can be freed while
   * the job runs.
   */
  async #handle(delivery: Delivery, attempt: RemoteAttempt): Promise<unknown> {
    const { record, signal } = attempt;
    const lose = (): void => this.#lose(delivery, inCallerTerms(TidemarkError.wrap(signal.reason).detail));
    delivery.attempt = attempt;
    this.#handled.set(record, delivery);
    if (signal.aborted) lose();
    else signal.addEventListener('abort', lose);
    for (const report of this.#takeEarlyReports(delivery)) this.#applyReport(attempt, report);
    await delivery.decided.promise;
    return applyOutcome(this.#options.tidemark, attempt, delivery.outcome!);
  }

  #applyReport(attempt: RemoteAttempt, report: JobReportOutput): void {
    try {
      applyReport(attempt, report);
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      this.#options.outbox.warn(thrown);
    }
  }

  async #send(delivery: Delivery, job: QueueJob<JobData>): Promise<void> {
    const { onChange, outbox, stream } = this.#options;
    const { record } = job;
    const bytes = record.valueBytes?.length ?? 0;
    this.#jobMemory.add(bytes);
    this.#unsent.retain(record);
    await outbox.send(() => {
      if (delivery.state !== 'unsent') return undefined;
      const message = deliveredJobMessage(delivery.id, job);
      const messageBytes = maxEncodedBytes(message);
      if (messageBytes > outbox.maxMessageBytes) {
        this.#failOversized(delivery, job.id, messageBytes);
        return undefined;
      }
      delivery.state = 'running';
      delivery.sentBytes = bytes;
      stream.caller.connection?.addRead(record.topic, bytes);
      return { job: message };
    });
    this.#unsent.release(record);
    this.#jobMemory.release(bytes);
    // The record object lives until the job ends. Clear its content, because these fields are views that
    // would keep the whole fetched batch in memory.
    Object.assign(record, { headers: [], keyBytes: null, valueBytes: null });
    onChange();
  }

  /** The job keeps its other attempts, because another worker may accept larger messages. */
  #failOversized(delivery: Delivery, jobId: string, messageBytes: number): void {
    const { outbox } = this.#options;
    const error =
      `job ${JSON.stringify(jobId)} needs a message of ${messageBytes} bytes, but the worker's start.max_message_bytes is ${outbox.maxMessageBytes}; ` +
      'raise it together with the limit of the gRPC channel';
    outbox.warn(new TidemarkError('MESSAGE_TOO_LARGE', error));
    this.#decide(delivery, 'withdrawn', { failed: { error, stack: '' } });
  }

  #withdraw(state: 'unsent' | 'running'): void {
    for (const delivery of this.#deliveries.values())
      if (delivery.state === state) this.#decide(delivery, 'withdrawn', RELEASED);
  }

  #decide(delivery: Delivery, state: 'finished' | 'withdrawn', outcome: JobOutcome): void {
    invariant(delivery.outcome === undefined, 'a delivery has one outcome, which frees its slot');
    delivery.state = state;
    delivery.outcome = outcome;
    this.#usedCount -= 1;
    this.#stopWaitingFor(delivery);
    if (delivery.hasEnded) this.#ended(delivery, ALREADY_ENDED);
    else delivery.decided.resolve();
    this.#options.onChange();
  }

  #lose(delivery: Delivery, reason: string): void {
    if (delivery.state === 'unsent') this.#decide(delivery, 'withdrawn', RELEASED);
    else if (delivery.state === 'running')
      void this.#options.outbox.send(() => ({ lost: { deliveryId: delivery.id, reason } }));
    this.#stopWaitingFor(delivery);
  }

  #stopWaitingFor(delivery: Delivery): void {
    const resuming = this.#resuming;
    if (resuming?.deliveries.delete(delivery) !== true || resuming.deliveries.size > 0) return;
    this.#resuming = undefined;
    resuming.done.resolve();
    this.#options.onChange();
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

  /**
   * Charges the memory of a received result or report, and pauses reading from the worker if too much is
   * pending. Returns a function that releases the charge and resumes reading.
   */
  #chargeReceived(bytes: number): () => void {
    const { stream } = this.#options;
    this.#resultMemory.add(bytes);
    this.#heldBytes += bytes;
    if (this.#heldBytes >= MAX_HELD_BYTES || this.#resultMemory.isWanted) stream.pause();
    return () => {
      this.#resultMemory.release(bytes);
      this.#heldBytes -= bytes;
      if (this.#heldBytes < MAX_HELD_BYTES && !stream.isClosed) stream.resume();
    };
  }
}
