// The settings of `__schedules`.

import type { BrokerConfig } from '@tidemark/config';
import { SCHEDULES_TOPIC } from '@tidemark/core';
import { MAX_SCHEDULED_BYTES } from '@tidemark/schedule';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

/** Key, value and headers of a record are stored with a few more bytes. */
const OVERHEAD_BYTES = 1_048_576;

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
      'max.message.bytes': String(MAX_SCHEDULED_BYTES + OVERHEAD_BYTES),
      'min.insync.replicas': String(Math.min(replicationFactor, config.get('schedules.topic.min.isr'))),
      'segment.bytes': String(config.get('schedules.topic.segment.bytes')),
    },
  };
}
