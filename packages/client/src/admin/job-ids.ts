// Finds and cancels the jobs of a queue by their IDs. A queue is a topic and the share group with the same name.
import { inspect } from 'node:util';
import { fixedBackoff, retry, Sleeper } from '@tidemark/async';
import { type Clock, failure, isFailure, TidemarkError, deadLetterTopicName } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import { JOB_ID_HEADER, validateJobId } from '@tidemark/record';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { JobLocation, StoredJob } from './job-types.ts';
import type { JobAdmin, Jobs } from './jobs.ts';
import { toDelayedJob } from './stored-jobs.ts';

/**
 * - `cancelled`: the job will not start again, and its ID is free.
 * - `active`: a worker has the job. Nothing was changed, so the job is repeated if it fails.
 * - `finished`: the job was completed or has become a dead letter. Its ID stays taken until the window has passed.
 * - `not-found`: no job has this ID. It was never added, was cancelled earlier, or is finished and its window has passed.
 */
export type CancelJobOutcome = 'cancelled' | 'active' | 'finished' | 'not-found';

export interface LocatedJob extends JobLocation {
  /** The job is a scheduled record. It gets another offset when it is due. */
  readonly isDelayed: boolean;
}

const OUTCOMES: Readonly<Record<string, CancelJobOutcome>> = {
  CANCEL_JOB_OUTCOME_CANCELLED: 'cancelled',
  CANCEL_JOB_OUTCOME_ACTIVE: 'active',
  CANCEL_JOB_OUTCOME_FINISHED: 'finished',
};

const DELIVERY_PAUSE_MS = 20;

/** Throws INVALID_REQUEST. */
export function requireJobId(id: unknown): void {
  const fault = typeof id === 'string' ? validateJobId(id) : `is ${inspect(id)}; pass a string`;
  if (fault !== undefined) throw new TidemarkError('INVALID_REQUEST', `the job ID ${fault}`);
}

export class JobIds {
  readonly #admin: JobAdmin;
  readonly #jobs: Jobs;
  readonly #calls: LeaderCalls;
  readonly #clock: Clock;
  readonly #timeoutMs: number;

  constructor(admin: JobAdmin, jobs: Jobs, calls: LeaderCalls, clock: Clock, timeoutMs: number) {
    this.#admin = admin;
    this.#jobs = jobs;
    this.#calls = calls;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  async find(topic: string, id: string): Promise<StoredJob | undefined> {
    const policy = { ...fixedBackoff(DELIVERY_PAUSE_MS), timeoutMs: this.#timeoutMs };
    const outcome = await retry(new Sleeper(this.#clock), policy, async () => {
      const job = await this.locate(topic, id);
      if (job?.isDelayed !== true) {
        return (job && (await this.#jobs.get(topic, { record: job }))) ?? this.#findDead(topic, id);
      }
      const [record] = await this.#admin.schedules.list(job, {
        fromOffset: job.offset,
        maxCount: 1,
        includeContent: true,
      });
      if (record?.offset === job.offset) return toDelayedJob(record, record.content!, record.deliverAtMs);
      const text = `job ${JSON.stringify(id)} is due, but its delivery to ${topic} has not finished`;
      return failure('REQUEST_TIMED_OUT', text);
    });
    if (isFailure(outcome)) throw TidemarkError.from(outcome);
    return outcome;
  }

  async locate(topic: string, id: string): Promise<LocatedJob | undefined> {
    requireJobId(id);
    const jobs = [{ topic, partition: 0, id }];
    const [result] = await this.#calls.call(
      jobs,
      (channel, _jobs, timeoutMs) => channel.unary(logService.FindJobs, { jobs }, { timeoutMs }),
      this.#timeoutMs,
    );
    const { topicId, job } = result!;
    return job === null
      ? undefined
      : { topic, topicId, partition: job.partition, offset: job.offset, isDelayed: job.delayed };
  }

  async cancel(topic: string, id: string): Promise<CancelJobOutcome> {
    for (;;) {
      const job = await this.locate(topic, id);
      if (job === undefined) return 'not-found';
      const jobs = [{ topic, topicId: job.topicId, partition: job.partition, offset: job.offset, id }];
      let attempts = 0;
      const [result] = await this.#calls.call(
        jobs,
        (channel, _jobs, timeoutMs) => {
          attempts += 1;
          return channel.unary(logService.CancelJobs, { jobs }, { timeoutMs });
        },
        this.#timeoutMs,
      );
      // The response to an earlier attempt may have been lost.
      const isRepeated = attempts > 1;
      if (result!.outcome === 'CANCEL_JOB_OUTCOME_CANCELLED_EARLIER')
        return isRepeated ? 'cancelled' : 'not-found';
      const outcome = OUTCOMES[result!.outcome];
      if (outcome !== undefined || !job.isDelayed) return outcome ?? 'not-found';
      // A new leader does not know which delayed jobs were cancelled. Otherwise, the job has become due.
      if (isRepeated && (await this.#admin.schedules.cancel(job)) === 'CANCELLED') return 'cancelled';
    }
  }

  /** Searches the dead-letter topic from its first open dead letter on. */
  async #findDead(queue: string, id: string): Promise<StoredJob | undefined> {
    const selectors = [`"${JOB_ID_HEADER}" = '${id.replaceAll("'", "''")}'`];
    let latest: StoredJob | undefined;
    for (const letters of await this.#admin.groups.deadLetterPartitions(queue, deadLetterTopicName(queue))) {
      const { offsets, endOffset } = await this.#admin.groups.listDeadLetters(letters, { maxCount: 1 });
      for (let fromOffset = offsets[0] ?? endOffset; fromOffset < endOffset;) {
        const { topic, partition } = letters;
        const found = await this.#admin.topics.searchRecords({
          topic,
          partition,
          fromOffset,
          endOffset,
          selectors,
        });
        for (const record of found.records) {
          const job = await this.#jobs.get(queue, { record });
          if (
            job !== undefined &&
            (latest?.record.partition === partition || job.ageMs <= (latest?.ageMs ?? Infinity))
          )
            latest = job;
        }
        fromOffset = found.nextOffset;
      }
    }
    return latest;
  }
}
