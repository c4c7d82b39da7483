// BalanceLeaders: the active controller returns leadership to the preferred leaders that it has found to be
// imbalanced. One command is one step of limited size.

import type { BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import { brokerIds, int32 } from '../field-codecs.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { PartitionImage } from '../image/partition-image.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { changePartition } from '../partitions/partition-change.ts';
import { MAX_RECONCILED_PARTITIONS, topicsOf } from '../partitions/partition-reconciliation.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { defineCommand, commandResult } from './command.ts';

export const balanceLeaders = defineCommand({
  type: 'balanceLeaders',
  code: 9,
  fields: { brokers: brokerIds },
  /** Number of changed partitions. */
  response: { changed: int32() },
  handle: ({ brokers }, { image, config }) => {
    const records = balancingStep(image, config, brokers);
    return commandResult({ changed: records.length }, records);
  },
});

/** Returns up to `MAX_RECONCILED_PARTITIONS` changes that give `brokers` the partitions that prefer them. */
function balancingStep(
  image: MetadataImage,
  config: BrokerConfig,
  brokers: readonly BrokerId[],
): readonly PartitionChangeRecord[] {
  const rules = new TopicRules(config, image, (id) => image.isActive(id));
  const records: PartitionChangeRecord[] = [];
  for (const preferred of brokers.filter((id) => shouldLead(image, id))) {
    for (const topic of topicsOf(image, image.replicaCounts(preferred).topics)) {
      for (const partition of givenBack(topic, preferred)) {
        if (records.length >= MAX_RECONCILED_PARTITIONS) return records;
        const record = changePartition(topic.id, partition, { election: 'preferred' }, rules.of(topic));
        if (record !== undefined) records.push(record);
      }
    }
  }
  return records;
}

const shouldLead = (image: MetadataImage, id: BrokerId): boolean =>
  image.isActive(id) && image.leaderRank(id) === 0;

/**
 * Active brokers that lack the leadership of more than leader.imbalance.per.broker.percentage of the
 * partitions that prefer them.
 */
export function imbalancedBrokers(image: MetadataImage, config: BrokerConfig): readonly BrokerId[] {
  const percentage = config.get('leader.imbalance.per.broker.percentage');
  return image
    .brokers()
    .map(({ id }) => id)
    .filter((id) => {
      const { prefers, preferredNotLeading } = image.replicaCounts(id);
      return shouldLead(image, id) && preferredNotLeading * 100 > prefers * percentage;
    });
}

function givenBack({ partitions }: TopicImage, preferred: BrokerId): readonly PartitionImage[] {
  return partitions.filter(
    ({ replicas, leader, isr }) =>
      replicas[0] === preferred && leader !== preferred && isr.includes(preferred),
  );
}
