// The settings of `__share_group_state`.

import type { BrokerConfig } from '@tidemark/config';
import { SHARE_STATE_TOPIC } from '@tidemark/core';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

export function shareStateTopicSettings(config: BrokerConfig): InternalTopicSettings {
  const replicationFactorSetting = 'share.coordinator.state.topic.replication.factor';
  const replicationFactor = config.get(replicationFactorSetting);
  const minIsr = Math.min(replicationFactor, config.get('share.coordinator.state.topic.min.isr'));
  return {
    name: SHARE_STATE_TOPIC,
    partitionCount: config.get('share.coordinator.state.topic.num.partitions'),
    replicationFactor,
    replicationFactorSetting,
    configs: {
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      // A new coordinator has to read every tombstone that is kept.
      'delete.retention.ms': '0',
      'min.insync.replicas': String(minIsr),
      'segment.bytes': String(config.get('share.coordinator.state.topic.segment.bytes')),
    },
  };
}
