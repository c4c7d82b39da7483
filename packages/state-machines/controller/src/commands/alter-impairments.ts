// AlterImpairments and HandOverLeaders: the active controller stores its verdict on a broker, and then moves
// leaderships to better replicas in steps of limited size. Leader balancing brings them back afterwards.

import type { BrokerConfig } from '@tidemark/config';
import { brokerIncarnation, int32 } from '../field-codecs.ts';
import { impairmentList, toFirstLevel, type Impairment } from '../image/impairment.ts';
import type { BrokerImage, MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord, PartitionChangeRecord } from '../metadata-record.ts';
import { changePartition } from '../partitions/partition-change.ts';
import { MAX_RECONCILED_PARTITIONS, topicsOf } from '../partitions/partition-reconciliation.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { commandResult, defineCommand } from './command.ts';
import { checkBrokerEpoch } from './fence-broker.ts';

/** Replaces the broker's impairments. Errors: STALE_BROKER_EPOCH, BROKER_ID_NOT_REGISTERED. */
export const alterImpairments = defineCommand({
  type: 'alterImpairments',
  code: 23,
  fields: { ...brokerIncarnation, impairments: impairmentList },
  response: {},
  handle: ({ brokerId, brokerEpoch, impairments }, { image }) => {
    const broker = checkBrokerEpoch(image, brokerId, brokerEpoch);
    if ('error' in broker) return broker;
    return commandResult({}, [impairmentRecord(image, broker, impairments)]);
  },
});

export const impairmentRecord = (
  image: MetadataImage,
  { id, epoch }: BrokerImage,
  impairments: readonly Impairment[],
): MetadataRecord => ({
  type: 'brokerChange',
  brokerId: id,
  brokerEpoch: epoch,
  impairments: image.allows('brokerFitness') ? impairments : impairments.map(toFirstLevel),
});

export const handOverLeaders = defineCommand({
  type: 'handOverLeaders',
  code: 24,
  fields: {},
  /** Number of changed partitions. */
  response: { changed: int32() },
  handle: (_, { image, config }) => {
    const records = handovers(image, config, MAX_RECONCILED_PARTITIONS);
    return commandResult({ changed: records.length }, records);
  },
});

/**
 * Returns up to `limit` changes of partitions that have an impaired leader and a better in-sync replica.
 */
export function handovers(
  image: MetadataImage,
  config: BrokerConfig,
  limit: number,
): readonly PartitionChangeRecord[] {
  const active = image.brokers().filter(({ id }) => image.isActive(id));
  const records: PartitionChangeRecord[] = [];
  for (const { id } of active) {
    const { leads, topics } = image.replicaCounts(id);
    if (image.impairments(id).length === 0 || leads === 0) continue;
    const better = active
      .map((each) => each.id)
      .filter((each) => image.leaderRank(each) < image.leaderRank(id));
    const rules = new TopicRules(config, image, (each) => image.isActive(each));
    for (const topic of topicsOf(image, topics)) {
      for (const partition of topic.partitions) {
        if (partition.leader !== id || !partition.isr.some((each) => better.includes(each))) continue;
        records.push(changePartition(topic.id, partition, { election: 'best' }, rules.of(topic))!);
        if (records.length === limit) return records;
      }
    }
  }
  return records;
}
