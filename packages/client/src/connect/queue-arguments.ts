// What applications pass to a `Queue`: the types of the options, their checks with hints for users of BullMQ,
// and the record that a job's data and options become.
import { TidemarkError } from '@tidemark/core';
import { JOB_ID_HEADER, jobOptionHeaders, MAX_JOB_REVISION, validateNewJobId } from '@tidemark/record';
import { requireJobId } from '../jobs/job-ids.ts';
import type { ListJobsOptions } from '../jobs/jobs.ts';
import { newQueueOptionNames, type NewQueueOptions } from '../jobs/queue-options.ts';
import { createPropertyCheck, type PropertyCheck } from '../settings/option-checks.ts';
import { requireInteger } from '../settings/argument-checks.ts';
import type { DataFormat, FormatOptions } from './data-format.ts';
import { debounced } from './debounce.ts';
import type { Duration } from '../settings/duration.ts';
import { addOptionNames, jobOptionNames, toJobHeaders, type JobOptions } from './job-options.ts';
import { toProducerRecord, type SendOptions } from './record-options.ts';
import type { TimeLimitOptions } from './time-limit.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/**
 * Options of a queue. All except `serializer` and `deserializer` are stored in the cluster when the process
 * first adds or processes jobs.
 *
 * The most recent change of an option wins. Restarting with unchanged code does not undo an operator's
 * change, and an older process does not undo the change of a newer one.
 */
export interface QueueOptions<T> extends NewQueueOptions, FormatOptions<T> {}

export interface AddOptions extends SendOptions, JobOptions {
  /**
   * The priority of the job, from 0 to 9. Higher priorities run first. Each broker orders only the jobs of
   * the partitions that it leads. Default: 4.
   */
  readonly priority?: number | undefined;
  /**
   * The ID of the job, of 1 to 256 bytes. The job is dropped as a duplicate if a job with this ID is
   * unfinished, or was added within the queue's `deduplicationWindow`. Default: an ID derived from the job's
   * position in the log.
   */
  readonly id?: string | undefined;
  /**
   * Lets you reuse an `id`. The job is added if all earlier jobs with this ID have lower revisions and have
   * ended, or are completed by the same `transaction`. Otherwise it is dropped as a duplicate, so the call is
   * safe to retry. From 0 to 2^31 - 1. Default: 0.
   */
  readonly revision?: number | undefined;
  /**
   * Delays the job by this time, and replaces a job with the same `id` that is not running. So after a burst
   * of calls, the latest data always runs. `key` defaults to the ID, which makes the new job wait for a
   * running one. That job is not retried if it fails.
   *
   * Requires `id`, and cannot be combined with `delay`, `at`, `revision` or `transaction`.
   */
  readonly debounce?: Duration | undefined;
}

export interface CronOptions
  extends Pick<AddOptions, 'headers' | 'key' | 'priority' | 'routingKey'>, JobOptions {
  /** The time zone of the cron expression, as an IANA name such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined;
}

export interface QueueRequestOptions extends Pick<AddOptions, 'headers' | 'key' | 'priority' | 'routingKey'> {
  /** How long to wait for the result. Default: `'30s'`. */
  readonly timeout?: Duration | undefined;
}

export interface ProcessOptions extends TimeLimitOptions {
  /** How many jobs this worker runs at the same time. At least 1. Default: 1. */
  readonly concurrency?: number | undefined;
}

const PER_QUEUE = 'set it for the whole queue, in tidemark.queue(name, options)';
const NO_REMOVAL = 'use keepFinished of the queue; dead jobs stay until discard()';
export const NAME_IS_OPTION = 'the name of a job is an option; call add(data, { name })';
export const queueOptions = createPropertyCheck<QueueOptions<never>>(
  { ...newQueueOptionNames, serializer: true, deserializer: true },
  {
    limiter: 'use rateLimit',
    maxLength: 'use maxBacklog',
    deadLetterTopic:
      'the dead jobs of a queue are always in NAME-dead; bind another queue to that topic to collect them',
    connection: 'pass the addresses of the brokers to connect()',
    defaultJobOptions: 'set attempts and backoff directly in the options of the queue',
    timeout: 'set it for a job in add(data, options), or set maxProcessingTime in process(handler, options)',
    concurrency: 'set it in process(handler, options), or use maxActive for all workers together',
  },
);
export const addOptions = createPropertyCheck<AddOptions>(
  { ...addOptionNames, debounce: true, transaction: true },
  {
    repeat: 'use cron()',
    parent: 'use tidemark.addFlow()',
    children: 'use tidemark.addFlow()',
    jobId: 'use id',
    deduplication: 'use id with debounce, or with deduplicationWindow of the queue',
    group: 'use key',
    removeOnComplete: NO_REMOVAL,
    removeOnFail: NO_REMOVAL,
  },
);
export const cronOptions = createPropertyCheck<CronOptions>(
  { ...jobOptionNames, headers: true, key: true, priority: true, routingKey: true, timeZone: true },
  { tz: 'use timeZone' },
);
export const requestOptions = createPropertyCheck<QueueRequestOptions>({
  headers: true,
  key: true,
  priority: true,
  routingKey: true,
  timeout: true,
});
export const listOptions = createPropertyCheck<ListJobsOptions>({ limit: true, after: true, maxBytes: true });
export const processOptions = createPropertyCheck<ProcessOptions>(
  { concurrency: true, maxProcessingTime: true },
  {
    limiter: `use rateLimit, and ${PER_QUEUE}`,
    rateLimit: PER_QUEUE,
    maxActive: PER_QUEUE,
    attempts: PER_QUEUE,
    backoff: PER_QUEUE,
  },
);

/**
 * Checks the options of `add` when the data is a string. The caller may be using BullMQ's `add(name, data)`,
 * so the error gets a hint.
 */
export const addOptionsAfterText: PropertyCheck = (given) => {
  const problem = addOptions(given);
  return problem && `${problem} (${NAME_IS_OPTION})`;
};

/** Builds the record of a job. Throws INVALID_REQUEST or INVALID_RECORD. */
export function toJobRecord<T>(
  queue: string,
  format: DataFormat<T>,
  data: T,
  options: AddOptions,
): BufferedWrite['record'] {
  const { priority, id, revision } = options;
  requireInteger('priority', priority, 0, 9);
  const added = toJobHeaders(options);
  if (priority !== undefined) added.push({ key: 'JMSPriority', value: Buffer.from(`${priority}`) });
  if (id !== undefined) {
    requireJobId(id, validateNewJobId);
    added.push({ key: JOB_ID_HEADER, value: Buffer.from(id) });
  }
  if (revision !== undefined) {
    requireInteger('revision', revision, 0, MAX_JOB_REVISION);
    if (id === undefined)
      throw new TidemarkError('INVALID_REQUEST', 'revision needs an id, which names the job to follow');
    added.push(...jobOptionHeaders({ revision }));
  }
  const sent = options.debounce === undefined ? options : debounced(options, added);
  return toProducerRecord(queue, format.encode(data), sent, added);
}
