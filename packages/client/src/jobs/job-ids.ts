// Finds and cancels the jobs of a queue by their IDs. A queue is a topic and the share group with the same
// name.
import { inspect } from 'node:util';
import { fixedBackoff, retry, sleep, Sleeper } from '@tidemark/async';
import { type Clock, failure, isFailure, TidemarkError, deadLetterTopicName } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import {
  DEAD_LETTER_HEADER_PREFIX,
  DERIVED_JOB_ID_HEADER,
  JOB_ID_HEADER,
  parseDerivedJobId,
  validateJobId,
} from '@tidemark/record';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import { JobLocator, type LocatedJob } from './job-locator.ts';
import type { JobLocation, StoredJob } from './job-types.ts';
import type { JobAdmin, Jobs } from './jobs.ts';
import { toDelayedJob } from './stored-jobs.ts';

/**
 * The result of cancelling a job:
 * - `cancelled`: the job will not start again or complete, and its ID is free. If a handler is running, its
 *   signal is aborted.
 * - `finished`: the job was completed or has become a dead letter. Its ID stays taken until the
 *   `deduplicationWindow` has passed.
 * - `not-found`: no job has this ID. The job was never added, was cancelled earlier, or is finished and its
 *   `deduplicationWindow` has passed.
 */
export type CancelJobOutcome = 'cancelled' | 'finished' | 'not-found';

const OUTCOMES: Readonly<Record<string, CancelJobOutcome>> = {
  CANCEL_JOB_OUTCOME_CANCELLED: 'cancelled',
  CANCEL_JOB_OUTCOME_FINISHED: 'finished',
};

const DELIVERY_PAUSE_MS = 20;
/**
 * How long to wait for a dead letter to be written. If it takes longer, the writing of dead letters is
 * probably paused.
 */
const DEAD_LETTER_MS = 2_000;

/** Throws INVALID_REQUEST unless `id` is a valid job ID. */
export function requireJobId(id: unknown, validate = validateJobId): void {
  const fault = typeof id === 'string' ? validate(id) : `is ${inspect(id)}; pass a string`;
  if (fault !== undefined) throw new TidemarkError('INVALID_REQUEST', `the job ID ${fault}`);
}

export class JobIds {
  readonly #admin: JobAdmin;
  readonly #jobs: Jobs;
  readonly #locator: JobLocator;
  readonly #calls: LeaderCalls;
  readonly #clock: Clock;
  readonly #timeoutMs: number;

  constructor(context: AdminContext, admin: JobAdmin, jobs: Jobs) {
    this.#admin = admin;
    this.#jobs = jobs;
    this.#locator = new JobLocator(context, admin);
    this.#calls = context.leaders;
    this.#clock = context.wiring.clock;
    this.#timeoutMs = context.settings.apiTimeoutMs;
  }

  async findUnfinished(topic: string, id: string): Promise<StoredJob | undefined> {
    const policy = { ...fixedBackoff(DELIVERY_PAUSE_MS), timeoutMs: this.#timeoutMs };
    /**
     * The offset at which the previous attempt located the job but could not list it. A second miss at this
     * offset ends the retries, because a record that the queue's filter skips holds its ID but is never
     * listed.
     */
    let unlistedOffset: number | undefined;
    const outcome = await retry(new Sleeper(this.#clock), policy, async () => {
      const job = await this.locate(topic, id);
      if (job === undefined || job.isFinished) return undefined;
      if (!job.isDelayed) {
        // If the job has ended since it was located, it is not found here. The retry then locates it again,
        // which waits for its final event.
        const found = await this.#jobs.get(topic, { record: job });
        if (found !== undefined || job.offset === unlistedOffset) return found;
        unlistedOffset = job.offset;
        return failure('REQUEST_TIMED_OUT', `job ${JSON.stringify(id)} keeps changing its state`);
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
    return this.#locator.locate(topic, id);
  }

  async cancel(topic: string, id: string): Promise<CancelJobOutcome> {
    for (;;) {
      const job = await this.locate(topic, id);
      if (job === undefined) return 'not-found';
      if (job.topic !== topic) {
        if (job.isFinished) return 'finished';
        const text = `job ${id} is in the bound topic ${job.topic}, whose jobs cannot be cancelled: skip its record with "tidemark group skip"`;
        throw new TidemarkError('INVALID_REQUEST', text);
      }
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
      // After a retry, "cancelled earlier" may refer to this call's own first attempt, whose response was
      // lost.
      const isRepeated = attempts > 1;
      if (result!.outcome === 'CANCEL_JOB_OUTCOME_CANCELLED_EARLIER')
        return isRepeated ? 'cancelled' : 'not-found';
      const outcome = OUTCOMES[result!.outcome];
      if (outcome !== 'cancelled' && (await this.#hasSuccessor(topic, id, job))) continue;
      if (outcome !== undefined || !job.isDelayed) return outcome ?? 'not-found';
      // The delayed job was not found. An earlier attempt may have cancelled it, which a new leader does not
      // know, so check the scheduled record. Otherwise the job has become due, and the loop locates it again.
      if (isRepeated && (await this.#admin.schedules.cancel(job)) === 'CANCELLED') return 'cancelled';
    }
  }

  /**
   * Whether `job` was unfinished when it was located, and a different unfinished job (its successor) now
   * holds the ID.
   */
  async #hasSuccessor(queue: string, id: string, job: LocatedJob): Promise<boolean> {
    if (job.isFinished || job.isDelayed || parseDerivedJobId(id) !== undefined) return false;
    const now = await this.locate(queue, id);
    return now?.isFinished === false && (now.partition !== job.partition || now.offset !== job.offset);
  }

  /**
   * Waits until the dead job at `record` is no longer listed in its original topic, which happens once its
   * dead letter is stored, and then returns undefined. Returns the job if it is not dead or is still listed
   * after the timeout.
   */
  async awaitDeadLetter(queue: string, record: JobLocation): Promise<StoredJob | undefined> {
    const deadlineMs = this.#clock.monotonicMs() + DEAD_LETTER_MS;
    for (;;) {
      const job = await this.#jobs.get(queue, { record });
      if (job?.state !== 'dead' || this.#clock.monotonicMs() >= deadlineMs) return job;
      await sleep(this.#clock, DELIVERY_PAUSE_MS);
    }
  }

  /**
   * Returns the most recent dead job with this ID. Searches each partition of the dead-letter topic from the
   * first dead letter that was neither resent nor discarded.
   */
  async findDead(queue: string, id: string): Promise<StoredJob | undefined> {
    const selectors = [deadLetterSelector(id)];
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
            job?.id === id &&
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

/**
 * Builds a search selector for the dead letters of a job. The selector can also match other jobs, so the
 * caller must compare the IDs.
 */
function deadLetterSelector(id: string): string {
  const derived = parseDerivedJobId(id);
  if (derived === undefined) return `"${JOB_ID_HEADER}" = '${id.replaceAll("'", "''")}'`;
  return `"${DEAD_LETTER_HEADER_PREFIX}offset" = '${derived.offset}' OR "${DERIVED_JOB_ID_HEADER}" LIKE '%${id}'`;
}
