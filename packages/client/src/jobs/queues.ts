// Implements `admin.queues`.
import { TidemarkError } from '@tidemark/core';
import { adminService, errorFromDetail, throwFromDetail } from '@tidemark/grpc';
import { requireQueueName } from '../settings/argument-checks.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import type { DeadLetterPartition } from '../admin/dead-letters.ts';
import type { ChildJob } from './flow-types.ts';
import { FlowCalls } from './flows.ts';
import { JobEventLog } from './job-event-log.ts';
import { decodeJson, type JsonDecoder } from './job-events.ts';
import {
  JobHistory,
  type CompletedJob,
  type JobDetails,
  type ListCompletedOptions,
  type MinuteOfJobs,
} from './job-history.ts';
import { JobIds, requireJobId, type CancelJobOutcome } from './job-ids.ts';
import type { LocatedJob } from './job-locator.ts';
import type { StoredJob, StoredJobState } from './job-types.ts';
import { JobWaits, type JobEvents, type JobEventsOptions } from './job-waits.ts';
import {
  Jobs,
  type JobAdmin,
  type JobReference,
  type ListJobsOptions,
  type PartitionJobCounts,
  type QueueStatus,
} from './jobs.ts';
import { drainQueue, type DrainOptions } from './queue-drain.ts';
import {
  newQueueOptionNames,
  queueChangeNames,
  toQueueDescription,
  toWireDeclaration,
  toWireOptions,
  type NewQueueOptions,
  type QueueChanges,
  type QueueDescription,
} from './queue-options.ts';
import { runJobNow } from './run-now.ts';

const newQueueOptions = createPropertyCheck<NewQueueOptions>(newQueueOptionNames);
const queueChanges = createPropertyCheck<QueueChanges>(queueChangeNames);

/**
 * Queues and their jobs. Calls that take the ID of a job reject with INVALID_REQUEST unless it is a string of
 * 1 to 256 bytes, and with UNKNOWN_TOPIC_OR_PARTITION or RESOURCE_NOT_FOUND if the queue does not exist.
 *
 * @example
 * const { counts } = await admin.queues.status('emails');
 * if (counts.dead > 0) await admin.queues.closeDeadJobs('emails', 'resend');
 */
export class QueueCalls {
  /** @internal */
  readonly eventLog: JobEventLog;
  /** @internal */
  readonly flows: FlowCalls;
  readonly #context: AdminContext;
  readonly #admin: JobAdmin;
  readonly #jobs: Jobs;
  readonly #jobIds: JobIds;
  readonly #history: JobHistory;
  readonly #waits: JobWaits;
  readonly #startedAtMs: number;

