// How queues and processors of topics repeat a failed attempt.
import { inspect } from 'node:util';
import { doublingRetryPolicy, type RetryPolicy } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { MAX_JOB_ATTEMPTS, MAX_JOB_DURATION_MS } from '@tidemark/record';
import { durationMs, durationText, type Duration } from '../settings/duration.ts';

export interface RetryOptions {
  /**
   * How often the handler is called before the job or record becomes a dead letter. From 1 to 100.
   * Default: 5.
   */
  readonly attempts?: number | undefined;
  /**
   * The delay after the first failure, which doubles with each further one, up to an hour. Or a list of
   * delays, whose last one repeats. Each delay is at most 7 days. Default: `'10s'`.
   */
  readonly backoff?: Duration | readonly Duration[] | undefined;
}

export interface JobRetryOptions extends RetryOptions {
  /**
   * From 0 to 1. Each backoff is shortened by a random part of up to this fraction, which spreads the retries
   * of jobs that fail together. Default: 0.
   */
  readonly jitter?: number | undefined;
}

/**
 * A handler throws it if another attempt cannot help. The job or record becomes a dead letter at once.
 *
 * @example
 * tidemark.queue<{ to: string }>('emails').process(({ data }) => {
 *   if (!data.to.includes('@')) throw new UnrecoverableError(`invalid address: ${data.to}`);
 * });
 */
export class UnrecoverableError extends Error {
  override readonly name = 'UnrecoverableError';
}

/**
 * A handler throws it to fail the attempt and choose the delay until the next one, up to 7 days. After the
 * last attempt, the job or record becomes a dead letter. From a deserializer, it works like `Postpone`.
 *
 * @example
 * tidemark.queue<{ url: string }>('webhooks').process(async ({ data }) => {
 *   const response = await fetch(data.url, { method: 'POST' });
 *   if (response.status === 503) throw new RetryAfter('30s', { cause: response.statusText });
 * });
 */
export class RetryAfter extends Error {
  override readonly name = 'RetryAfter';
  /** The delay until the next attempt. */
  readonly delayMs: number;

  /** @param delay From 0 to 7 days. Any other value throws INVALID_REQUEST. */
  constructor(delay: Duration, options?: ErrorOptions) {
    super(`retry after ${durationText(delay)}`, options);
    this.delayMs = jobDurationMs('the delay of RetryAfter', delay);
  }
}

/**
 * A handler or deserializer throws it to get the job or record again after a delay of up to 7 days. That is
 * no failure, and uses no attempt. A record's partition waits meanwhile.
 *
 * @example
 * tidemark.queue<{ url: string }>('exports').process(async ({ data }) => {
 *   if ((await fetch(data.url)).status === 202) throw new Postpone('1m');
 * });
 */
export class Postpone extends Error {
  override readonly name = 'Postpone';
  /** The delay until the job or record is handled again. */
  readonly delayMs: number;

  /** @param delay From 0 to 7 days. Any other value throws INVALID_REQUEST. */
  constructor(delay: Duration, options?: ErrorOptions) {
    super(`postponed by ${durationText(delay)}`, options);
    this.delayMs = jobDurationMs('the delay of Postpone', delay);
  }
}

export const MAX_ATTEMPTS = MAX_JOB_ATTEMPTS;

/** Converts the `backoff` option to a retry policy. Throws INVALID_REQUEST if it is invalid. */
export function retryPolicy(backoff: RetryOptions['backoff'] = '10s'): RetryPolicy {
  // Give a helpful error for BullMQ's form, `{ type, delay }`.
  if (typeof backoff === 'object' && 'type' in Object(backoff))
    throw new TidemarkError(
      'INVALID_REQUEST',
      `backoff is ${inspect(backoff)}; use a delay that doubles, such as '10s', or a list of fixed delays, such as ['10s']`,
    );
  const delayMs = (delay: Duration): number => jobDurationMs('backoff', delay);
  if (!Array.isArray(backoff)) return doublingRetryPolicy(delayMs(backoff as Duration));
  if (backoff.length > 0 && backoff.length <= MAX_ATTEMPTS)
    return { kind: 'list', delaysMs: backoff.map(delayMs) };
  throw new TidemarkError(
    'INVALID_REQUEST',
    `backoff has ${backoff.length} delays; use 1 to ${MAX_ATTEMPTS}`,
  );
}

/** Throws INVALID_REQUEST unless `jitter` is undefined or a number from 0 to 1. */
export function requireJitter(jitter: unknown): void {
  if (jitter === undefined || (typeof jitter === 'number' && jitter >= 0 && jitter <= 1)) return;
  throw new TidemarkError('INVALID_REQUEST', `jitter is ${inspect(jitter)}; use a number from 0 to 1`);
}

/** Converts a duration to ms. Throws INVALID_REQUEST if it is invalid or longer than 7 days. */
export function jobDurationMs(option: string, duration: Duration): number {
  const ms = durationMs(option, duration);
  if (ms <= MAX_JOB_DURATION_MS) return ms;
  throw new TidemarkError(
    'INVALID_REQUEST',
    `${option} is ${durationText(duration)}, above the maximum of 7d`,
  );
}
