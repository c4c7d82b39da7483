// The queue options that have several parts: their public types, their checks and their form in messages.
import { inspect } from 'node:util';
import {
  MAX_BACKLOG_RECORDS,
  MAX_RATE_WINDOW_MS,
  overflowFromWire,
  overflowPolicies,
  overflowToWire,
  type CompoundQueueOption,
} from '@tidemark/config';
import { MAX_INT32, TidemarkError } from '@tidemark/core';
import type { QueueOptions as WireOptions, QueueOptionsOutput } from '@tidemark/messages';
import { requireInteger } from '../settings/argument-checks.ts';
import { durationMs, durationText, type Duration } from '../settings/duration.ts';
import { retryPolicy, type RetryOptions } from './retries.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';

/** At most `max` attempts start within any period of `per`, over all workers and partitions. */
export interface RateLimit {
  /** The number of attempts that may start in each period. At least 1. */
  readonly max: number;
  /** The length of the period, from 1 ms to 7 days. */
  readonly per: Duration;
}

/**
 * Limits the waiting and retrying jobs of a queue, over all partitions. Give `jobs`, `bytes` or both.
 * Transactions and delayed jobs can exceed the limit. See docs/reference/queues.md#bounded-queues.
 */
export interface MaxBacklog {
  /** Maximum number of waiting and retrying jobs, from 1 to 5,000,000. */
  readonly jobs?: number | undefined;
  /** Maximum total size of the jobs' keys and serialized data, in bytes. At least 1. */
  readonly bytes?: number | undefined;
  /**
   * `'reject'`, the default: `add` waits for space, and fails after the `sendTimeout` of `connect`.
   * `'dead-letter'`: the oldest jobs become dead.
   */
  readonly overflow?: 'reject' | 'dead-letter' | undefined;
}

/**
 * Retention of the queue's event log, which holds the results and failures of jobs. When either limit is
 * reached, the oldest events are deleted, a quarter at a time. An omitted limit takes its default.
 */
export interface KeepFinished {
  /** How long events are kept. At least 1 s. Default: `'1d'`. */
  readonly age?: Duration | undefined;
  /**
   * Maximum size of the event log, at least 1 MiB. Default: 256 MiB. A completed job takes about 100 bytes
   * plus the size of its result.
   */
  readonly bytes?: number | undefined;
}

export interface CompoundQueueOptions extends Pick<RetryOptions, 'backoff'> {
  /** Limits how many attempts start, over all workers. Null removes the limit. */
  readonly rateLimit?: RateLimit | null | undefined;
  /** Limits how many jobs can wait. Null removes the limit. */
  readonly maxBacklog?: MaxBacklog | null | undefined;
  /** How long the states, results and failures of jobs are kept. */
  readonly keepFinished?: KeepFinished | undefined;
}

export interface CompoundQueueValues {
  readonly backoff: number | readonly number[];
  readonly rateLimit: { readonly max: number; readonly per: number } | null;
  readonly maxBacklog: MaxBacklog | null;
  readonly keepFinished: { readonly age: number; readonly bytes: number };
}

/** @internal */
export const compoundConversions: {
  readonly [Name in CompoundQueueOption]: {
    toWire(value: Exclude<CompoundQueueOptions[Name], undefined>): WireOptions[Name];
    fromWire(value: NonNullable<QueueOptionsOutput[Name]>): CompoundQueueValues[Name];
  };
} = {
  backoff: {
    toWire: toWireBackoff,
    fromWire: ({ initialMs, delaysMs }) => (delaysMs.length > 0 ? delaysMs : initialMs),
  },
  rateLimit: {
    toWire: toWireRateLimit,
    fromWire: ({ max, perMs }) => (max > 0 ? { max, per: perMs } : null),
  },
  maxBacklog: {
    toWire: toWireMaxBacklog,
    fromWire: ({ jobs, bytes, overflow }) =>
      jobs > 0 || bytes > 0
        ? { ...(jobs > 0 && { jobs }), ...(bytes > 0 && { bytes }), overflow: overflowFromWire(overflow) }
        : null,
  },
  keepFinished: { toWire: toWireKeepFinished, fromWire: ({ ageMs, bytes }) => ({ age: ageMs, bytes }) },
};

