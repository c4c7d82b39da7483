// A job queue for applications. The broker creates it and enforces its guarantees, so Kafka and gRPC clients
// can share it.
import { TidemarkError } from '@tidemark/core';
import type { Admin } from '../admin-client.ts';
import type { MaxBacklog, RateLimit } from '../jobs/compound-options.ts';
import { findDeadPredecessors } from '../jobs/dead-predecessors.ts';
import type { ChildJob } from '../jobs/flow-types.ts';
import type { ResultDecoder } from '../jobs/flows.ts';
import type { DrainOptions } from '../jobs/queue-drain.ts';
import { decodeJson } from '../jobs/job-events.ts';
import type { CompletedJob, JobDetails, ListCompletedOptions } from '../jobs/job-history.ts';
import { requireJobId, type CancelJobOutcome } from '../jobs/job-ids.ts';
import type { JobCounts, StoredJobState } from '../jobs/job-types.ts';
import type { JobEvents, JobEventsOptions } from '../jobs/job-waits.ts';
import { requireJobState, type JobReference, type ListJobsOptions } from '../jobs/jobs.ts';
import { toWireDeclaration, type QueueChanges } from '../jobs/queue-options.ts';
import type { Binding } from '../binding.ts';
import { requireKnownProperties } from '../settings/option-checks.ts';
import { addMany, type AddManyOptions, type NewJob } from './add-many.ts';
import { addResult, type AddResult } from './add-result.ts';
import {
  requireHandler,
  requireName,
  requireQueueName,
  requireString,
  requireInteger,
} from '../settings/argument-checks.ts';
import { DataFormat } from './data-format.ts';
import { durationMs } from '../settings/duration.ts';
import { jobInfo, type FoundJob, type JobInfo } from './job-info.ts';
import {
  addOptions,
  addOptionsAfterText,
  cronOptions,
  listOptions,
  NAME_IS_OPTION,
  processOptions,
  queueOptions,
  requestOptions,
  toJobRecord,
  type AddOptions,
  type CronOptions,
  type ProcessOptions,
  type QueueOptions,
  type QueueRequestOptions,
} from './queue-arguments.ts';
import type { Declare, QueueDeclaration } from './queue-declaration.ts';
import type { QueueJob } from './queue-job.ts';
import { QueueResults, type WaitOptions } from './queue-results.ts';
import { QueueWorker, type QueueWorkerOptions } from './queue-worker.ts';
import {
  listRecurringJobs,
  putRecurringJob,
  removeRecurringJob,
  type RecurringJob,
  type RecurringJobPage,
} from './recurring-jobs.ts';
import type { RemoteOptions, RemoteProcessing } from './remote-worker.ts';
import type { SharedClients, Worker } from './shared-clients.ts';
import { timeLimitMs } from './time-limit.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/** The bindings of a queue to one topic. */
export interface QueueBindings {
  readonly topic: string;
  readonly bindings: readonly Binding[];
}

/**
 * Throws if a JavaScript caller has omitted the limit, because the call would otherwise silently change
 * nothing.
 */
function given<Limit>(option: string, limit: Limit | undefined): Limit {
  if (limit !== undefined) return limit;
  throw new TidemarkError('INVALID_REQUEST', `${option} is undefined; pass a limit, or null for no limit`);
}

/**
 * A job queue. `T` is the type of the jobs' data, `R` that of the handler's result. Durations are
 * milliseconds, or strings such as `'10s'`.
 *
 * Calls fail with INVALID_REQUEST for an invalid argument or a closed client, with `BrokersUnreachable` if no
 * broker was ever reached, and with an `*_AUTHORIZATION_FAILED` error without permission.
 *
 * @example
 * const emails = tidemark.queue<{ to: string }>('emails', { attempts: 3 });
 * emails.process((job) => console.log(job.data.to), { concurrency: 10 });
 * await emails.add({ to: 'ann@example.com' }, { delay: '10s' });
 */
export class Queue<T = unknown, R = unknown> {
  readonly name: string;
  readonly #clients: SharedClients;
  readonly #format: DataFormat<T>;
  readonly #declare: Declare;
  #keptDeclaration: QueueDeclaration | undefined;
  #resultCalls: QueueResults | undefined;

