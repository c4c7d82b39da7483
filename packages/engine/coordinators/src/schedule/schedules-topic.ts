// The settings of `__schedules`.

import type { BrokerConfig } from '@tidemark/config';
import { SCHEDULES_TOPIC } from '@tidemark/core';
import { MAX_SCHEDULED_BYTES } from '@tidemark/schedule';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

/** Key, value and headers of a record are stored with a few more bytes. */
const OVERHEAD_BYTES = 1_048_576;
/** With two copies, a stored schedule survives the loss of a broker. */
const MIN_IN_SYNC_REPLICAS = 2;
/** The active segment is not compacted, and a new coordinator must read it before it delivers records. */
const SEGMENT_BYTES = 100 * 1024 * 1024;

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
      'min.insync.replicas': String(Math.min(replicationFactor, MIN_IN_SYNC_REPLICAS)),
      'segment.bytes': String(SEGMENT_BYTES),
    },
  };
}
