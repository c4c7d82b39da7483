// Changes partitions after a broker change. A broker that is fenced or shutting down leaves the ISR and loses
// its leaderships. Partitions without a leader get one when a suitable replica returns.
//
// Each command changes a limited number of partitions, so that batches do not grow with the cluster. The
// remaining work is derived from the image, and the active controller continues it as one of its periodic
// tasks. A broker is not unfenced before its partitions are settled.

import type { BrokerConfig } from '@tidemark/config';
import type { BrokerId, TopicId } from '@tidemark/core';
import { NO_LEADER } from '../field-codecs.ts';
import type { MetadataImage, TopicImage } from '../image/metadata-image.ts';
import type { PartitionImage } from '../image/partition-image.ts';
import { leaderCandidates, type TopicCounts } from '../image/replica-index.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import {
  changePartition,
  type DiskChange,
  type PartitionRules,
  type RequestedPartitionChange,
} from './partition-change.ts';
import { TopicRules } from './topic-rules.ts';

/**
 * Maximum number of partitions changed by one of the cluster's own commands. Each broker changes their roles
 * in one turn of its event loop, which takes about 0.1 ms for each.
 */
export const MAX_RECONCILED_PARTITIONS = 250;

export type BrokerDataLoss =
  | DiskChange
  | { readonly flushPolicy: 'ack' | 'os' }
  | { readonly hasLostJournal: true };

/** A broker that becomes active or inactive with the current command. */
export interface BrokerChange {
  readonly brokerId: BrokerId;
  readonly isActive: boolean;
  /**
   * What the broker may have lost: its disk, its journal, or unsynced records, unless flush.policy is `ack`
   * (of the topic, or else of the broker). All affected partitions are changed at once, because this cannot
   * be detected later.
   */
  readonly lost?: BrokerDataLoss;
}

/** Returns the partition changes that result from `change`. */
export function reconcilePartitions(
  image: MetadataImage,
  config: BrokerConfig,
  { brokerId, isActive, lost }: BrokerChange,
): readonly PartitionChangeRecord[] {
  const replicaCounts = image.replicaCounts(brokerId);
  const settling = new Settling(image, config, (id) => (id === brokerId ? isActive : image.isActive(id)));
  if (lost !== undefined) {
    if ('to' in lost || replicaCounts.inSync + replicaCounts.eligible + replicaCounts.couldLead > 0)
      settling.topics(replicaCounts.topics, Infinity, { brokerId, lost });
  } else if (isActive) {
    settling.topics(image.index.leaderless, MAX_RECONCILED_PARTITIONS);
  } else if (replicaCounts.inSync > 0) {
    settling.topics(replicaCounts.topics, MAX_RECONCILED_PARTITIONS);
  }
  return settling.records;
}

/** Returns partition changes that earlier commands left over. */
export function reconcileRemainingPartitions(
  image: MetadataImage,
  config: BrokerConfig,
): readonly PartitionChangeRecord[] {
  const settling = new Settling(image, config, (id) => image.isActive(id));
  for (const { id } of image.brokers()) {
    if (needsReconciliation(image, id))
      settling.topics(image.replicaCounts(id).topics, MAX_RECONCILED_PARTITIONS);
  }
  settling.topics(image.index.leaderless, MAX_RECONCILED_PARTITIONS);
  return settling.records;
}

/** Whether the broker is inactive, but still in an ISR or leader of a partition. */
export function needsReconciliation(image: MetadataImage, id: BrokerId): boolean {
  const { inSync, leads } = image.replicaCounts(id);
  return inSync + leads > 0 && !image.isActive(id);
}

/**
 * Whether `reconcileRemainingPartitions` would return any changes. Only checks individual partitions if
 * unclean elections are enabled.
 */