  /** @internal */
  constructor(context: AdminContext, admin: JobAdmin) {
    this.#context = context;
    this.#admin = admin;
    const { leaders, wiring, settings } = context;
    this.#startedAtMs = wiring.clock.monotonicMs();
    this.#jobs = new Jobs(admin, leaders, wiring, settings.apiTimeoutMs);
    this.#jobIds = new JobIds(context, admin, this.#jobs);
    this.eventLog = new JobEventLog(context);
    this.flows = new FlowCalls(context, this.eventLog, this.#jobIds);
    ({ history: this.#history, waits: this.#waits } = this.resultCalls(decodeJson));
  }

  /** @internal */
  resultCalls(decode: JsonDecoder): { readonly history: JobHistory; readonly waits: JobWaits } {
    const { clock } = this.#context.wiring;
    return {
      history: new JobHistory(this.eventLog, this.#jobIds, this.flows, this.#admin, clock, decode),
      waits: new JobWaits(this.eventLog, this.#jobIds, this.#jobs, clock, decode),
    };
  }

  /**
   * Creates a queue with its topics. Rejects with DUPLICATE_RESOURCE if the queue exists,
   * with INVALID_REQUEST or INVALID_CONFIG for an invalid option, and with the errors of `topics.create`.
   *
   * If a topic or group has one of its names, the call rejects with INVALID_CONFIG. With `adopt`, they become
   * part of the queue instead: the records of the topic are then jobs, and are deleted with the queue.
   */
  async create(
    queue: string,
    options: NewQueueOptions = {},
    { validateOnly = false, adopt = false } = {},
  ): Promise<void> {
    requireQueueName(queue);
    requireKnownProperties('queues.create', newQueueOptions, options);
    const request = { queue, ...toWireDeclaration(options), createOnly: true, adopt, validateOnly };
    const { error, isCreated } = await this.#context.any.change(adminService.EnsureQueue, request);
    throwFromDetail(error);
    if (!isCreated) throw new TidemarkError('DUPLICATE_RESOURCE', `the queue ${queue} already exists`);
  }

  /**
   * Ensures that the queue exists and declares its options, on the first use of a `Queue`. `sinceMs` is the
   * monotonic time since which this process has had the options; the broker receives it as an age. @internal
   */
  async declare(
    queue: string,
    options: NewQueueOptions,
    sinceMs = this.#startedAtMs,
  ): Promise<{ readonly optionsError: TidemarkError | undefined; readonly topicId?: string }> {
    const { any, wiring } = this.#context;
    const { error, optionsError, topicId } = await any.read(adminService.EnsureQueue, {
      queue,
      ...toWireDeclaration(options),
      // This is a getter so that each retry of the request sends the current age.
      get processAgeMs() {
        return Math.floor(wiring.clock.monotonicMs() - sinceMs);
      },
    });
    throwFromDetail(error);
    const denied = errorFromDetail(optionsError);
    const text = `the queue ${queue} keeps its stored options, because ${denied?.detail}: allow alter-configs, or let an operator run "tidemark queue alter"`;
    return {
      optionsError: denied && new TidemarkError(denied.error, text),
      ...(topicId !== '' && { topicId }),
    };
  }

  /**
   * Changes the options of a queue, and resolves when all brokers apply them. The changes last until an
   * application is deployed whose code declares other values. Rejects with RESOURCE_NOT_FOUND for an unknown
   * queue, and with INVALID_REQUEST or INVALID_CONFIG for an invalid option.
   */
  async alter(queue: string, changes: QueueChanges, { validateOnly = false } = {}): Promise<void> {
    requireKnownProperties('queues.alter', queueChanges, changes);
    const request = { queue, options: toWireOptions(changes), validateOnly };
    throwFromDetail((await this.#context.any.change(adminService.UpdateQueue, request)).error);
  }

  /**
   * Deletes a queue with all its jobs, also the dead ones, and its bindings. With `id`, a newer queue with
   * the same name stays. The next job that an application adds creates the queue again. Rejects with
   * RESOURCE_NOT_FOUND.
   */
  async delete(queue: string, { id = '' } = {}): Promise<void> {
    throwFromDetail((await this.#context.any.change(adminService.RemoveQueue, { queue, queueId: id })).error);
  }

  /**
   * Describes a queue, or resolves with undefined if it does not exist. With `allowStale`, the options can be
   * outdated, but no controller is needed for an existing queue.
   */
  async find(queue: string, { allowStale = false } = {}): Promise<QueueDescription | undefined> {
    return queue === '' ? undefined : (await this.#describe(queue, allowStale))[0];
  }

  /** Like `find`, but rejects with RESOURCE_NOT_FOUND. */
  async describe(queue: string, options: { readonly allowStale?: boolean } = {}): Promise<QueueDescription> {
    const found = await this.find(queue, options);
    if (found === undefined)
      throw new TidemarkError('RESOURCE_NOT_FOUND', `the queue ${queue} does not exist`);
    return found;
  }

  /** All queues that the user may describe, sorted by name. With `allowStale`, no controller is needed. */
  list({ allowStale = false } = {}): Promise<readonly QueueDescription[]> {
    return this.#describe('', allowStale);
  }

  /** Counts the jobs in each state. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the queue does not exist. */
  status(queue: string): Promise<QueueStatus> {
    return this.#jobs.status(queue);
  }

  /**
   * Lists the jobs in one state, ordered by partition and offset. A page is also cut off after about 32 MiB,
   * so keep paging with `after` until a page is empty. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the queue
   * does not exist, and with INVALID_REQUEST for an invalid `state` or `after`.
   */
  async listJobs(queue: string, state: StoredJobState, options: ListJobsOptions = {}): Promise<StoredJob[]> {
    return this.#history.withEventData(queue, await this.#jobs.list(queue, state, options));
  }

  /**
   * Lists the completed jobs that `keepFinished` has kept, by default the oldest first. Rejects with
   * RESOURCE_NOT_FOUND if the queue does not exist.
   */
  listCompletedJobs(queue: string, options: ListCompletedOptions = {}): Promise<CompletedJob[]> {
    return this.#history.listCompleted(queue, options);
  }

  /**
   * Counts the completed jobs and failed attempts in each of the last 60 minutes, the oldest first. Rejects
   * like `listCompletedJobs`.
   */
  recentActivity(queue: string): Promise<MinuteOfJobs[]> {
    return this.#history.activity(queue);
  }

  /**
   * Like `listJobs`, for any share group and only in these partitions. Rejects with INVALID_REQUEST if
   * `after` is in another partition.
   */
  async listJobsIn(
    queue: string,
    state: StoredJobState,
    partitions: readonly (DeadLetterPartition | TopicPartition)[],
    options: ListJobsOptions = {},
  ): Promise<StoredJob[]> {
    return this.#history.withEventData(queue, await this.#jobs.listIn(queue, state, partitions, options));
  }

  /**
   * Counts the jobs of any share group in one partition. Rejects with UNKNOWN_TOPIC_OR_PARTITION if it does
   * not exist.
   */
  countJobsIn(groupId: string, partition: TopicPartition): Promise<PartitionJobCounts> {
    return this.#jobs.countIn(groupId, partition);
  }

  /**
   * The job at an offset of the queue, of a bound topic or of the dead-letter topic. Undefined if it is
   * finished, resent or discarded, and for a delayed job. Rejects with INVALID_REQUEST if `job.record` lacks
   * the topic, partition or offset.
   */
  getJob(queue: string, job: JobReference): Promise<StoredJob | undefined> {
    return this.#jobs.get(queue, job);
  }

  /**
   * The unfinished job with this ID, or else the one that has ended last. Needs the permissions of
   * `listJobs`.
   */
  async findJob(queue: string, id: string): Promise<JobDetails | undefined> {
    requireJobId(id);
    return this.#history.find(queue, id);
  }

  /**
   * The children of a job with their outcomes, in the order of the flow. Rejects with RESOURCE_NOT_FOUND if
   * `findJob` does not find the job.
   */
  async listChildren(queue: string, id: string): Promise<ChildJob[]> {
    requireJobId(id);
    return this.#history.children(queue, id);
  }

  /** Waits for the result of a job, like `Queue.wait`. Without `timeoutMs`, it waits indefinitely. */
  async waitForJob(
    queue: string,
    id: string,
    options: { readonly timeoutMs?: number | undefined; readonly signal?: AbortSignal | undefined } = {},
  ): Promise<unknown> {
    requireJobId(id);
    return this.#waits.wait(queue, id, options);
  }

  /** Like `Queue.events`, but it does not wait for a missing queue. */
  jobEvents(queue: string, options: JobEventsOptions = {}): JobEvents {
    return this.#waits.events(queue, options);
  }

  /**
   * Returns the location of the job that holds this ID, which may be a finished job, or undefined if the ID
   * is free. If the job is part of an open transaction, the call waits for the transaction to end.
   */
  locateJob(queue: string, id: string): Promise<LocatedJob | undefined> {
    return this.#jobIds.locate(queue, id);
  }

  /**
   * Cancels a delayed, waiting or retrying job. The caller must have added the job, or have permission to
   * delete the records of the topic.
   */
  cancelJob(queue: string, id: string): Promise<CancelJobOutcome> {
    return this.#jobIds.cancel(queue, id);
  }

  /**
   * Ends the delay or the backoff of a job. Resolves with false if no delayed or retrying job has this ID.
   * Needs the permissions of `findJob`, and for a delayed job also those of `cancelJob`.
   */
  async runJobNow(queue: string, id: string): Promise<boolean> {
    const job = await this.#jobIds.findUnfinished(queue, id);
    return job !== undefined && runJobNow(this.#context, this.#admin, queue, job);
  }

  /**
   * Resends or discards a dead job. Resolves with false if the job was already resent or discarded, for
   * example by another process. Rejects with INVALID_REQUEST if the job is not in the dead-letter topic.
   *
   * A resent job goes to the partition of its key in the queue's own topic, even if it came from a bound
   * topic. If the queue's topic does not accept the job, the call rejects with that error.
   */
  async closeDeadJob(queue: string, action: 'discard' | 'resend', job: JobReference): Promise<boolean> {
    return (await this.#jobs.close(queue, action, [job])) > 0;
  }

  /**
   * Like `closeDeadJobs`, but only for these jobs. Closes none if one of them is not in the dead-letter
   * topic. @internal
   */
  closeListedJobs(
    queue: string,
    action: 'discard' | 'resend',
    jobs: readonly JobReference[],
  ): Promise<number> {
    return this.#jobs.close(queue, action, jobs);
  }

  /**
   * Resends or discards the jobs that are dead when it is called, and resolves with the number that this call
   * has closed. If the queue does not accept some of them, it resends the others and then rejects.
   */
  closeDeadJobs(queue: string, action: 'discard' | 'resend'): Promise<number> {
    return this.#jobs.closeAll(queue, action);
  }

  /**
   * Removes the waiting and retrying jobs of a queue, also if it never had a worker. Active and dead jobs
   * stay. Rejects with the first error of a partition; others may have been drained.
   */
  async drain(queue: string, options: DrainOptions = {}): Promise<void> {
    // Check that the queue exists first, because draining a plain topic would create a share group for it.
    await this.describe(queue, { allowStale: true });
    return drainQueue(this.#context, this.#admin, queue, options);
  }

  async #describe(queue: string, allowStale: boolean): Promise<readonly QueueDescription[]> {
    const { error, results } = await this.#context.any.read(adminService.DescribeQueues, {
      queue,
      allowStale,
    });
    throwFromDetail(error);
    return results.map(toQueueDescription);
  }
}
