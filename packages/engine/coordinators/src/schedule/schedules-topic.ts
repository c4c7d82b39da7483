// The settings of `__schedules`. Its size and replication follow those of `__consumer_offsets`.

import type { BrokerConfig } from '@tidemark/config';
import { SCHEDULES_MIN_IN_SYNC } from '@tidemark/controller';
import { SCHEDULES_TOPIC } from '@tidemark/core';
import { MAX_SCHEDULED_BYTES } from '@tidemark/schedule';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

/**
 * Headroom in `max.message.bytes` for the fields that `__schedules` stores in addition to a record's key,
 * value and headers.
 */
const OVERHEAD_BYTES = 1_048_576;
/** The default of the other internal topics. */
const SEGMENT_BYTES = 100 * 1024 * 1024;
/**
 * Enough to spread the work over a large cluster. Each partition takes memory and files even if it is idle.
 */
const MAX_PARTITIONS = 16;

export function schedulesTopicSettings(config: BrokerConfig): InternalTopicSettings {
  const replicationFactorSetting = 'offsets.topic.replication.factor';
  const replicationFactor = config.get(replicationFactorSetting);
  return {
    name: SCHEDULES_TOPIC,
    partitionCount: Math.min(config.get('offsets.topic.num.partitions'), MAX_PARTITIONS),
    replicationFactor,
    replicationFactorSetting,
    configs: {
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      // A new coordinator has to read every tombstone that is kept.
      'delete.retention.ms': '0',
      'max.message.bytes': String(MAX_SCHEDULED_BYTES + OVERHEAD_BYTES),
      'min.insync.replicas': String(Math.min(replicationFactor, SCHEDULES_MIN_IN_SYNC)),
      'segment.bytes': String(SEGMENT_BYTES),
    },
  };
}