export function hasUnreconciledPartitions(image: MetadataImage, config: BrokerConfig): boolean {
  if (image.brokers().some(({ id }) => needsReconciliation(image, id))) return true;
  const { leaderless } = image.index;
  if (leaderless.size === 0) return false;
  const active = image.brokers().filter(({ id }) => image.isActive(id));
  if (active.some(({ id }) => image.replicaCounts(id).couldLead > 0)) return true;
  if (active.length === 0) return false;
  const rules = new TopicRules(config, image, (id) => image.isActive(id));
  for (const topic of topicsOf(image, leaderless)) {
    if (!rules.of(topic).mayElectUnclean) continue;
    const mayLead = ({ leader, replicas }: PartitionImage) =>
      leader === NO_LEADER && replicas.some((id) => image.isActive(id));
    if (topic.partitions.some(mayLead)) return true;
  }
  return false;
}

export function* topicsOf(image: MetadataImage, counts: TopicCounts): Iterable<TopicImage> {
  for (const [id] of counts.entries()) yield image.topicById(id)!;
}

interface Loser {
  readonly brokerId: BrokerId;
  readonly lost: BrokerDataLoss;
}

/** Whether replicas of the topic may lack records that counted as stored. */
function mayLack(lost: BrokerDataLoss, { flushPolicy }: PartitionRules): boolean {
  return !('flushPolicy' in lost) || (flushPolicy ?? lost.flushPolicy) !== 'ack';
}

class Settling {
  readonly records: PartitionChangeRecord[] = [];
  readonly #image: MetadataImage;
  readonly #isActive: (id: BrokerId) => boolean;
  readonly #rules: TopicRules;
  readonly #done = new Set<TopicId>();

  constructor(image: MetadataImage, config: BrokerConfig, isActive: (id: BrokerId) => boolean) {
    this.#image = image;
    const known = new Map<BrokerId, boolean>(image.brokers().map(({ id }) => [id, isActive(id)]));
    this.#isActive = (id) => known.get(id) === true;
    this.#rules = new TopicRules(config, image, this.#isActive);
  }

  /** Processes each topic once, up to a total of `limit` records. */
  topics(topics: TopicCounts, limit: number, loser?: Loser): void {
    for (const topic of topicsOf(this.#image, topics)) {
      if (this.records.length >= limit) return;
      if (this.#done.has(topic.id)) continue;
      this.#done.add(topic.id);
      this.#topic(topic, limit, loser);
    }
  }

  #topic(topic: TopicImage, limit: number, loser: Loser | undefined): void {
    const rules = this.#rules.of(topic);
    const unclean = loser !== undefined && mayLack(loser.lost, rules) ? loser.brokerId : undefined;
    const diskChange = loser !== undefined && 'to' in loser.lost ? loser.lost : undefined;
    for (const partition of topic.partitions) {
      if (this.records.length >= limit) return;
      const wanted = this.#wanted(partition, rules, unclean, diskChange);
      const record = wanted && changePartition(topic.id, partition, wanted, rules);
      if (record !== undefined) this.records.push(record);
    }
  }

  /** Returns undefined if there is certainly nothing to change, which is the usual case. */
  #wanted(
    partition: PartitionImage,
    { mayElectUnclean }: PartitionRules,
    unclean: BrokerId | undefined,
    diskChange: DiskChange | undefined,
  ): RequestedPartitionChange | undefined {
    const { isr, elr, leader, replicas } = partition;
    const isUnclean = unclean !== undefined && (isr.includes(unclean) || elr.includes(unclean));
    const hasOtherDisk = diskChange !== undefined && replicas.includes(diskChange.brokerId);
    if (!isUnclean && !hasOtherDisk && isr.every(this.#isActive)) {
      if (leader !== NO_LEADER) return undefined;
      const candidates = mayElectUnclean ? replicas : leaderCandidates(partition);
      if (!candidates.some(this.#isActive)) return undefined;
    }
    return {
      isr: isr.filter(this.#isActive),
      ...(hasOtherDisk ? { diskChange } : {}),
      ...(isUnclean ? { unclean } : {}),
    };
  }
}
