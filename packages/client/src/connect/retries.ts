// How queues and processors of topics repeat a failed attempt.
import type { RetryPolicy } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { durationMs, durationText, type Duration } from './duration.ts';

export interface RetryOptions {
  /** How often the handler is called before the job or record becomes a dead letter. From 1 to 100. Default: 5. */
  readonly attempts?: number | undefined;
  /**
   * The delay after the first failure, which doubles with each further one, up to an hour. Or a list of delays, whose last one repeats. Each delay
   * is at most 7 days. Default: `'10s'`.
   */
  readonly backoff?: Duration | readonly Duration[] | undefined;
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

export const MAX_ATTEMPTS = 100;
const HOUR_MS = 3_600_000;
const MAX_DELAY_MS = 7 * 24 * HOUR_MS;

/** Throws INVALID_REQUEST. */
export function retryPolicy(backoff: RetryOptions['backoff'] = '10s'): RetryPolicy {
  if (!Array.isArray(backoff)) {
    const firstMs = delayMs(backoff as Duration);
    return { kind: 'backoff', firstMs, multiplier: 2, maxMs: Math.max(firstMs, HOUR_MS) };
  }
  if (backoff.length > 0 && backoff.length <= MAX_ATTEMPTS)
    return { kind: 'list', delaysMs: backoff.map(delayMs) };
  throw new TidemarkError(
    'INVALID_REQUEST',
    `backoff has ${backoff.length} delays; use 1 to ${MAX_ATTEMPTS}`,
  );
}

function delayMs(delay: Duration): number {
  const ms = durationMs('backoff', delay);
  if (ms <= MAX_DELAY_MS) return ms;
  throw new TidemarkError('INVALID_REQUEST', `backoff is ${durationText(delay)}, above the maximum of 7d`);
}
