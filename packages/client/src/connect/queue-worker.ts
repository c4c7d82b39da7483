// Implements `Queue.process` with a ShareConsumer.
import { TidemarkError } from '@tidemark/core';
import { JOB_TIMEOUT_GRACE_MS, jobOptionsOf } from '@tidemark/record';
import { errorMessageWithCauses } from '../handler-outcome.ts';
import type { CoordinatorContact } from '../group/coordinator-contact.ts';
import type { RemoteMember } from '../queue/remote-member.ts';
import type { ShareRecord, SuspendOptions } from '../queue/share-record.ts';
import { ShareConsumer } from '../queue/share-consumer.ts';
import { jobRequestOf, type JobRequest } from '../queue/request-headers.ts';
import { stringDeserializer } from '../serializers.ts';
import type { DataFormat } from './data-format.ts';
import { droppedJobsError, namePredecessor } from './follow-up-jobs.ts';
import { CLEANUP_TIMEOUT_MS } from './graceful-close.ts';
import { JobAttempt } from './job-attempt.ts';
import { CommitRejected } from './job-committer.ts';
import { encodeResult, stackWithCauses } from './job-content.ts';
import { QueueJob, type WorkerQueue } from './queue-job.ts';
import {
  JobReleased,
  toResumedRecord,
  type RemoteOptions,
  type RemoteProcessing,
  type ResumableJob,
} from './remote-worker.ts';
import { Postpone, RetryAfter, UnrecoverableError } from '../jobs/retries.ts';
import type { SharedClients, WorkerLoop } from './shared-clients.ts';
import { TimeLimit, TimeLimitExceeded, type JobTimeout } from './time-limit.ts';
import type { BufferedWrite, TransactionBuffer } from './transaction-buffer.ts';

type LockedJob = ShareRecord<string, Uint8Array>;

export interface QueueWorkerOptions<T> {
  readonly queue: string;
  readonly format: DataFormat<T>;
  readonly handler: (job: QueueJob<T>) => unknown;
  readonly concurrency: number;
  readonly maxProcessingMs: number;
  readonly setUp: () => Promise<void>;
  /** Called with the ID of the queue's topic whenever the worker gets its partitions. Must not reject. */
  readonly onTopic: (topicId: string) => unknown;
  /** Set if the handler passes its jobs on to another process. */
  readonly remote?: RemoteOptions;
}

/**
 * How long the fetch of an idle worker waits on the broker. A long wait adds no latency, because the broker
 * responds as soon as it has a job, and the worker can end the wait early.
 */
const IDLE_FETCH_MS = 30_000;

export class QueueWorker<T> implements WorkerLoop, RemoteProcessing {
  readonly #clients: SharedClients;
  readonly #options: QueueWorkerOptions<T>;
  readonly #consumer: ShareConsumer<string>;
  readonly #queue: WorkerQueue;
  readonly #limit: TimeLimit;
  /** Ends the current run, so that the worker takes no more jobs. */
  #full = new AbortController();

