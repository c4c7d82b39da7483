// The settings of `__schedules`.

import type { BrokerConfig } from '@tidemark/config';
import { SCHEDULES_TOPIC } from '@tidemark/core';
import { MAX_SCHEDULED_BYTES } from '@tidemark/schedule';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

/** Key, value and headers of a record are stored with a few more bytes. */
const OVERHEAD_BYTES = 1_048_576;
/**
 * Longer than the default, for clusters that still have brokers of the first version: these remove tombstones without waiting for a replica that
 * is down. Each delivered record takes about 40 bytes in `__schedules` for this time.
 */
const TOMBSTONE_MS = 7 * 86_400_000;

export function schedulesTopicSettings(config: BrokerConfig): InternalTopicSettings {
  const replicationFactorSetting = 'schedules.topic.replication.factor';
  const replicationFactor = config.get(replicationFactorSetting);
  return {
    name: SCHEDULES_TOPIC,
    partitionCount: config.get('schedules.topic.num.partitions'),
    replicationFactor,
    replicationFactorSetting,
    configs: {
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      'delete.retention.ms': String(TOMBSTONE_MS),
      'max.message.bytes': String(MAX_SCHEDULED_BYTES + OVERHEAD_BYTES),
      'min.insync.replicas': String(Math.min(replicationFactor, config.get('schedules.topic.min.isr'))),
      'segment.bytes': String(config.get('schedules.topic.segment.bytes')),
    },
  };
}
