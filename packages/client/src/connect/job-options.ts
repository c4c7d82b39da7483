// The options that give a single job a name, or override the retry settings of its queue.
import { inspect } from 'node:util';
import { TidemarkError } from '@tidemark/core';
import { jobOptionHeaders, MAX_JOB_NAME_BYTES, type RecordHeader } from '@tidemark/record';
import { requireInteger } from '../settings/argument-checks.ts';
import type { Duration } from '../settings/duration.ts';
import {
  jobDurationMs,
  MAX_ATTEMPTS,
  requireJitter,
  retryPolicy,
  type JobRetryOptions,
} from '../jobs/retries.ts';

/** Options of a single job. `attempts`, `backoff` and `jitter` default to the values of the queue. */
export interface JobOptions extends JobRetryOptions {
  /** Tells handlers and operators what kind of job it is. 1 to 256 bytes. */
  readonly name?: string | undefined;
  /**
   * The time limit of each attempt. When it passes, the attempt fails and `job.signal` is aborted. From 1 ms
   * to 7 days. Default: the worker's `maxProcessingTime`.
   */
  readonly timeout?: Duration | undefined;
}

export const jobOptionNames = {
  name: true,
  attempts: true,
  backoff: true,
  jitter: true,
  timeout: true,
} as const;

/** Converts job options to record headers. Throws INVALID_REQUEST for an invalid option. */
export function toJobHeaders({ name, attempts, backoff, jitter, timeout }: JobOptions): RecordHeader[] {
  const isPlain = name === undefined && attempts === undefined && backoff === undefined;
  if (isPlain && jitter === undefined && timeout === undefined) return [];
  if (
    name !== undefined &&
    (typeof name !== 'string' || name === '' || Buffer.byteLength(name) > MAX_JOB_NAME_BYTES)
  ) {
    const given = inspect(name, { maxStringLength: 40 });
    throw new TidemarkError(
      'INVALID_REQUEST',
      `name is ${given}; use text of 1 to ${MAX_JOB_NAME_BYTES} bytes`,
    );
  }
  requireInteger('attempts', attempts, 1, MAX_ATTEMPTS);
  requireJitter(jitter);
  const timeoutMs = timeout === undefined ? undefined : jobDurationMs('timeout', timeout);
  if (timeoutMs === 0)
    throw new TidemarkError('INVALID_REQUEST', "timeout is 0; use a longer time, such as '30s'");
  const policy = backoff === undefined ? undefined : retryPolicy(backoff);
  return jobOptionHeaders({ name, attempts, backoff: policy, jitter, timeoutMs });
}

/** The options that `add` and the jobs of a flow have in common. */
export const addOptionNames = {
  ...jobOptionNames,
  id: true,
  revision: true,
  key: true,
  routingKey: true,
  headers: true,
  delay: true,
  at: true,
  priority: true,
} as const;
