// Decides whether the brokers would still recognize an earlier attempt to add a job, for a call with
// `retry_age_ms`. A job ID is remembered for the queue's deduplication window, in all partitions. A retry ID
// is remembered for record.id.window.ms, in one partition.

import { fieldInRange, queueConfigs } from '@tidemark/api';
import { errorDetail, type ItemError } from '@tidemark/messages';
import type { QueueServiceContext } from './queue-gateway.ts';

/** The end of a window is left unused, because a request needs time to reach the leader and be checked. */
const MARGIN = { part: 1 / 4, maxMs: 10_000 };
/** The in-process clients can use an old number of partitions for this long (`metadata.max.age.ms`). */
const METADATA_AGE_MS = 300_000;

/** What identifies a job in the attempts to add it. */
export interface JobIdentity {
  /** The job is dropped if its ID is taken. That is not true of a debounced job. */
  readonly hasUniqueId: boolean;
  readonly hasRecordId: boolean;
}

export class RetryWindow {
  readonly #ageMs: number;
  #jobIdMs = Infinity;
  #recordIdMs = Infinity;

  /** Throws INVALID_REQUEST if `ageMs` is negative. */
  constructor(context: QueueServiceContext, queue: string, ageMs: number) {
    this.#ageMs = fieldInRange('retry_age_ms', ageMs, 1, Number.MAX_SAFE_INTEGER) ?? 0;
    if (ageMs === 0) return;
    const { topic, group } = queueConfigs(context, queue);
    // After partitions were added, the retry could go to a partition that has never seen the job.
    const hasGrown = context.queueGateway.growth.hasGrownWithin(queue, ageMs + METADATA_AGE_MS);
    this.#jobIdMs = usableMs(group.get('share.deduplication.window.ms'));
    this.#recordIdMs = hasGrown ? 0 : usableMs(topic.get('record.id.window.ms'));
  }

  /**
   * Returns for how long the job may still be sent. It is Infinity in a first attempt, and 0 if it is too
   * late.
   */
  leftMs({ hasUniqueId, hasRecordId }: JobIdentity): number {
    if (this.#ageMs === 0) return Infinity;
    const windowMs = Math.max(hasUniqueId ? this.#jobIdMs : 0, hasRecordId ? this.#recordIdMs : 0);
    return Math.max(0, windowMs - this.#ageMs);
  }

  /** The error of a job that has no time left. It names no setting's value, which the caller may not read. */
  get refusal(): ItemError {
    const text = `retry_age_ms is ${this.#ageMs}, and the brokers might not recognize an earlier attempt any more, which may or may not have stored the job. They remember a retry_id for record.id.window.ms unless partitions were added, and an id or a flow for the queue's deduplication window`;
    return { ...errorDetail('REQUEST_TIMED_OUT', text), retriable: false };
  }
}

const usableMs = (windowMs: number): number =>
  Math.floor(windowMs - Math.min(windowMs * MARGIN.part, MARGIN.maxMs));
