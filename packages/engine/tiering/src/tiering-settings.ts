// The limits and intervals of tiered storage on one broker. Sizes are in bytes.

import type { BrokerConfig } from '@tidemark/config';

export interface TieredStorageSettings {
  /** A segment exceeds it by less than one batch. */
  readonly objectBytes: number;
  readonly blockBytes: number;
  /** At least 2. */
  readonly extentsPerPage: number;
  readonly cacheBytes: number;
  readonly taskIntervalMs: number;
  readonly retentionCheckMs: number;
  readonly cleanupDelayMs: number;
  /** For requests to the controller. */
  readonly requestTimeoutMs: number;
}

export function tieredStorageSettings(config: BrokerConfig): TieredStorageSettings {
  const objectBytes = config.get('remote.log.object.bytes');
  return {
    objectBytes,
    blockBytes: Math.ceil(objectBytes / 8),
    extentsPerPage: 64,
    cacheBytes: config.get('remote.log.cache.bytes'),
    taskIntervalMs: config.get('remote.log.manager.task.interval.ms'),
    retentionCheckMs: config.get('log.retention.check.interval.ms'),
    cleanupDelayMs: config.get('remote.log.cleanup.delay.ms'),
    requestTimeoutMs: config.get('controller.quorum.request.timeout.ms'),
  };
}
