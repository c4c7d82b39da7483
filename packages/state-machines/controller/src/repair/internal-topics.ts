// The replication that the internal topics should have. A small cluster creates them with fewer replicas, and
// the controller adds the others when the cluster has grown.

import { brokerConfigs, nodeRole, type BrokerConfig } from '@tidemark/config';
import {
  hostCount,
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '@tidemark/core';
import { admittedBrokers } from '../brokers/fitness.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';

/** With two copies, a stored schedule survives the loss of a broker. */
export const SCHEDULES_MIN_IN_SYNC = 2;

/** Two hosts gain no availability from a second replica, because writes would then need both. */
export const MIN_REDUNDANT_HOSTS = 3;

const SETTINGS = [
  { name: OFFSETS_TOPIC, factor: 'offsets.topic.replication.factor', minInSync: 1 },
  {
    name: TRANSACTIONS_TOPIC,
    factor: 'transaction.state.log.replication.factor',
    minInSync: 'transaction.state.log.min.isr',
  },
  {
    name: SHARE_STATE_TOPIC,
    factor: 'share.coordinator.state.topic.replication.factor',
    minInSync: 'share.coordinator.state.topic.min.isr',
  },
  { name: SCHEDULES_TOPIC, factor: 'offsets.topic.replication.factor', minInSync: SCHEDULES_MIN_IN_SYNC },
] as const;
type Setting = Extract<(typeof SETTINGS)[number]['factor' | 'minInSync'], string>;

/** A node that has started alone has lowered its defaults to 1, which no longer suits a larger cluster. */
const grownValue = (config: BrokerConfig, name: Setting): number =>
  config.isSet(name) || nodeRole(config).membership !== 'alone'
    ? config.get(name)
    : (brokerConfigs.specs[name].default as number);

export interface InternalReplication {
  readonly topic: TopicImage;
  /** The name of the setting for its replication factor. */
  readonly setting: string;
  /** The number of replicas that each partition should have on the present hosts. */
  readonly replicaCount: number;
}

/** Lists the internal topics that exist. */
export function internalReplication(
  image: MetadataImage,
  config: BrokerConfig,
): readonly InternalReplication[] {
  const hosts = hostCount(admittedBrokers(image));
  return SETTINGS.flatMap(({ name, factor: setting }) => {
    const topic = image.topicByName(name);
    if (topic === undefined) return [];
    const factor = grownValue(config, setting);
    const replicaCount = hosts < Math.min(factor, MIN_REDUNDANT_HOSTS) ? 1 : Math.min(factor, hosts);
    return { topic, setting, replicaCount };
  });
}

/**
 * Raises the `min.insync.replicas` of these topics if it was lowered for their first replication factor. That
 * stops no writes, because the effective minimum of a partition never exceeds its number of replicas.
 */
export function raisedMinInSyncRecords(
  image: MetadataImage,
  config: BrokerConfig,
  topics: readonly string[],
): readonly MetadataRecord[] {
  return SETTINGS.filter(({ name }) => topics.includes(name)).flatMap(
    ({ name, minInSync }): MetadataRecord[] => {
      const { id: topicId, configs } = image.topicByName(name)!;
      const wanted = typeof minInSync === 'number' ? minInSync : grownValue(config, minInSync);
      if (Number(configs.get('min.insync.replicas') ?? wanted) >= wanted) return [];
      return [{ type: 'topicConfig', topicId, name: 'min.insync.replicas', value: `${wanted}` }];
    },
  );
}
