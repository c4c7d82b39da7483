// The rules for the batches of a topic, from its settings and the limits of the broker.

import type { Clock } from '@tidemark/core';
import { SCHEDULE_HEADER_PREFIX, type Codecs, type ValidationRules } from '@tidemark/record';
import type { TopicSettings } from '../topic-settings.ts';

interface ProduceLimits {
  /** Maximum decompressed size of a batch, in bytes. Limits the cost of validating a compressed batch. */
  readonly maxInflatedBatchBytes: number;
  /** Maximum number of batches per partition in one request. */
  readonly maxBatchesPerPartition: number;
}

export interface RulesOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly limits: ProduceLimits;
}

interface RulesRequest {
  readonly settings: TopicSettings;
  /** Total size of the batches to validate. */
  readonly sizeBytes: number;
  /** Bytes that the broker has added. They do not count against `max.message.bytes`. */
  readonly addedBytes: number;
  readonly nowMs: number;
}

export function validationRules(
  { clock, codecs, limits }: RulesOptions,
  { settings, sizeBytes, addedBytes, nowMs }: RulesRequest,
): ValidationRules {
  const createTime = settings.timestampType === 'CreateTime';
  const { maxBatchBytes } = settings;
  // When all hosts wake from a suspend, producers have the new time before the nodes have agreed on it.
  const latestMs = Math.max(nowMs, clock.hostWallMs?.() ?? nowMs);
  return {
    // If the batches are too large even with `addedBytes`, use the topic's own limit, so that the error
    // message shows the configured value.
    maxBatchBytes: sizeBytes <= maxBatchBytes + addedBytes ? maxBatchBytes + addedBytes : maxBatchBytes,
    maxInflatedBytes: limits.maxInflatedBatchBytes,
    maxBatches: limits.maxBatchesPerPartition,
    codecs,
    requireKeys: settings.requiresKeys,
    replacesTimestamps: !createTime,
    earliestTimestampMs: createTime ? nowMs - settings.timestampBeforeMaxMs : undefined,
    latestTimestampMs: createTime ? latestMs + settings.timestampAfterMaxMs : undefined,
    markedHeader: SCHEDULE_HEADER_PREFIX,
  };
}
