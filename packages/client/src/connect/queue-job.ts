// The argument of the handler in `Queue.process`.
import { jobIdOf, type JobOptions, type JobOrigin } from '@tidemark/record';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { ChildJob } from '../jobs/flow-types.ts';
import type { FlowCalls } from '../jobs/flows.ts';
import { jobTopic, type JobQueue } from '../jobs/job-topic.ts';
import { applicationHeaders, type ApplicationHeaders } from './application-headers.ts';
import type { JobAttempt } from './job-attempt.ts';
import { toResumableJob, type JobDelivery, type ResumableJob } from './remote-worker.ts';
import type { TransactionBuffer } from './transaction-buffer.ts';

/** What the jobs of a worker have in common. */
export type WorkerQueue = JobQueue & { readonly flows: () => Pick<FlowCalls, 'requireChildren'> };

/**
 * What the handler of a queue receives. Its functions are bound, so a handler can destructure them or pass
 * them as callbacks.
 *
 * @example
 * tidemark.queue<{ url: string }>('webhooks').process(async (job) => {
 *   await fetch(job.data.url, { method: 'POST', signal: job.signal });
 * });
 */
export class QueueJob<T> {
  /** Tells a job from a `TopicEvent` in a middleware. */
  readonly kind = 'job';
  /** The `id` that `add` has resolved with. */
  readonly id: string;
  /**
   * The `revision` option with which the job was added, or 0. To reuse the ID, add a job with a higher
   * revision.
   */
  readonly revision: number;
  /** The `name` option with which the job was added, or undefined. */
  readonly name: string | undefined;
  readonly data: T;
  readonly key: string | undefined;
  /** The bound topic to which the job was sent, or the name of the queue if it was added directly. */
  readonly topic: string;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** Whether the job is dead if this attempt fails. */
  readonly isLastAttempt: boolean;
  /** The record of the job, with its partition, its offset and all its headers. */
  readonly record: ConsumerRecord<string, Uint8Array>;
  /** @internal */
  readonly writer: JobAttempt;
  readonly #queue: WorkerQueue;
  readonly #job: JobDelivery;
  #headers: ApplicationHeaders | undefined;

  /** @internal */
  constructor(
    queue: WorkerQueue,
    job: JobDelivery,
    data: T,
    options: JobOptions | undefined,
    writer: JobAttempt,
  ) {
    const { headers, partition, offset, leaderEpoch } = job.record;
    this.id = jobIdOf(headers, { topicId: job.locked.topicId, partition, offset, leaderEpoch });
    this.revision = options?.revision ?? 0;
    this.name = options?.name;
    this.data = data;
    this.key = job.record.key ?? undefined;
    this.topic = jobTopic(queue, job.record.topic, job.record.headers);
    this.attempt = job.deliveryCount;
    this.isLastAttempt = job.deliveryCount >= (options?.attempts ?? job.locked.deliveryLimit);
    this.record = job.record;
    this.writer = writer;
    this.#queue = queue;
    this.#job = job;
  }

  /** @internal */
  get origin(): JobOrigin {
    const { partition, offset, leaderEpoch } = this.record;
    return { topicId: this.#job.locked.topicId, partition, offset, leaderEpoch };
  }

  /** @internal */
  toResumable(startedAtMs: number, maxProcessingMs: number): ResumableJob {
    return toResumableJob(this.#job, startedAtMs, maxProcessingMs);
  }

  /** The name of the queue, which is also the name of its share group. */
  get group(): string {
    return this.#queue.groupId;
  }

  /** The headers without Tidemark's own. They can be passed on as the option `headers`. */
  get headers(): ApplicationHeaders {
    return (this.#headers ??= applicationHeaders(this.record.headers));
  }

  /** The routing key with which the job was sent, or undefined. */
  get routingKey(): string | undefined {
    return this.record.routingKey;
  }

  /**
   * Aborted when the handler should stop: the job was cancelled or timed out, its lock is about to be lost,
   * or `close` has stopped waiting. The abort happens before another worker can get the job. A handler that
   * uses the signal and returns after the abort does not complete the job.
   */
  get signal(): AbortSignal {
    return this.#job.signal;
  }

  /**
   * A transaction to pass to `Queue.add`, `Topic.send` and `addFlow`. When the handler returns, these writes
   * are committed atomically with the completion of this job. They are dropped if the handler throws or has
   * lost the job. So `read_committed` readers see them exactly once, even if the handler runs twice.
   */
  get transaction(): TransactionBuffer {
    return this.writer.transaction;
  }

  /**
   * Loads the children of this job with their results of type `R`, in the order given to `addFlow`. The list
   * is empty for a job without children.
   */
  get children(): <R = unknown>() => Promise<ChildJob<R>[]> {
    const { groupId, flows } = this.#queue;
    return async <R>() => (await flows().requireChildren(groupId, this)) as ChildJob<R>[];
  }

  /**
   * Reports the progress of this attempt, as any JSON value of up to 4 KiB. The latest value is sent up to 5
   * times per second, and when the attempt ends. Calls after the end of the attempt have no effect. Throws
   * INVALID_REQUEST for an invalid value.
   */
  get progress(): (progress: unknown) => void {
    return (progress) => this.writer.progress(progress);
  }

  /**
   * Adds a line to the log of this attempt, which keeps up to 1,000 lines and 128 KiB. A line is cut to 1,365
   * characters.
   */
  get log(): (line: string) => void {
    return (line) => this.writer.log(line);
  }
}
