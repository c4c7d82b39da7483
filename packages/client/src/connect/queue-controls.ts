// Pausing a queue and limiting its rate. Both are settings of its group, which the brokers enforce.
import { inspect } from 'node:util';
import { sleep } from '@tidemark/async';
import {
  MAX_RATE_WINDOW_MS,
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { MAX_PREFETCH_WAIT_MS } from '../queue/job-prefetch-window.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { requireInteger } from './argument-checks.ts';
import { durationMs, type Duration } from './duration.ts';
import type { Provisioner, ProvisionedConfigs } from './provisioner.ts';
import type { SharedClients } from './shared-clients.ts';

/** At most `max` attempts start within any period of `per`, over all workers and partitions. */
export interface RateLimit {
  /** From 1. */
  readonly max: number;
  /** From 1 ms to 7 days. */
  readonly per: Duration;
}

const rateLimitOptions = createPropertyCheck<RateLimit>({ max: true, per: true }, { duration: 'use per' });

/** Null removes the limit. Throws INVALID_REQUEST. */
export function rateLimitSettings(limit: RateLimit | null): ProvisionedConfigs {
  if (limit === null) return { [RATE_LIMIT_MAX_CONFIG]: null, [RATE_LIMIT_WINDOW_CONFIG]: null };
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
    throw new TidemarkError('INVALID_REQUEST', `rateLimit.per is ${inspect(per)}; it must be from 1ms to 7d`);
  return { [RATE_LIMIT_MAX_CONFIG]: `${max}`, [RATE_LIMIT_WINDOW_CONFIG]: `${perMs}` };
}

/** Also writes an unchanged value, because the request then waits for all brokers. */
export async function setPaused(
  { provisioner, clock }: Pick<SharedClients, 'clock' | 'provisioner'>,
  name: string,
  isPaused: boolean,
): Promise<void> {
  await provisioner.alter({ type: 'group', name }, { [PAUSED_CONFIG]: isPaused ? 'true' : null });
  // Workers start or release the jobs that they have fetched ahead, or that are on their way.
  if (isPaused) await sleep(clock, 2 * MAX_PREFETCH_WAIT_MS);
}

export async function isPaused(provisioner: Provisioner, name: string): Promise<boolean> {
  const settings = await provisioner.settingsOf({ type: 'group', name });
  return settings.get(PAUSED_CONFIG)?.trim().toLowerCase() === 'true';
}
