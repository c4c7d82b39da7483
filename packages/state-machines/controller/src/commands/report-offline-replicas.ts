// ReportOfflineReplicas: handles replicas that a broker cannot open, like Kafka's controller does for a
// failed log directory. The log is damaged or does not belong to the broker, and may lack records when it is
// opened again. The replica therefore leaves the ISR and ELR.
//
// A partition is changed only if another replica can then lead without data loss. Each change thus reduces
// the number of candidates, so that brokers cannot pass a partition back and forth forever.
//
// An open replica with a damaged batch leaves in the same way, but only while an intact replica is in sync.
// It has fetched in the current leader epoch, so the leader would add it to the ISR again while it replaces
// its log. The change therefore begins a new epoch.
//
// A log that the broker has not touched, for lack of memory, stays eligible like that of a stopped broker.
// It becomes the leader again only when its broker no longer reports it, or when the leader stops.

import { listOf } from '@tidemark/codec';
import type { BrokerId } from '@tidemark/core';
import { brokerIncarnation, damagedReplica, int32, offlineReplica, type LeaderId } from '../field-codecs.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { changePartition } from '../partitions/partition-change.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { applyPartitionChange } from '../records/partition.ts';
import { MAX_CHANGED_PARTITIONS } from './alter-partition.ts';
import { defineCommand, commandResult, type CommandOf, type ResponseOf } from './command.ts';
import { checkBrokerEpoch } from './fence-broker.ts';

/**
 * All replicas that the broker cannot open, up to a limit; empty once it has opened all of them. They leave
 * the ISR and ELR and lose leadership if another replica can lead without data loss. Otherwise, the metadata
 * stays unchanged, and the controller only records why the partition is unavailable. The replicas return like
 * any other, after they are opened and have caught up with the leader.
 */
export const reportOfflineReplicas = defineCommand({
  type: 'reportOfflineReplicas',
  code: 21,
  /** Deleted partitions, and those without a replica on the broker, are ignored. */
  fields: { ...brokerIncarnation, partitions: listOf(offlineReplica) },
  optional: { damaged: listOf(damagedReplica) },
  /** Number of changed partitions. */
  response: { changed: int32() },
  handle: ({ brokerId, brokerEpoch, partitions, damaged = [] }, { image, config, sessions }) => {
    const broker = checkBrokerEpoch(image, brokerId, brokerEpoch);
    if ('error' in broker) return broker;
    const isActive = (id: BrokerId): boolean => id !== brokerId && image.isActive(id);
    const rules = new TopicRules(config, image, isActive);
    const records: PartitionChangeRecord[] = [];
    const seen = new Set<string>();
    const offline = new Set(
      sessions.offlineReplicas(image).map((each) => `${each.topicId}-${each.partition}@${each.brokerId}`),
    );
    const leaving = [
      ...partitions.map((each) => ({ ...each, source: undefined })),
      ...damaged.map((each) => ({ ...each, isUntouched: false })),
    ];
    for (const { topicId, partition, source, isUntouched } of leaving) {
      if (records.length >= MAX_CHANGED_PARTITIONS) break;
      const key = `${topicId}-${partition}`;
      const topic = image.topicById(topicId);
      const before = topic?.partitions[partition];
      if (topic === undefined || before === undefined || seen.has(key)) continue;
      seen.add(key);
      const holders: readonly LeaderId[] = [...before.isr, ...before.elr];
      if (!holders.includes(brokerId)) continue;
      const isr = before.isr.filter(isActive);
      const isOpen = source !== undefined;
      if (isOpen && (source === null || !isr.includes(source))) continue;
      const clean = { ...rules.of(topic), mayElectUnclean: false };
      const mayLead = (id: BrokerId): boolean =>
        isActive(id) && (isr.includes(id) || !offline.has(`${key}@${id}`));
      const record = isUntouched
        ? changePartition(topicId, before, { isr }, { ...clean, isActive: mayLead })
        : changePartition(topicId, before, { isr, unclean: brokerId, newEpoch: isOpen }, clean);
      if (record !== undefined && holders.includes(applyPartitionChange(before, record).leader)) {
        records.push(record);
      }
    }
    return commandResult({ changed: records.length }, records);
  },
});
export type ReportOfflineReplicasCommand = CommandOf<typeof reportOfflineReplicas>;
export type ReportedOfflineReplicas = ResponseOf<typeof reportOfflineReplicas>;
