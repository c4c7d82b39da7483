// ReassignPartitions (KIP-455): changes the replicas of partitions, or cancels a reassignment. A new target
// replaces the ongoing one, and replicas added only by the old one are removed at once.

import { flag, listOf, optional, struct, type CodecValue } from '@tidemark/codec';
import { failure, type BrokerId, type Failure } from '@tidemark/core';
import { signedVarint } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import { originalReplicas, lostCandidates, type PartitionImage } from '../image/partition-image.ts';
import { isReassigning } from '../image/replica-index.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { changePartition, type RequestedPartitionChange } from '../partitions/partition-change.ts';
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
      const planned = planReassignment(wanted.replicas, before, allowReplicationFactorChange, image);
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
): Planned {
  const original = originalReplicas(before);
  if (target === undefined) {
    if (!isReassigning(before)) return failure('NO_REASSIGNMENT_IN_PROGRESS');
    return withReplicas(before, original, [], []);
  }
  const error = rejectTarget(target, original, allowFactorChange, image);
  if (error !== undefined) return error;
  const wanted = target as readonly BrokerId[];
  const adding = wanted.filter((id) => !original.includes(id));
  const removing = original.filter((id) => !wanted.includes(id));
  return withReplicas(before, [...wanted, ...removing], adding, removing);
}

function withReplicas(
  before: PartitionImage,
  replicas: readonly BrokerId[],
  adding: readonly BrokerId[],
  removing: readonly BrokerId[],
): Planned {
  const isr = before.isr.filter((id) => replicas.includes(id));
  // The replicas from which a clean election would choose now. Any other replica may lack some of their
  // records.
  const holders =
    [before.isr, before.elr, before.lastKnownElr].find((ids) => ids.length > 0) ??
    lostCandidates(before).map(({ brokerId }) => brokerId);
  // Kafka rejects this too, unless unclean elections are enabled. The operator can add one of these replicas
  // to the target.
  if (holders.length > 0 && !holders.some((id) => replicas.includes(id))) {
    return failure(
      'INVALID_REPLICA_ASSIGNMENT',
      `Only replicas that the reassignment removes are certain to have all records (${holders.join()}), so records could be lost.`,
    );
  }
  return { ok: true, wanted: { replicas, isr, adding, removing } };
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
