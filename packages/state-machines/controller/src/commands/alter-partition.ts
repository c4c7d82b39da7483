// AlterPartition: a leader proposes a new ISR. The proposal is accepted if the leader knows the current
// leader and partition epochs, and if all members are active in the incarnation that caught up (KIP-497,
// KIP-841, KIP-903; Kafka's ReplicationControlManager.validateAlterPartitionData).

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import { failure, type BrokerId, type Failure, type LeaderEpoch, type PartitionEpoch } from '@tidemark/core';
import {
  brokerIds,
  brokerIncarnation,
  int32,
  leaderId,
  leaderRecoveryState,
  partitionId,
  resultCodec,
} from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { PartitionImage } from '../image/partition-image.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { changePartition } from '../partitions/partition-change.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { applyPartitionChange } from '../records/partition.ts';
import { defineCommand, commandResult, type CommandOf, type ResponseOf } from './command.ts';
import { checkBrokerEpoch } from './fence-broker.ts';

const proposal = struct({
  ...partitionId,
  /** The epochs known to the leader. The change is applied only if both are current. */
  leaderEpoch: int32<LeaderEpoch>(),
  partitionEpoch: int32<PartitionEpoch>(),
  /** The proposed ISR. Each member comes with the broker epoch of the incarnation that caught up. */
  newIsr: listOf(struct(brokerIncarnation)),
});
export type AlterPartition = CodecValue<typeof proposal>;

/**
 * The partition's state after the change, or a failure. After FENCED_LEADER_EPOCH or INVALID_UPDATE_VERSION,
 * the leader must refresh its metadata and propose again. NOT_CONTROLLER means that the leader has newer
 * metadata than this controller. Other errors: INELIGIBLE_REPLICA, INVALID_REQUEST, NEW_LEADER_ELECTED,
 * UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
 */
const altered = resultCodec(
  {
    ...partitionId,
    leader: leaderId,
    leaderEpoch: int32<LeaderEpoch>(),
    isr: brokerIds,
    partitionEpoch: int32<PartitionEpoch>(),
    leaderRecoveryState,
  },
  partitionId,
);

/**
 * Maximum number of partitions that one request can change. Clients get OPERATION_NOT_ATTEMPTED for the rest.
 */
export const MAX_CHANGED_PARTITIONS = 10_000;

/** A leader proposes a new ISR for partitions that it leads (KIP-497, KIP-841, KIP-903). */
export const alterPartition = defineCommand({
  type: 'alterPartition',
  code: 7,
  /** `brokerId` is the leader. */
  fields: { ...brokerIncarnation, partitions: listOf(proposal) },
  response: { partitions: listOf(altered) },
  handle: ({ brokerId: proposer, brokerEpoch, partitions: proposals }, { image, config }) => {
    const leader = checkBrokerEpoch(image, proposer, brokerEpoch);
    if ('error' in leader) return leader;
    const rules = new TopicRules(config, image, (id) => image.isActive(id));
    const records: PartitionChangeRecord[] = [];
    const seen = new Set<string>();
    const partitions = proposals.map((proposed): CodecValue<typeof altered> => {
      const { topicId, partition } = proposed;
      const reject = (error: Failure) => ({ ...error, topicId, partition });
      const key = `${topicId}-${partition}`;
      if (seen.has(key))
        return reject(failure('INVALID_REQUEST', 'The request contains the partition more than once.'));
      seen.add(key);
      const topic = image.topicById(topicId);
      if (topic === undefined) return reject(failure('UNKNOWN_TOPIC_ID'));
      const before = topic.partitions[partition];
      if (before === undefined) return reject(failure('UNKNOWN_TOPIC_OR_PARTITION'));
      const error = rejectProposal(proposed, before, proposer, image);
      if (error !== undefined) return reject(error);
      if (records.length >= MAX_CHANGED_PARTITIONS) return reject(failure('OPERATION_NOT_ATTEMPTED'));
      const isr = proposed.newIsr.map(({ brokerId }) => brokerId);
      const record = changePartition(topicId, before, { isr, recovered: true }, rules.of(topic));
      if (record !== undefined) records.push(record);
      const after = record === undefined ? before : applyPartitionChange(before, record);
      // The proposal has completed a reassignment that removes the leader. The change is applied, and the
      // proposing broker no longer leads.
      if (after.leader !== proposer) return reject(failure('NEW_LEADER_ELECTED'));
      return { ok: true, topicId, ...stateOf(after) };
    });
    return commandResult({ partitions }, records);
  },
});
export type AlterPartitionCommand = CommandOf<typeof alterPartition>;
export type AlterPartitionResponse = ResponseOf<typeof alterPartition>;

function stateOf({
  partition,
  leader,
  leaderEpoch,
  isr,
  partitionEpoch,
  leaderRecoveryState,
}: PartitionImage) {
  return { partition, leader, leaderEpoch, isr, partitionEpoch, leaderRecoveryState };
}

function rejectProposal(
  { leaderEpoch, partitionEpoch, newIsr }: AlterPartition,
  before: PartitionImage,
  proposer: BrokerId,
  image: MetadataImage,
): Failure | undefined {
  if (leaderEpoch > before.leaderEpoch || partitionEpoch > before.partitionEpoch) {
    return failure('NOT_CONTROLLER', 'The leader has newer metadata than this controller.');
  }
  if (leaderEpoch < before.leaderEpoch) return failure('FENCED_LEADER_EPOCH');
  if (proposer !== before.leader) {
    return failure('INVALID_REQUEST', `Broker ${proposer} is not the leader of the partition.`);
  }
  if (partitionEpoch < before.partitionEpoch) return failure('INVALID_UPDATE_VERSION');
  const ids = newIsr.map(({ brokerId }) => brokerId);
  if (new Set(ids).size < ids.length || !ids.every((id) => before.replicas.includes(id))) {
    return failure('INVALID_REQUEST', `[${ids.join()}] is not a subset of the replicas of the partition.`);
  }
  if (!ids.includes(proposer))
    return failure('INVALID_REQUEST', 'The in-sync replicas must include the leader.');
  for (const { brokerId, brokerEpoch } of newIsr) {
    const cause = ineligibility(image, brokerId, brokerEpoch);
    if (cause !== undefined) return failure('INELIGIBLE_REPLICA', `Broker ${brokerId} ${cause}.`);
  }
  return undefined;
}

function ineligibility(image: MetadataImage, id: BrokerId, epoch: number): string | undefined {
  const broker = image.broker(id);
  if (broker === undefined) return 'is not registered';
  if (broker.inControlledShutdown) return 'is shutting down';
  if (broker.fenced) return 'is fenced';
  return broker.epoch === epoch ? undefined : `has epoch ${broker.epoch}, not ${epoch}`;
}