function toWireBackoff(backoff: RetryOptions['backoff']) {
  const policy = retryPolicy(backoff);
  return policy.kind === 'list' ? { delaysMs: [...policy.delaysMs] } : { initialMs: policy.firstMs };
}

const keepFinishedOptions = createPropertyCheck<KeepFinished>(
  { age: true, bytes: true },
  { count: 'finished jobs are limited by age and bytes, not by their number' },
);

function toWireKeepFinished(limit: KeepFinished) {
  // JavaScript callers may pass anything.
  const given: unknown = limit;
  if (typeof given !== 'object' || given === null)
    throw new TidemarkError(
      'INVALID_REQUEST',
      `keepFinished is ${inspect(limit)}; use for example { age: '7d' }`,
    );
  requireKnownProperties('keepFinished', keepFinishedOptions, limit);
  const { age, bytes } = limit;
  requireInteger('keepFinished.bytes', bytes, 1024 * 1024, Number.MAX_SAFE_INTEGER);
  const ageMs = age === undefined ? 0 : durationMs('keepFinished.age', age);
  if (age !== undefined && ageMs < 1_000)
    throw new TidemarkError(
      'INVALID_REQUEST',
      `keepFinished.age is ${durationText(age)}; it must be at least 1s`,
    );
  return { ageMs, bytes: bytes ?? 0 };
}

const rateLimitOptions = createPropertyCheck<RateLimit>({ max: true, per: true }, { duration: 'use per' });

function toWireRateLimit(limit: RateLimit | null) {
  if (limit === null) return {};
  // JavaScript callers may pass anything.
  const given: unknown = limit;
  if (typeof given === 'object') requireKnownProperties('rateLimit', rateLimitOptions, limit);
  const { max, per } = (given ?? {}) as Partial<RateLimit>;
  if (max === undefined || per === undefined) {
    const text = `rateLimit is ${inspect(limit)}; use for example { max: 100, per: '1s' }, or null for no limit`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  requireInteger('rateLimit.max', max, 1, MAX_INT32);
  const perMs = durationMs('rateLimit.per', per);
  if (perMs < 1 || perMs > MAX_RATE_WINDOW_MS)
    throw new TidemarkError(
      'INVALID_REQUEST',
      `rateLimit.per is ${durationText(per)}; it must be from 1ms to 7d`,
    );
  return { max, perMs };
}

const maxBacklogOptions = createPropertyCheck<MaxBacklog>(
  { jobs: true, bytes: true, overflow: true },
  { records: 'use jobs', max: 'use jobs' },
);

function toWireMaxBacklog(limit: MaxBacklog | null) {
  if (limit === null) return {};
  // JavaScript callers may pass anything.
  if (typeof (limit as unknown) === 'object') requireKnownProperties('maxBacklog', maxBacklogOptions, limit);
  const { jobs, bytes, overflow } = (limit as MaxBacklog | undefined) ?? {};
  if (jobs === undefined && bytes === undefined) {
    const text = `maxBacklog is ${inspect(limit)}; use for example { jobs: 10000 }, or null for no limit`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  requireInteger('maxBacklog.jobs', jobs, 1, MAX_BACKLOG_RECORDS);
  requireInteger('maxBacklog.bytes', bytes, 1, Number.MAX_SAFE_INTEGER);
  if (overflow !== undefined && !overflowPolicies.includes(overflow)) {
    const text = `maxBacklog.overflow is ${inspect(overflow)}; use 'reject' or 'dead-letter'`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  return { jobs: jobs ?? 0, bytes: bytes ?? 0, overflow: overflowToWire(overflow) };
}