  constructor(
    clients: SharedClients,
    options: QueueWorkerOptions<T>,
    coordinatorContact?: CoordinatorContact,
  ) {
    const { queue, concurrency, maxProcessingMs, remote } = options;
    this.#clients = clients;
    this.#options = options;
    this.#queue = {
      groupId: queue,
      namespace: clients.options.namespace,
      flows: () => clients.provisioner.admin.queues.flows,
    };
    // A remote worker runs its handlers in another process, which has its own limit.
    this.#limit = new TimeLimit(
      clients.clock,
      maxProcessingMs,
      remote ? undefined : () => this.#full.abort(),
    );
    this.#consumer = new ShareConsumer<string>({
      ...clients.options,
      coordinatorContact,
      wirings: clients.workerWirings,
      groupId: queue,
      topics: [queue],
      // A worker locks only the jobs that it can start within moments, so the others are left for idle
      // workers.
      config: {
        'fetch.max.wait.ms': IDLE_FETCH_MS,
        ...clients.options.config,
        'max.poll.records': concurrency,
        'share.acquire.mode': 'record_limit',
      },
      prefetchesShortJobs: true,
      remote: remote && this.#remoteMember(remote),
      keyDeserializer: stringDeserializer,
      maxProcessingMs,
      onError: (error, job) => clients.onError(error, job?.record),
      followsBindings: true,
      onTopic: (topic, topicId) => {
        if (topic === queue) options.onTopic(topicId);
      },
      onLate: (job, error) => {
        if (remote === undefined) clients.onError(error, job.record);
      },
    });
  }

  get handlers(): TimeLimit {
    return this.#limit;
  }

  get readError(): unknown {
    return this.#consumer.readError;
  }

  async run(closing: AbortSignal): Promise<void> {
    const { setUp, concurrency, remote } = this.#options;
    if (remote === undefined && this.#limit.isFull) await this.#limit.waitForRoom(closing);
    this.#full = new AbortController();
    await setUp();
    await this.#consumer.run((job) => this.#handle(job), { concurrency, signal: this.#full.signal });
  }

  async close(timeout: AbortSignal): Promise<void> {
    await this.#consumer.closeAfter(timeout, CLEANUP_TIMEOUT_MS);
    this.#limit.close();
  }

  slotsChanged(): void {
    this.#consumer.demandChanged();
  }

  suspend(options: SuspendOptions): Promise<void> {
    this.#limit.close();
    return this.#consumer.suspend(options, CLEANUP_TIMEOUT_MS);
  }

  #remoteMember({
    worker,
    memberId,
    holdsJobs,
    onFenced,
    resume,
  }: RemoteOptions): RemoteMember<string, Uint8Array> {
    return {
      memberId,
      holdsJobs,
      onFenced,
      demand: worker,
      onBlocked: (record) => worker.onBlocked(record),
      resume: resume && {
        formerMemberId: resume.formerMemberId,
        records: resume.jobs,
        onTakenOver: resume.onTakenOver,
        toRecord: (record) => toResumedRecord(record as ResumableJob),
        onKept: (record, job) => void this.#handleRemotely(job, record as ResumableJob),
        onEnded: (record) => worker.onNotResumed(record as ResumableJob),
      },
    };
  }

  #handle(job: LockedJob): Promise<void> {
    return this.#options.remote === undefined
      ? this.#process(job, new JobAttempt(job))
      : this.#handleRemotely(job);
  }

  async #handleRemotely(job: LockedJob, resumed?: ResumableJob): Promise<void> {
    const attempt = new JobAttempt(job);
    let thrown: unknown;
    try {
      await this.#process(job, attempt, resumed);
    } catch (error) {
      thrown = error;
      if (!job.isAcknowledged) void job.fail({ reason: this.#reason(error) });
    }
    const duplicateJobs = attempt.end()?.droppedIndexes ?? [];
    void job
      .outcome()
      .then((unstored) =>
        this.#options.remote!.worker.onHandled(job.record, { thrown, unstored, duplicateJobs }),
      );
  }

  /**
   * Continues an attempt that began on another broker, with the rest of its timeout. The elapsed time is
   * measured by wall clock, because the monotonic clocks of two brokers cannot be compared.
   */
  #resumeHandler(job: LockedJob, writer: JobAttempt, resumed: ResumableJob): unknown {
    const { clock } = this.#clients;
    const { startedAtMs, timeoutMs } = resumed;
    const leftMs = timeoutMs - Math.max(0, clock.wallMs() - startedAtMs);
    job.renewFor(leftMs);
    const result = this.#options.remote!.worker.onResumed(resumed, {
      record: job.record,
      signal: job.signal,
      writer,
    });
    return this.#limit.apply(result, { timeoutMs, deadlineMs: clock.monotonicMs() + leftMs });
  }

  #callHandler(job: LockedJob, attempt: JobAttempt): unknown {
    const { handler, format } = this.#options;
    const options = jobOptionsOf(job.record.headers);
    const timeout = options?.timeoutMs === undefined ? undefined : this.#startTimeout(job, options.timeoutMs);
    const data = format.decode(job.record.valueBytes);
    const argument = new QueueJob(this.#queue, job, data, options, attempt);
    return this.#limit.apply(this.#clients.callHandler(handler, argument), timeout);
  }

  /**
   * Computes the deadline of a job with its own timeout. The broker counts from the moment it locked the job.
   * If the delivery was slow, the handler gets less time, so that it is aborted before another worker can get
   * the job.
   */
  #startTimeout(job: LockedJob, timeoutMs: number): JobTimeout {
    const { lockedUntilMs, lockMs } = job.locked;
    const latestStartMs = lockedUntilMs - lockMs + 0.9 * JOB_TIMEOUT_GRACE_MS;
    job.renewFor(timeoutMs);
    return { timeoutMs, deadlineMs: Math.min(this.#clients.clock.monotonicMs(), latestStartMs) + timeoutMs };
  }

  async #process(job: LockedJob, attempt: JobAttempt, resumed?: ResumableJob): Promise<void> {
    // A request that arrives through a binding is an ordinary job here, because its caller waits for the
    // result of the original queue.
    const request = job.record.topic === this.#options.queue ? jobRequestOf(job.record.headers) : undefined;
    try {
      const returned = await (resumed === undefined
        ? this.#callHandler(job, attempt)
        : this.#resumeHandler(job, attempt, resumed));
      // Treat a returned error as thrown. Storing it as the result would complete a job that has failed.
      if (returned instanceof Error) throw returned;
      const transaction = attempt.end();
      const isRemote = this.#options.remote !== undefined;
      // A local handler may have returned only because its signal was aborted, so do not complete the job. A
      // remote worker reports success explicitly.
      if (job.wasInterrupted && !isRemote) return;
      const result = encodeResult(returned);
      const writes = transaction && bufferedWrites(transaction);
      if (writes !== undefined && writes.length > 0) {
        namePredecessor(writes, job.record);
        const isCommitted = await this.#clients.completeJob(
          this.#options.queue,
          writes,
          job.beginCompletion(result),
        );
        if (!isCommitted) return void job.release();
        job.committed();
        const dropped = isRemote ? undefined : droppedJobsError(writes);
        if (dropped !== undefined) this.#clients.onError(dropped, job.record);
        return;
      }
      if (result !== undefined) job.attach({ result });
      if (isRemote && result !== undefined) await job.accept();
      else job.acceptInBackground();
    } catch (error) {
      attempt.end();
      if (error instanceof JobReleased) return void job.release();
      if (error instanceof Postpone) return void job.release({ delayMs: error.delayMs });
      job.attach({ stack: this.#isInternal(error) ? undefined : stackWithCauses(error) });
      if (error instanceof TimeLimitExceeded)
        job.abandon(this.#options.remote?.reword(error.detail) ?? error.detail);
      if (request !== undefined && (error instanceof TimeLimitExceeded || !job.wasInterrupted))
        return this.#failRequest(job, request, error);
      if (error instanceof RetryAfter) void job.fail({ delayMs: error.delayMs, reason: this.#reason(error) });
      if (error instanceof UnrecoverableError) void job.reject({ reason: this.#reason(error) });
      throw error;
    }
  }

  /**
   * Whether this library has failed the job of a remote worker, which knows neither its options nor its code.
   */
  #isInternal(error: unknown): boolean {
    return (
      this.#options.remote !== undefined &&
      (error instanceof CommitRejected || error instanceof TidemarkError)
    );
  }

  #reason(error: unknown): string {
    const text = errorMessageWithCauses(error);
    return this.#isInternal(error) ? this.#options.remote!.reword(text) : text;
  }

  /**
   * Ends a failed job of `Queue.request` without a retry. If the caller is still waiting, it receives the
   * error and the job is discarded. Otherwise, the job becomes a dead letter, so the error is not lost.
   */
  async #failRequest(
    job: LockedJob,
    { requesterId, expiresAtMs }: JobRequest,
    error: unknown,
  ): Promise<void> {
    const { clock, provisioner, onError } = this.#clients;
    if (this.#options.remote === undefined) onError(error, job.record);
    const isAwaited =
      clock.wallMs() < expiresAtMs &&
      !(await provisioner.admin.queues.eventLog.isReaderGone(this.#options.queue, requesterId));
    const reason = this.#reason(error) || 'the handler has thrown';
    void (isAwaited ? job.discard(reason) : job.reject({ reason }));
  }
}

/** Throws `CommitRejected` if the handler has added an invalid record without awaiting the call. */
function bufferedWrites(transaction: TransactionBuffer): readonly BufferedWrite[] {
  try {
    return transaction.writes();
  } catch (error) {
    throw new CommitRejected(error);
  }
}
