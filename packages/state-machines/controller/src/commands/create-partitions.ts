// CreatePartitions: adds partitions with the topic's replication factor. Removing partitions is not
// supported, since their records would be lost. New records with a key may go to another partition than
// before, as in Kafka. So it is refused if a queue depends on the order of keys.

import { flag, listOf, struct, text, type CodecValue } from '@tidemark/codec';
import { failure, isInternalTopic, type Failure } from '@tidemark/core';
import { resultCodec, signedVarint } from '../field-codecs.ts';
import type { TopicImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { PartitionQuota } from '../partitions/partition-quota.ts';
import { originalReplicas } from '../image/partition-image.ts';
import {
  automaticPlacement,
  manualPlacement,
  partitionRecord,
  replicaAssignments,
  type ReplicaPlacementResult,
} from '../partitions/replica-assignment.ts';
import { checkAddedPartitions } from '../queues/queue-parts.ts';
import { defineCommand, commandResult, type CommandContext } from './command.ts';

const newPartitions = struct({
  name: text,
  /** The new total number of partitions. */
  totalCount: signedVarint,
  /** Replicas of the new partitions. If empty, the controller places them. */
  assignments: replicaAssignments,
});
const topicResult = resultCodec({ name: text }, { name: text });

export const createPartitions = defineCommand({
  type: 'createPartitions',
  code: 13,
  fields: { topics: listOf(newPartitions), validateOnly: flag },
  response: { topics: listOf(topicResult) },
  growth: () => 'new',
  handle: ({ topics, validateOnly }, context) => {
    const quota = new PartitionQuota(context);
    const times = new Map<string, number>();
    for (const { name } of topics) times.set(name, (times.get(name) ?? 0) + 1);
    const records: MetadataRecord[] = [];
    const results = topics.map((wanted): CodecValue<typeof topicResult> => {
      const { name } = wanted;
      const reject = (error: Failure) => ({ ...error, name });
      if (times.get(name)! > 1) {
        return reject(failure('INVALID_REQUEST', `The request contains topic ${name} more than once.`));
      }
      const topic = context.image.topicByName(name);
      if (topic === undefined) {
        return reject(failure('UNKNOWN_TOPIC_OR_PARTITION', `Topic ${name} does not exist.`));
      }
      if (isInternalTopic(name)) {
        // Clients would look for groups and transactions in the wrong partitions.
        const message = `The number of partitions of ${name} cannot change, because it determines the coordinator of each key.`;
        return reject(failure('INVALID_TOPIC_EXCEPTION', message));
      }
      const placed = checkAddedPartitions(context.image, topic) ?? place(topic, wanted, quota, context);
      if (!placed.ok) return reject(placed);
      placed.replicas.forEach((ids, index) =>
        records.push(partitionRecord(context.image, topic.id, topic.partitions.length + index, ids)),
      );
      return { ok: true, name };
    });
    return commandResult({ topics: results }, validateOnly ? [] : records);
  },
});

function place(
  topic: TopicImage,
  { totalCount, assignments }: CodecValue<typeof newPartitions>,
  quota: PartitionQuota,
  context: CommandContext,
): ReplicaPlacementResult {
  const existing = topic.partitions.length;
  // The first partition may have additional replicas during a reassignment.
  const factor = originalReplicas(topic.partitions[0]!).length;
  const added = totalCount - existing;
  if (!Number.isInteger(totalCount) || added <= 0) {
    const message =
      added === 0
        ? `Topic ${topic.name} already has ${existing} partitions.`
        : `Topic ${topic.name} has ${existing} partitions and cannot be reduced to ${totalCount}.`;
    return failure('INVALID_PARTITIONS', message);
  }
  const manual = assignments.length > 0;
  if (manual && assignments.length !== added) {
    return failure(
      'INVALID_REPLICA_ASSIGNMENT',
      `The request adds ${added} partitions but has assignments for ${assignments.length}.`,
    );
  }
  // Check the quota before computing the placement, but consume it only if the placement succeeds.
  const overQuota = quota.checkLimit(topic.name, added);
  if (overQuota !== undefined) return overQuota;
  const placement = manual
    ? manualPlacement(context.image, assignments, existing, factor)
    : automaticPlacement(context, added, factor);
  if (placement.ok) quota.charge(topic.name, added);
  return placement;
}
