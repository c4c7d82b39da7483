// Finds offline, under-min-ISR and under-replicated partitions. Pure; one pass over all partitions.

import { minInsyncReplicas, topicConfigOf, type BrokerConfig, type TopicConfig } from '@tidemark/config';
import {
  effectiveConfig,
  establishedReplicaCount,
  hasLostLastCopy,
  lostCandidates,
  NO_LEADER,
  type MetadataImage,
  type PartitionImage,
  type ReportedReplica,
  type TopicImage,
} from '@tidemark/controller';
import { partitionName } from '@tidemark/core';
import { MAX_NAMED } from './health-reason.ts';

/** The number of partitions with a problem, and the names of the first few. */
export interface UnhealthyPartitionCount {
  readonly count: number;
  /** Formatted as `topic-partition`. */
  readonly first: readonly string[];
}

export interface PartitionHealth {
  /** Partitions that have no leader, or whose leader cannot open its replica. */
  readonly offline: UnhealthyPartitionCount;
  /** The offline partitions whose last complete copy was on a former disk of `lostBrokerIds`. */
  readonly lost: UnhealthyPartitionCount;
  readonly lostBrokerIds: readonly number[];
  /**
   * Partitions that have a leader but fewer in-sync replicas than min.insync.replicas, so they reject writes
   * with acks=all.
   */
  readonly underMinIsr: UnhealthyPartitionCount;
  /** Partitions that have an out-of-sync replica but are neither offline nor below min.insync.replicas. */
  readonly underReplicated: UnhealthyPartitionCount;
  /** The under-replicated partitions that cannot lose another in-sync replica. */
  readonly atMinIsr: UnhealthyPartitionCount;
  /**
   * The under-replicated partitions with an out-of-sync replica on a broker that is not fenced.
   * `laggingBrokerIds` lists these brokers.
   */
  readonly lagging: UnhealthyPartitionCount;
  readonly laggingBrokerIds: readonly number[];
}

class Counter implements UnhealthyPartitionCount {
  count = 0;
  readonly first: string[] = [];

  add(topic: string, { partition }: PartitionImage): void {
    this.count += 1;
    if (this.first.length < MAX_NAMED) this.first.push(partitionName(topic, partition));
  }
}

/** Ignores replicas that a reassignment is adding, like Kafka's UnderReplicatedPartitions. */
function outOfSyncReplicas({ replicas, isr, addingReplicas }: PartitionImage): readonly number[] {
  return replicas.filter((id) => !isr.includes(id) && !addingReplicas.includes(id));
}

/**
 * `config` is the static configuration of this node. Dynamic configs of the cluster and the topics override
 * it. `unopened` lists replicas that brokers have reported as impossible to open. Such a replica remains
 * leader only if no other replica can lead without data loss.
 */
export function partitionHealth(
  image: MetadataImage,
  config: BrokerConfig,
  unopened: readonly ReportedReplica[] = [],
  topics: Iterable<TopicImage> = image.topics(),
): PartitionHealth {
  const closed = new Set(unopened.map((each) => `${each.topicId}-${each.partition}@${each.brokerId}`));
  const common = effectiveConfig(image, config);
  const withoutOverrides = topicConfigOf(common, new Map());
  const offline = new Counter();
  const lost = new Counter();
  const lostBrokerIds = new Set<number>();
  const underMinIsr = new Counter();
  const underReplicated = new Counter();
  const atMinIsr = new Counter();
  const lagging = new Counter();
  const laggingBrokerIds = new Set<number>();
  for (const { name, id, partitions, configs } of topics) {
    // Parsing the settings of thousands of topics is slow, and they only matter if a replica is out of sync.
    const isInSync = partitions.every(({ isr, replicas }) => isr.length >= replicas.length);
    const topic: TopicConfig =
      isInSync || configs.size === 0 ? withoutOverrides : topicConfigOf(common, configs);
    for (const partition of partitions) {
      const { isr, leader } = partition;
      const isClosed = closed.size > 0 && closed.has(`${id}-${partition.partition}@${leader}`);
      const required = minInsyncReplicas(topic, establishedReplicaCount(partition));
      const missing = outOfSyncReplicas(partition);
      if (hasLostLastCopy(partition)) {
        lost.add(name, partition);
        for (const { brokerId } of lostCandidates(partition)) lostBrokerIds.add(brokerId);
      }
      if (leader === NO_LEADER || isClosed) offline.add(name, partition);
      else if (isr.length < required) underMinIsr.add(name, partition);
      else if (missing.length > 0) {
        underReplicated.add(name, partition);
        if (isr.length === required) atMinIsr.add(name, partition);
        const running = missing.filter((brokerId) => image.broker(brokerId)?.fenced !== true);
        if (running.length > 0) lagging.add(name, partition);
        for (const brokerId of running) laggingBrokerIds.add(brokerId);
      }
    }
  }
  return {
    offline,
    lost,
    lostBrokerIds: [...lostBrokerIds],
    underMinIsr,
    underReplicated,
    atMinIsr,
    lagging,
    laggingBrokerIds: [...laggingBrokerIds],
  };
}
