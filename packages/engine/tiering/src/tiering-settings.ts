// The limits and intervals of tiered storage on one broker. Sizes are in bytes.

import type { BrokerConfig } from '@tidemark/config';

export interface TieredStorageSettings {
  /** Target size of an uploaded segment. A segment can exceed it by less than one batch. */
  readonly objectBytes: number;
  readonly blockBytes: number;
  /** Number of manifest entries that are moved into one page object. Must be at least 2. */
  readonly extentsPerPage: number;
  readonly cacheBytes: number;
  readonly taskIntervalMs: number;
  readonly retentionCheckMs: number;
  readonly cleanupDelayMs: number;
  /** Compaction waits while a backup copies a log, so the copy is interrupted after this time. */
  readonly maxLogCopyMs: number;
  /** For requests to the controller. */
  readonly requestTimeoutMs: number;
}

/**
 * Half of what consumers fetch from a partition by default, so that they need not download much more than
 * they take.
 */
const MAX_BLOCK_BYTES = 512 * 1024;
/** Larger objects would save few requests, and a broker keeps up to three in memory while it uploads. */
const MAX_OBJECT_BYTES = 32 * 1024 * 1024;

export function tieredStorageSettings(config: BrokerConfig): TieredStorageSettings {
  const cacheBytes = config.get('remote.log.cache.bytes');
  // The cache shrinks with the memory of the node, and the buffers for uploads must shrink with it.
  const objectBytes = Math.min(Math.floor(cacheBytes / 2), MAX_OBJECT_BYTES);
  return {
    objectBytes,
    blockBytes: Math.min(Math.ceil(objectBytes / 8), MAX_BLOCK_BYTES),
    extentsPerPage: 64,
    cacheBytes,
    taskIntervalMs: config.get('remote.log.manager.task.interval.ms'),
    retentionCheckMs: config.get('log.retention.check.interval.ms'),
    cleanupDelayMs: config.get('remote.log.cleanup.delay.ms'),
    maxLogCopyMs: 600_000,
    requestTimeoutMs: config.get('controller.quorum.request.timeout.ms'),
  };
}
