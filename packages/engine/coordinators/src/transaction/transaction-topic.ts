// The settings of `__transaction_state`.

import type { BrokerConfig } from '@tidemark/config';
import { TRANSACTIONS_TOPIC } from '@tidemark/core';
import type { InternalTopicSettings } from '../coordinator/internal-topic.ts';

export function transactionTopicSettings(config: BrokerConfig): InternalTopicSettings {
  const replicationFactorSetting = 'transaction.state.log.replication.factor';
  const replicationFactor = config.get(replicationFactorSetting);
  return {
    name: TRANSACTIONS_TOPIC,
    partitionCount: config.get('transaction.state.log.num.partitions'),
    replicationFactor,
    replicationFactorSetting,
    configs: {
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      // A new coordinator has to read every tombstone that is kept.
      'delete.retention.ms': '0',
      'min.insync.replicas': String(Math.min(replicationFactor, config.get('transaction.state.log.min.isr'))),
      'segment.bytes': String(config.get('transaction.state.log.segment.bytes')),
    },
  };
}
