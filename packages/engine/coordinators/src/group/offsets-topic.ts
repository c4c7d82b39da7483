// The settings of `__consumer_offsets`.

import type { BrokerConfig } from '@tidemark/config';
import { OFFSETS_TOPIC } from '@tidemark/core';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

export function offsetsTopicSettings(config: BrokerConfig): InternalTopicSettings {
  const replicationFactorSetting = 'offsets.topic.replication.factor';
  return {
    name: OFFSETS_TOPIC,
    partitionCount: config.get('offsets.topic.num.partitions'),
    replicationFactor: config.get(replicationFactorSetting),
    replicationFactorSetting,
    // Unlike the other internal topics, this one keeps tombstones for the usual time. Tools that follow the
    // topic need them, and backups find in them the groups that a transaction has touched.
    configs: {
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      'segment.bytes': String(config.get('offsets.topic.segment.bytes')),
    },
  };
}
