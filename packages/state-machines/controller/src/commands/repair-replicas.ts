// RepairReplicas and SetAwaitsReplicas: the active controller carries out what `repair/replica-repair.ts` has
// planned. Its moves are ordinary reassignments that also store their cause.

import { flag, listOf, optional, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import { failure, partitionName, type PartitionEpoch, type TopicId } from '@tidemark/core';
import { brokerIds, int32, repairCause } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { changePartition } from '../partitions/partition-change.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { raisedMinInSyncRecords } from '../repair/internal-topics.ts';
import { commandResult, defineCommand } from './command.ts';
import { topicPartition } from './elect-leaders.ts';
import { planReassignment } from './reassign-partitions.ts';

const move = struct({
  ...topicPartition,
  /** The topic and the epoch for which the move was planned. */
  topicId: uuid<TopicId>(),
  partitionEpoch: int32<PartitionEpoch>(),
  /** Undefined cancels the ongoing move. */
  replicas: optional(brokerIds),
  cause: repairCause,
  /** The explanation for the log of the controller. */
  reason: text,
});
export type RepairMove = CodecValue<typeof move>;

/** Fails with INVALID_UPDATE_VERSION if a partition has changed, because an operator may have moved it. */
export const repairReplicas = defineCommand({
  type: 'repairReplicas',
  code: 66,
  fields: { moves: listOf(move) },
  response: {},
  handle: ({ moves }, { image, config }) => {
    const rules = new TopicRules(config, image, (id) => image.isActive(id));
    const records: MetadataRecord[] = [];
    for (const { topic: name, topicId: id, partition, partitionEpoch, replicas, cause } of moves) {
      const topic = image.topicById(id);
      const before = topic?.partitions[partition];
      if (topic === undefined || before?.partitionEpoch !== partitionEpoch)
        return failure(
          'INVALID_UPDATE_VERSION',
          `${partitionName(name, partition)} has changed since its move was planned.`,
        );
      const planned = planReassignment(replicas, before, true, image, rules.of(topic));
      if (!planned.ok) return planned;
      const record = changePartition(
        topic.id,
        before,
        { ...planned.wanted, repairCause: cause },
        rules.of(topic),
      );
      if (record !== undefined) records.push(record);
    }
    const raised = moves.filter(({ cause }) => cause === 'internal-topic').map(({ topic }) => topic);
    return commandResult({}, [...raisedMinInSyncRecords(image, config, raised), ...records]);
  },
});

/** Sets `BrokerImage.awaitsReplicas`. Brokers that are no longer registered are ignored. */
export const setAwaitsReplicas = defineCommand({
  type: 'setAwaitsReplicas',
  code: 67,
  fields: { brokers: brokerIds, awaitsReplicas: flag },
  response: {},
  handle: ({ brokers, awaitsReplicas }, { image }) => {
    const records = image
      .brokers()
      .filter(({ id }) => brokers.includes(id))
      .map(({ id, epoch }): MetadataRecord => ({
        type: 'brokerChange',
        brokerId: id,
        brokerEpoch: epoch,
        awaitsReplicas,
      }));
    return commandResult({}, records);
  },
});
