// ReassignPartitions (KIP-455): changes the replicas of partitions, or cancels a reassignment. A new target
// replaces the ongoing one, and replicas added only by the old one are removed at once, unless the
// partition needs them.

import { flag, listOf, optional, struct, type CodecValue } from '@tidemark/codec';
import { failure, type BrokerId, type Failure } from '@tidemark/core';
import { signedVarint } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import { originalReplicas, type PartitionImage } from '../image/partition-image.ts';
import { isReassigning } from '../image/replica-index.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { completeReplicas, mayDropCopies } from '../partitions/durable-copies.ts';
import {
  changePartition,
  type PartitionRules,
  type RequestedPartitionChange,
} from '../partitions/partition-change.ts';
import { checkDistinctHosts } from '../partitions/replica-assignment.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { MAX_CHANGED_PARTITIONS } from './alter-partition.ts';
import { defineCommand, commandResult } from './command.ts';
import { topicPartition, topicPartitionResult, type TopicPartitionResult } from './elect-leaders.ts';

const reassignment = struct({
  ...topicPartition,
  /** Preferred leader first. Undefined cancels the ongoing reassignment. */
  replicas: optional(listOf(signedVarint)),
});
export type PartitionReassignment = CodecValue<typeof reassignment>;

type Planned = { readonly ok: true; readonly wanted: RequestedPartitionChange } | Failure;

/**
 * Errors: NO_REASSIGNMENT_IN_PROGRESS, INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
export const reassignPartitions = defineCommand({
  type: 'reassignPartitions',
  code: 10,
  fields: {
    partitions: listOf(reassignment),
    /** Whether the replication factor may change (KIP-860). */
    allowReplicationFactorChange: flag,
  },
  response: { partitions: listOf(topicPartitionResult) },
  growth: () => 'existing',
  handle: ({ partitions, allowReplicationFactorChange }, { image, config }) => {
    const rules = new TopicRules(config, image, (id) => image.isActive(id));
    const records: PartitionChangeRecord[] = [];
    const seen = new Set<string>();
    const results = partitions.map((wanted): TopicPartitionResult => {
      const { topic: name, partition } = wanted;
      const reject = (error: Failure) => ({ ...error, topic: name, partition });
      const key = `${name}-${partition}`;
      if (seen.has(key))
        return reject(failure('INVALID_REQUEST', 'The request contains the partition more than once.'));
      seen.add(key);
      const topic = image.topicByName(name);
      const before = topic?.partitions[partition];
      if (topic === undefined || before === undefined) return reject(failure('UNKNOWN_TOPIC_OR_PARTITION'));
      if (records.length >= MAX_CHANGED_PARTITIONS) return reject(failure('OPERATION_NOT_ATTEMPTED'));
      const planned = planReassignment(
        wanted.replicas,
        before,
        allowReplicationFactorChange,
        image,
        rules.of(topic),
      );
      if (!planned.ok) return reject(planned);
      const record = changePartition(topic.id, before, planned.wanted, rules.of(topic));
      if (record !== undefined) records.push(record);
      return { ok: true, topic: name, partition };
    });
    return commandResult({ partitions: results }, records);
  },
});

/** Validates a new target. Undefined cancels the ongoing reassignment. */
export function planReassignment(
  target: readonly number[] | undefined,
  before: PartitionImage,
  allowFactorChange: boolean,
  image: MetadataImage,
  rules: PartitionRules,
): Planned {
  const original = originalReplicas(before);
  if (target === undefined) {
    if (!isReassigning(before)) return failure('NO_REASSIGNMENT_IN_PROGRESS');
    return withReplicas(before, original, [], [], rules);
  }
  const error = rejectTarget(target, original, allowFactorChange, image);
  if (error !== undefined) return error;
  const wanted = target as readonly BrokerId[];
  const adding = wanted.filter((id) => !original.includes(id));
  const removing = original.filter((id) => !wanted.includes(id));
  return withReplicas(before, [...wanted, ...removing], adding, removing, rules);
}

function withReplicas(
  before: PartitionImage,
  replicas: readonly BrokerId[],
  adding: readonly BrokerId[],
  removing: readonly BrokerId[],
  rules: PartitionRules,
): Planned {
  const isr = before.isr.filter((id) => replicas.includes(id));
  const brokerIds = before.replicas.filter((id) => !replicas.includes(id));
  const minInSync = rules.minInSync(replicas.length - adding.length);
  if (mayDropCopies(before, { reason: 'cancelled', brokerIds, minInSync }))
    return { ok: true, wanted: { replicas, isr, adding, removing } };
  const needed = completeReplicas(before).filter((id) => brokerIds.includes(id));
  // Kafka rejects the second case too, unless unclean elections are enabled.
  const danger =
    isr.length > 0
      ? `Without the replicas that the reassignment removes (${needed.join()}), ${isr.length} would be in sync, but min.insync.replicas is ${minInSync}.`
      : `Only replicas that the reassignment removes are certain to have all records (${needed.join()}), so records could be lost.`;
  return failure(
    'INVALID_REPLICA_ASSIGNMENT',
    `${danger} Start the other brokers first, or choose a target that keeps these replicas.`,
  );
}

function rejectTarget(
  target: readonly number[],
  original: readonly BrokerId[],
  allowFactorChange: boolean,
  image: MetadataImage,
): Failure | undefined {
  const reject = (message: string) => failure('INVALID_REPLICA_ASSIGNMENT', message);
  if (target.length === 0) return reject('A partition needs at least one replica.');
  if (new Set(target).size < target.length)
    return reject(`[${target.join()}] contains a broker more than once.`);
  const unknown = target.find((id) => image.broker(id) === undefined);
  if (unknown !== undefined) return reject(`Broker ${unknown} is not registered.`);
  const shared = checkDistinctHosts(image, target);
  if (shared !== undefined) return reject(shared);
  if (allowFactorChange || target.length === original.length) return undefined;
  return failure(
    'INVALID_REPLICATION_FACTOR',
    `The reassignment changes the number of replicas from ${original.length} to ${target.length}.`,
  );
}
