// The admin client's settings, validated by the config table in core.
import type { BackoffRange } from '@tidemark/async';
import { adminConfigs } from '@tidemark/config';
import type { AdminConfigOptions } from '../generated/client-config.ts';
import { resolveClientConfig } from './config-values.ts';

export interface AdminSettings {
  readonly requestTimeoutMs: number;
  readonly apiTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
}

/** Throws INVALID_CONFIG if a setting is unknown or invalid. */
export function adminSettings(options: AdminConfigOptions | undefined): AdminSettings {
  const config = resolveClientConfig(adminConfigs, options);
  return {
    requestTimeoutMs: config.getInt('request.timeout.ms'),
    apiTimeoutMs: config.getInt('default.api.timeout.ms'),
    retryBackoff: {
      firstMs: config.getInt('retry.backoff.ms'),
      maxMs: config.getInt('retry.backoff.max.ms'),
    },
  };
}

/**
 * How long the broker may wait for the quorum, in ms: 80 % of the client's timeout, so that the broker's
 * response arrives in time.
 */
export function quorumWaitMs(
  { requestTimeoutMs, apiTimeoutMs }: AdminSettings,
  timeoutMs = apiTimeoutMs,
): number {
  return Math.ceil(Math.min(requestTimeoutMs, timeoutMs) * 0.8);
}
