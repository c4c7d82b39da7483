// The backlog limit of a queue, as settings of its group.
import { inspect } from 'node:util';
import {
  BACKLOG_MAX_BYTES_CONFIG,
  BACKLOG_MAX_RECORDS_CONFIG,
  BACKLOG_OVERFLOW_CONFIG,
  MAX_BACKLOG_RECORDS,
  overflowPolicies,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { requireInteger } from './argument-checks.ts';
import type { ProvisionedConfigs } from './provisioner.ts';

/**
 * Limits the waiting and retrying jobs of a queue, over all partitions. Give `jobs`, `bytes` or both. Transactions and delayed jobs can exceed
 * the limit. See docs/reference/bounded-queues.md.
 */
export interface MaxBacklog {
  /** From 1 to 5,000,000. */
  readonly jobs?: number | undefined;
  /** The size of the jobs' keys and serialized data, from 1. */
  readonly bytes?: number | undefined;
  /** `'reject'`, the default: `add` waits for space, and fails after the `sendTimeout` of `connect`. `'dead-letter'`: the oldest jobs become dead. */
  readonly overflow?: 'reject' | 'dead-letter' | undefined;
}

const maxBacklogOptions = createPropertyCheck<MaxBacklog>(
  { jobs: true, bytes: true, overflow: true },
  { records: 'use jobs', max: 'use jobs' },
);

/** Null removes the limit. Throws INVALID_REQUEST. */
export function maxBacklogSettings(limit: MaxBacklog | null): ProvisionedConfigs {
  // JavaScript callers may pass anything.
  const given: unknown = limit;
  if (limit !== null && typeof given === 'object')
    requireKnownProperties('maxBacklog', maxBacklogOptions, limit);
  const { jobs, bytes, overflow } = limit ?? {};
  if (limit !== null && jobs === undefined && bytes === undefined) {
    const text = `maxBacklog is ${inspect(limit)}; use for example { jobs: 10000 }, or null for no limit`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  requireInteger('maxBacklog.jobs', jobs, 1, MAX_BACKLOG_RECORDS);
  requireInteger('maxBacklog.bytes', bytes, 1, Number.MAX_SAFE_INTEGER);
  if (overflow !== undefined && !overflowPolicies.includes(overflow)) {
    throw new TidemarkError(
      'INVALID_REQUEST',
      `maxBacklog.overflow is ${inspect(overflow)}; use 'reject' or 'dead-letter'`,
    );
  }
  return {
    [BACKLOG_MAX_RECORDS_CONFIG]: jobs?.toString() ?? null,
    [BACKLOG_MAX_BYTES_CONFIG]: bytes?.toString() ?? null,
    [BACKLOG_OVERFLOW_CONFIG]: overflow ?? null,
  };
}
