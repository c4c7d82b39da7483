// The options of a queue that the cluster stores, and their form in requests and responses.
import { inspect } from 'node:util';
import {
  MAX_BACKLOG_RECORDS,
  MAX_RATE_WINDOW_MS,
  overflowFromWire,
  overflowPolicies,
  overflowToWire,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import type { DescribedQueueOutput, QueueOptions as WireOptions } from '@tidemark/messages';
import { requireInteger } from '../settings/argument-checks.ts';
import { durationMs, durationText, type Duration } from '../settings/duration.ts';
import {
  MAX_ATTEMPTS,
  requireJitter,
  retryPolicy,
  type JobRetryOptions,
  type RetryOptions,
} from './retries.ts';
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

/** Options that apply to all jobs and workers of the queue. An option that is left out keeps its value. */
export interface StoredQueueOptions extends JobRetryOptions {
  /** Limits how many attempts start, over all workers. Null removes the limit. */
  readonly rateLimit?: RateLimit | null | undefined;
  /**
   * Limits how many jobs run at the same time, over all workers and partitions. At least 1. Null removes the
   * limit.
   */
  readonly maxActive?: number | null | undefined;
  /** Limits how many jobs can wait. Null removes the limit. */
  readonly maxBacklog?: MaxBacklog | null | undefined;
  /** How long after `add` the ID of a finished job stays taken. Default: `'1h'`. */
  readonly deduplicationWindow?: Duration | undefined;
  /** How long the states, results and failures of jobs are kept. */
  readonly keepFinished?: KeepFinished | undefined;
}

export interface NewQueueOptions extends StoredQueueOptions {
  /**
   * Applies when the queue is created. Any number of workers can share a partition. Default: `num.partitions`
   * of the cluster.
   */
  readonly partitions?: number | undefined;
  /** Applies when the queue is created. Default: `default.replication.factor` of the cluster. */
  readonly replicationFactor?: number | undefined;
}

export interface QueueChanges extends StoredQueueOptions {
  /**
   * Pauses or resumes the queue. While it is paused, workers get no new jobs, but running jobs continue and
   * jobs can be added.
   */
  readonly paused?: boolean | undefined;
}

export interface QueueDescription {
  readonly name: string;
  /** The unique ID of the queue. A queue that is deleted and created again gets a new ID. */
  readonly id: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** The values that are in force. Durations are in ms. */
  readonly options: {
    readonly attempts: number;
    readonly backoff: number | readonly number[];
    readonly jitter: number;
    readonly rateLimit: { readonly max: number; readonly per: number } | null;
    readonly maxActive: number | null;
    readonly maxBacklog: MaxBacklog | null;
    readonly deduplicationWindow: number;
    readonly keepFinished: { readonly age: number; readonly bytes: number };
    readonly paused: boolean;
  };
}

const storedOptions = {
  attempts: true,
  backoff: true,
  jitter: true,
  rateLimit: true,
  maxActive: true,
  maxBacklog: true,
  deduplicationWindow: true,
  keepFinished: true,
} as const satisfies Record<keyof StoredQueueOptions, true>;

/** The names of the options for a new queue, in the form that `createPropertyCheck` takes. */
export const newQueueOptionNames = { ...storedOptions, partitions: true, replicationFactor: true } as const;
export const queueChangeNames = { ...storedOptions, paused: true } as const;

/** Converts the options that are set to their wire format. Throws INVALID_REQUEST for an invalid value. */
export function toWireOptions(options: QueueChanges): WireOptions {
  const { attempts, backoff, rateLimit, maxBacklog, deduplicationWindow, paused } = options;
  requireInteger('attempts', attempts, 1, MAX_ATTEMPTS);
  requireJitter(options.jitter);
  const { maxActive } = options;
  requireInteger('maxActive', maxActive ?? undefined, 1, 2 ** 31 - 1);
  if (paused !== undefined && typeof (paused as unknown) !== 'boolean')
    throw new TidemarkError('INVALID_REQUEST', `paused is ${inspect(paused)}; use true or false`);
  return {
    ...(attempts !== undefined && { attempts }),
    ...(backoff !== undefined && { backoff: toWireBackoff(backoff) }),
    ...(options.jitter !== undefined && { jitter: options.jitter }),
    ...(rateLimit !== undefined && { rateLimit: toWireRateLimit(rateLimit) }),
    ...(maxActive !== undefined && { maxActive: maxActive ?? 0 }),
    ...(maxBacklog !== undefined && { maxBacklog: toWireMaxBacklog(maxBacklog) }),
    ...(deduplicationWindow !== undefined && {
      deduplicationWindowMs: durationMs('deduplicationWindow', deduplicationWindow),
    }),
    ...(options.keepFinished !== undefined && { keepFinished: toWireKeepFinished(options.keepFinished) }),
    ...(paused !== undefined && { paused }),
  };
}

/** The fields of `EnsureQueueRequest` for the options. Throws INVALID_REQUEST. */
export function toWireDeclaration(options: NewQueueOptions) {
  const { partitions, replicationFactor } = options;
  requireInteger('partitions', partitions, 1, 2 ** 31 - 1);
  requireInteger('replicationFactor', replicationFactor, 1, 2 ** 15 - 1);
  return {
    options: toWireOptions(options),
    partitionCount: partitions ?? 0,
    replicationFactor: replicationFactor ?? 0,
  };
}

export function toQueueDescription(queue: DescribedQueueOutput): QueueDescription {
  const { attempts, backoff, rateLimit, maxBacklog, deduplicationWindowMs, paused } = queue.options!;
  const { jobs, bytes, overflow } = maxBacklog!;
  const kept = queue.options!.keepFinished!;
  const backlog = {
    ...(jobs > 0 && { jobs }),
    ...(bytes > 0 && { bytes }),
    overflow: overflowFromWire(overflow),
  };
  return {
    name: queue.queue,
    id: queue.queueId,
    partitions: queue.partitionCount,
    replicationFactor: queue.replicationFactor,
    options: {
      attempts: attempts!,
      backoff: backoff!.delaysMs.length > 0 ? backoff!.delaysMs : backoff!.initialMs,
      jitter: queue.options!.jitter!,
      rateLimit: rateLimit!.max > 0 ? { max: rateLimit!.max, per: rateLimit!.perMs } : null,
      maxActive: queue.options!.maxActive! > 0 ? queue.options!.maxActive! : null,
      maxBacklog: jobs > 0 || bytes > 0 ? backlog : null,
      deduplicationWindow: deduplicationWindowMs!,
      keepFinished: { age: kept.ageMs, bytes: kept.bytes },
      paused: paused!,
    },
  };
}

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
  requireInteger('rateLimit.max', max, 1, 2 ** 31 - 1);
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
