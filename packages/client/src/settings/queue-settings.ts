// The settings of a share consumer, validated by the config table in core.
import type { BackoffRange } from '@tidemark/async';
import { exceedsMaxStringBytes, MAX_STRING_BYTES } from '@tidemark/codec';
import { shareConsumerConfigs } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import type { ShareConsumerConfigOptions } from '../generated/client-config.ts';
import { resolveClientConfig } from './config-values.ts';

export interface QueueSettings {
  readonly groupId: string;
  readonly clientId: string;
  /** How many records may be fetched ahead of the application. */
  readonly maxRecords: number;
  /** `share.acquire.mode` is `record_limit`. */
  readonly isExact: boolean;
  /** How many bytes of batches may be fetched ahead of the application. */
  readonly maxBytes: number;
  readonly maxWaitMs: number;
  readonly requestTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
}

/** Throws INVALID_CONFIG if a setting is unknown or invalid. */
export function queueSettings(
  options: ShareConsumerConfigOptions | undefined,
  groupId: string | undefined,
): QueueSettings {
  if (groupId === undefined || groupId === '' || exceedsMaxStringBytes(groupId)) {
    const text = `groupId is ${JSON.stringify(groupId)}; a share consumer needs a name of 1 to ${MAX_STRING_BYTES} bytes`;
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  const config = resolveClientConfig(shareConsumerConfigs, options);
  return {
    groupId,
    clientId: config.get('client.id'),
    maxRecords: config.getInt('max.poll.records'),
    isExact: config.get('share.acquire.mode') === 'record_limit',
    maxBytes: config.getInt('fetch.max.bytes'),
    maxWaitMs: config.getInt('fetch.max.wait.ms'),
    requestTimeoutMs: config.getInt('request.timeout.ms'),
    retryBackoff: {
      firstMs: config.getInt('retry.backoff.ms'),
      maxMs: config.getInt('retry.backoff.max.ms'),
    },
  };
}