  /** @internal */
  constructor(clients: SharedClients, name: string, options: QueueOptions<T>) {
    requireQueueName(name);
    requireKnownProperties('queue', queueOptions, options);
    const { serializer, deserializer, ...stored } = options;
    toWireDeclaration(stored);
    this.name = name;
    this.#clients = clients;
    this.#format = new DataFormat(name, { serializer, deserializer });
    let declare: Declare | undefined;
    this.#declare = () => (declare ??= this.#declaration.with(stored))();
  }

  /**
   * The declaration is created lazily, so a `Queue` that is only used to look up jobs leaves no state in the
   * client.
   */
  get #declaration(): QueueDeclaration {
    return (this.#keptDeclaration ??= this.#clients.provisioner.queue(this.name));
  }

  get #results(): QueueResults {
    return (this.#resultCalls ??= new QueueResults(this.#clients, this.name, decodeJson));
  }

  readonly #setUp = (): Promise<unknown> =>
    this.#resultCalls?.subscribing?.then(this.#declare) ?? this.#declare();

  /**
   * Adds a job, and resolves when it is stored. With the `transaction` option, the call resolves at once and
   * the job is stored by the commit. Jobs with the same `key` run one at a time, in the order in which they
   * become due. While the queue is at its `maxBacklog`, the call waits for space.
   *
   * Rejects with the errors of `Producer.send`, and with:
   * - INVALID_RECORD if `data` cannot be serialized.
   * - THROTTLING_QUOTA_EXCEEDED if the queue is still full after the `sendTimeout` of `connect`.
   * - REQUEST_TIMED_OUT, after which the job may have been stored. Set an `id` to make a retry safe.
   */
  add(data: T, options?: AddOptions): Promise<AddResult>;
  add(data: T, options: AddOptions = {}, third?: unknown): Promise<AddResult> {
    let write: BufferedWrite;
    return this.#clients.write(
      'job',
      () => {
        if (third !== undefined)
          throw new TidemarkError('INVALID_REQUEST', `add has three arguments: ${NAME_IS_OPTION}`);
        requireKnownProperties('add', typeof data === 'string' ? addOptionsAfterText : addOptions, options);
        return (write = this.toWrite(data, options));
      },
      options.transaction,
      (receipt) => addResult(options, receipt, () => write),
    );
  }

  /**
   * Adds several jobs, each with its `data` and the options of `add`, and resolves with their results in the
   * same order. If one job is invalid, none is added. Without the `transaction` option, the jobs are not
   * stored atomically: the call rejects with the first error once each job is stored or has failed. Give the
   * jobs IDs to make a retry safe.
   */
  addMany(jobs: Iterable<NewJob<T>>, options: AddManyOptions = {}): Promise<AddResult[]> {
    return addMany(this.#clients, jobs, options, (data, each) => this.toWrite(data, each));
  }

  /** @internal */
  toWrite(data: T, options: AddOptions): BufferedWrite {
    return {
      record: toJobRecord(this.name, this.#format, data, options),
      setUp: this.#setUp,
      onStored: this.#onTopic,
    };
  }

  /** Lists the children of a job for the gateway, with results converted by `decode`. @internal */
  childrenOf(id: string, decode: ResultDecoder): Promise<ChildJob[]> {
    requireJobId(id);
    return this.#clients.call(async () => {
      await this.#clients.provisioner.admin.queues.describe(this.name, { allowStale: true });
      return this.#results.history.children(this.name, id, decode);
    });
  }

  /**
   * Looks up a job by ID. Resolves with the unfinished job that has this ID, or else with the one that ended
   * last. Resolves with undefined if there is no such job, or the queue no longer keeps it (`keepFinished`).
   */
  async find(id: string): Promise<FoundJob<T, R> | undefined> {
    requireJobId(id);
    const find = () => this.#results.history.find(this.name, id) as Promise<JobDetails<R> | undefined>;
    const job = await this.#ifExists(find, undefined);
    return job && jobInfo(job, this.#format);
  }

  /**
   * Permanently cancels an unfinished job. If its handler is running, `job.signal` is aborted and the result
   * is ignored. Resolves with `'not-found'` if the job or the queue does not exist.
   */
  async cancel(id: string): Promise<CancelJobOutcome> {
    requireJobId(id);
    return this.#ifExists(({ queues }) => queues.cancelJob(this.name, id), 'not-found');
  }

  /**
   * Ends the delay or the backoff of a job. Resolves with false if no delayed or retrying job has this ID.
   */
  async runNow(id: string): Promise<boolean> {
    requireJobId(id);
    return this.#ifExists(({ queues }) => queues.runJobNow(this.name, id), false);
  }

  /**
   * Adds a job each time the cron expression matches, also while no application runs. Replaces the schedule
   * with the same name. Resolves with the next time. See docs/guides/scheduled-records.md for the
   * expressions. Rejects with INVALID_REQUEST if the expression is invalid or never matches, and with
   * INVALID_RECORD if `data` cannot be serialized. With a `key`, a run waits until the previous one has
   * ended.
   */
  async cron(name: string, expression: string, data: T, options: CronOptions = {}): Promise<Date> {
    requireString('the expression', expression, 'cron(name, expression, data, options)');
    requireKnownProperties('cron', cronOptions, options);
    const record = toJobRecord(this.name, this.#format, data, options);
    const schedule = { name, expression, timeZone: options.timeZone };
    return this.#clients.call(() =>
      putRecurringJob(this.#clients, schedule, record, () => this.#ensureExists()),
    );
  }

  /**
   * Removes a schedule that `cron` has created. Resolves with false if the queue has no schedule with this
   * name.
   */
  removeCron(name: string): Promise<boolean> {
    return this.#ifExists((admin) => removeRecurringJob(admin, this.name, name), false);
  }

  /**
   * Lists the schedules of the queue by name. A user who may add jobs but not read them sees only that user's
   * schedules.
   */
  crons(): Promise<RecurringJob[]> {
    return this.cronPage({ after: '', limit: Infinity });
  }

  /** Lists some of the schedules for the gateway. @internal */
  cronPage(page: RecurringJobPage): Promise<RecurringJob[]> {
    return this.#ifExists((admin) => listRecurringJobs(admin, this.name, page), []);
  }

  /**
   * Adds a job and resolves with its result, like a remote call. The job expires after `timeout` (default 30
   * s).
   *
   * Rejects with:
   * - `HandlerError` if the handler throws. The job is not retried.
   * - REQUEST_TIMED_OUT after `timeout`. The job will not start any more, but may have started already.
   */
  async request(data: T, options: QueueRequestOptions = {}): Promise<R> {
    requireKnownProperties('request', requestOptions, options);
    const timeoutMs = durationMs('timeout', options.timeout ?? 30_000);
    const record = toJobRecord(this.name, this.#format, data, { ...options, timeout: undefined });
    const write = { record, setUp: this.#setUp, onStored: this.#onTopic };
    return (await this.#results.request(write, timeoutMs)) as R;
  }

  /**
   * Waits for a job and resolves with its result. The job may have ended already, or have been added by
   * another process. If the job passes its ID on to a higher revision in its transaction, the call waits for
   * the last revision.
   *
   * Rejects with:
   * - `HandlerError` if the job is dead.
   * - INVALID_RECORD_STATE if the job was cancelled.
   * - RESOURCE_NOT_FOUND if the job or the queue does not exist or is removed.
   * - REQUEST_TIMED_OUT after `timeout`, or if the job has expired.
   */
  wait(id: string, options: WaitOptions = {}): Promise<R> {
    return this.#results.wait(id, options) as Promise<R>;
  }

  /**
   * Iterates over the events of all jobs from now on, or over the events of the job `id`. The iteration
   * survives failovers and reconnects, and reports any missed events as a `gap`. Without `id`, it waits for a
   * queue that does not exist yet.
   *
   * The iteration fails with:
   * - RESOURCE_NOT_FOUND if the job does not exist, the queue is deleted, or the name belongs to a plain
   *   topic.
   * - NETWORK_EXCEPTION when the client is closed.
   */
  events(options: JobEventsOptions = {}): JobEvents<R> {
    return this.#results.events(options) as JobEvents<R>;
  }

  /**
   * Makes this object return results and progress as raw bytes, which the gateway forwards unchanged.
   * @internal
   */
  keepResultsAsBytes(): void {
    this.#resultCalls = new QueueResults(this.#clients, this.name, (bytes) => bytes);
  }

  /**
   * Starts a worker that calls `handler` for each job. The job is complete when the handler returns, and the
   * return value is stored as its result (JSON of up to 1 MiB).
   *
   * If the handler throws, the job is retried after the backoff. It becomes dead after its last attempt or an
   * `UnrecoverableError`. A job can run twice, for example if a worker crashes just before the result is
   * stored. Errors of the handler and the worker go to the `onError` of `connect`.
   */
  process(handler: (job: QueueJob<T>) => R | PromiseLike<R>, options: ProcessOptions = {}): Worker {
    requireHandler(handler, 'process(handler, options)');
    requireKnownProperties('process', processOptions, options);
    const worker = this.#workerOptions(handler, options);
    return this.#clients.startWorker((contact) => new QueueWorker(this.#clients, worker, contact), this.name);
  }

  /** Creates the queue unless it exists, or this client has declared it before. @internal */
  declare(): Promise<unknown> {
    return this.#declare();
  }

  /** Like `wait`, but resolves with the job's final event, even if the job is dead or cancelled. @internal */
  waitForEnd(id: string, signal: AbortSignal): ReturnType<QueueResults['waitForEnd']> {
    return this.#results.waitForEnd(id, signal);
  }

  /** Starts a worker whose handler forwards each job to another process. The gateway uses it. @internal */
  processRemotely(
    handler: (job: QueueJob<T>) => unknown,
    options: ProcessOptions & RemoteOptions,
  ): RemoteProcessing {
    const worker = new QueueWorker(this.#clients, {
      ...this.#workerOptions(handler, options),
      remote: options,
      // The gateway ends the worker of a deleted queue, so that worker must not create it again.
      setUp: () => Promise.resolve(),
      onTopic: () => undefined,
    });
    this.#clients.startWorker(() => worker);
    return worker;
  }

  /**
   * Binds the queue to a topic: from now on, matching records of the topic become jobs of this queue. A
   * string binding is a pattern for the routing key, in which `*` matches one word and `#` any number of
   * words. Resolves with false if the queue already had these bindings.
   *
   * A missing topic is created, unless it is a dead-letter topic. The topic is configured to retain
   * unfinished jobs, so the first binding needs the `alter-configs` permission on it.
   *
   * Rejects with:
   * - INVALID_REQUEST for an invalid binding, or for the queue's own topic or dead-letter topic.
   * - POLICY_VIOLATION above a limit, such as 1,000 queues per topic.
   */
  bind(topic: string, binding: Binding | readonly Binding[]): Promise<boolean> {
    return this.#clients.call(async () => {
      requireName('topic', topic);
      const { provisioner } = this.#clients;
      await this.#ensureExists();
      await provisioner.ensureSourceTopic(topic);
      return provisioner.admin.groups.bind(this.name, topic, binding);
    });
  }

  /**
   * Removes bindings. Records that have matched before remain jobs. Resolves with false if the queue had none
   * of these bindings.
   */
  async unbind(topic: string, binding: Binding | readonly Binding[]): Promise<boolean> {
    requireName('topic', topic);
    return this.#ifExists(({ groups }) => groups.unbind(this.name, topic, binding), false).catch(
      (error: unknown) => {
        if (error instanceof TidemarkError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return false;
        throw error;
      },
    );
  }

  /** The current bindings, by topic. */
  bindings(): Promise<QueueBindings[]> {
    return this.#clients.call(async () => {
      const listed = await this.#clients.provisioner.admin.groups.listBindings({ groupId: this.name });
      return listed.flatMap(({ topic, bindings }) => (bindings.length === 0 ? [] : [{ topic, bindings }]));
    });
  }

  /**
   * Stops the delivery of jobs to all workers, until `resume`. It takes about a second, and no job starts
   * after it has resolved. Running jobs continue, and jobs can still be added.
   */
  pause(): Promise<void> {
    return this.#clients.call(() => this.#alter({ paused: true }));
  }

  /** Resumes the delivery of jobs to all workers after `pause`. */
  resume(): Promise<void> {
    return this.#clients.call(() => this.#alter({ paused: false }));
  }

  /**
   * Removes all waiting and retrying jobs, while workers keep running. Their IDs stay taken for
   * `deduplicationWindow`. Active and dead jobs stay.
   */
  drain(options: DrainOptions = {}): Promise<void> {
    return this.#ifExists(({ queues }) => queues.drain(this.name, options), undefined);
  }

  /** Whether the queue is paused, by this process or any other. */
  isPaused(): Promise<boolean> {
    const { queues } = this.#clients.provisioner.admin;
    return this.#clients.call(async () => (await queues.find(this.name))?.options.paused ?? false);
  }

  /**
   * Changes the rate limit for all workers, or removes it with null. It stays until code with another
   * `rateLimit` is deployed.
   */
  setRateLimit(rateLimit: RateLimit | null): Promise<void> {
    return this.#clients.call(() => this.#alter({ rateLimit: given('rateLimit', rateLimit) }));
  }

  /**
   * Changes how many jobs may run at the same time over all workers, or removes the limit with null. Running
   * jobs continue.
   */
  setMaxActive(maxActive: number | null): Promise<void> {
    return this.#clients.call(() => this.#alter({ maxActive: given('maxActive', maxActive) }));
  }

  /**
   * Replaces the backlog limit, or removes it with null. It stays until code with another `maxBacklog` is
   * deployed. With `overflow: 'dead-letter'`, the oldest jobs above a lower limit become dead. Rejects with
   * INVALID_CONFIG if the cluster cannot enforce the limit.
   */
  setMaxBacklog(maxBacklog: MaxBacklog | null): Promise<void> {
    return this.#clients.call(() => this.#alter({ maxBacklog: given('maxBacklog', maxBacklog) }));
  }

  /** The number of jobs in each state. */
  counts(): Promise<JobCounts> {
    const none = { waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 };
    return this.#ifExists(async ({ queues }) => (await queues.status(this.name)).counts, none);
  }

  /**
   * Lists the jobs in a state, ordered by topic and partition, and oldest first within a partition. A page
   * can end before `limit` because of `maxBytes`, so pass its last job as `after` until a page is empty.
   */
  list(state: StoredJobState, options?: ListJobsOptions): Promise<JobInfo<T>[]>;
  /**
   * Lists completed jobs with their results, in order of completion. The list omits the jobs' data, which
   * `find` returns.
   */
  list(state: 'completed', options?: ListCompletedOptions): Promise<CompletedJob<R>[]>;
  async list(
    state: StoredJobState | 'completed',
    options: ListJobsOptions | ListCompletedOptions = {},
  ): Promise<unknown[]> {
    if (state !== 'completed') requireJobState(state, 'completed');
    requireKnownProperties('list', listOptions, options);
    requireInteger('limit', options.limit, 1);
    requireInteger('maxBytes', options.maxBytes, 1);
    if (state === 'completed')
      return this.#ifExists(
        () => this.#results.history.listCompleted(this.name, options as ListCompletedOptions),
        [],
      );
    const listed = await this.#ifExists(
      ({ queues }) => queues.listJobs(this.name, state, options as ListJobsOptions),
      [],
    );
    return listed.map((job) => jobInfo(job, this.#format));
  }

  /**
   * Adds a dead job again, with new attempts. Takes its ID, or what `list` or `find` has returned. Resolves
   * with false if it was already resent or discarded, also by another process, or if the latest job with the
   * ID is not dead. Rejects with INVALID_REQUEST for a listed job that is not dead.
   */
  resend(job: JobReference | string): Promise<boolean> {
    return this.#closeDeadJob('resend', job);
  }

  /**
   * Resends all jobs that are dead now, and resolves with their number. A job is skipped if a later revision
   * has taken over its ID. If the topic rejects some jobs, the call resends the rest and then rejects with
   * the topic's error.
   */
  resendAll(): Promise<number> {
    return this.#ifExists(({ queues }) => queues.closeDeadJobs(this.name, 'resend'), 0);
  }

  /**
   * Removes a dead job without running it again. Takes its ID, or what `list` or `find` has returned. If the
   * latest job with the ID is not dead, its dead earlier revisions are removed. Resolves with false if
   * nothing was removed. Rejects with INVALID_REQUEST for a listed job that is not dead.
   */
  discard(job: JobReference | string): Promise<boolean> {
    return this.#closeDeadJob('discard', job);
  }

  /** Discards the jobs that are dead now, and resolves with their number. */
  discardAll(): Promise<number> {
    return this.#ifExists(({ queues }) => queues.closeDeadJobs(this.name, 'discard'), 0);
  }

  /** Resends or discards the given dead jobs, and resolves with their number. @internal */
  closeDeadJobs(action: 'discard' | 'resend', jobs: readonly JobReference[]): Promise<number> {
    return this.#ifExists(({ queues }) => queues.closeListedJobs(this.name, action, jobs), 0);
  }

  #closeDeadJob(action: 'discard' | 'resend', job: JobReference | string): Promise<boolean> {
    return this.#ifExists(async ({ queues }) => {
      if (typeof job !== 'string') return queues.closeDeadJob(this.name, action, job);
      requireJobId(job);
      const found = await this.#results.history.find(this.name, job);
      if (found?.state === 'dead') return queues.closeDeadJob(this.name, action, found);
      if (found === undefined || action === 'resend') return false;
      const earlier = await findDeadPredecessors(queues, this.name, found);
      return earlier.length > 0 && (await queues.closeListedJobs(this.name, action, earlier)) > 0;
    }, false);
  }

  /**
   * Runs `work` if the queue exists, and returns `otherwise` if not. It neither creates the queue nor stores
   * its options, because the name may be misspelled, or the process may only be monitoring.
   */
  #ifExists<Result>(work: (admin: Admin) => Promise<Result>, otherwise: Result): Promise<Result> {
    const { admin } = this.#clients.provisioner;
    return this.#clients.call(async () =>
      (await admin.queues.find(this.name, { allowStale: true })) === undefined ? otherwise : work(admin),
    );
  }

  /**
   * Declares the queue, and recreates it if it was deleted. This always asks the broker, so only infrequent
   * calls use it.
   */
  async #ensureExists(): Promise<void> {
    const wasDeclared = this.#declaration.isDeclared;
    await this.#declare();
    if (wasDeclared) await this.#declaration.renew();
  }

  /**
   * Changes stored options. A missing queue is created first, so that it can be paused or limited before its
   * first job. An existing queue gets only `changes`, not the options of this object.
   */
  async #alter(changes: QueueChanges): Promise<void> {
    const { provisioner } = this.#clients;
    const alter = () => provisioner.retried(() => provisioner.admin.queues.alter(this.name, changes));
    try {
      await alter();
    } catch (error) {
      if (!(error instanceof TidemarkError) || error.error !== 'RESOURCE_NOT_FOUND') throw error;
      await this.#ensureExists();
      await alter();
    }
  }

  readonly #onTopic = (topicId: string): Promise<void> | undefined =>
    this.#declaration.usesTopic(topicId)?.catch((error: unknown) => this.#clients.onError(error));

  #workerOptions(handler: (job: QueueJob<T>) => unknown, options: ProcessOptions): QueueWorkerOptions<T> {
    const { concurrency = 1 } = options;
    requireInteger('concurrency', concurrency, 1);
    const maxProcessingMs = timeLimitMs(options);
    return {
      queue: this.name,
      format: this.#format,
      handler,
      concurrency,
      maxProcessingMs,
      setUp: async () => {
        // Only workers report a missing permission to store the options. A process that only adds jobs may
        // share the workers' options in code without having that permission.
        await this.#resultCalls?.subscribing;
        const denied = await this.#declare();
        if (denied !== undefined) this.#clients.onError(denied);
      },
      onTopic: this.#onTopic,
    };
  }
}
