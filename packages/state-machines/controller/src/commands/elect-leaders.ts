// ElectLeaders (KIP-460): an operator requests the preferred leader, or any leader with possible data loss.

import { listOf, struct, text, type CodecValue } from '@tidemark/codec';
import { failure, type Failure } from '@tidemark/core';
import { NO_LEADER, resultCodec, signedVarint, enumOf } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { PartitionImage } from '../image/partition-image.ts';
import type { PartitionChangeRecord } from '../metadata-record.ts';
import { changePartition, preferredLeader } from '../partitions/partition-change.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { applyPartitionChange } from '../records/partition.ts';
import { MAX_CHANGED_PARTITIONS } from './alter-partition.ts';
import { defineCommand, commandResult, type CommandOf } from './command.ts';

export const topicPartition = { topic: text, partition: signedVarint };
const topicPartitionName = struct(topicPartition);
export type TopicPartitionName = CodecValue<typeof topicPartitionName>;
export const topicPartitionResult = resultCodec(topicPartition, topicPartition);
export type TopicPartitionResult = CodecValue<typeof topicPartitionResult>;

/**
 * Errors: ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE,
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
export const electLeaders = defineCommand({
  type: 'electLeaders',
  code: 8,
  fields: {
    /**
     * `preferred` elects the first replica if it is in sync. `unclean` elects any replica for partitions
     * without a leader.
     */
    election: enumOf('preferred', 'unclean'),
  },
  /** Default: all partitions. The response then omits partitions that need no election. */
  optional: { partitions: listOf(topicPartitionName) },
  response: { partitions: listOf(topicPartitionResult) },
  handle: ({ election, partitions }, { image, config }) => {
    const rules = new TopicRules(config, image, (id) => image.isActive(id));
    const records: PartitionChangeRecord[] = [];
    const seen = new Set<string>();
    const elect = ({ topic: name, partition }: TopicPartitionName): TopicPartitionResult => {
      const reject = (error: Failure) => ({ ...error, topic: name, partition });
      const topic = image.topicByName(name);
      const before = topic?.partitions[partition];
      if (topic === undefined || before === undefined) return reject(failure('UNKNOWN_TOPIC_OR_PARTITION'));
      const key = `${name}-${partition}`;
      if (seen.has(key))
        return reject(failure('INVALID_REQUEST', 'The request contains the partition more than once.'));
      seen.add(key);
      const wanted = wantedLeader(image, election, before);
      if (before.leader === wanted && wanted !== NO_LEADER) return reject(failure('ELECTION_NOT_NEEDED'));
      if (records.length >= MAX_CHANGED_PARTITIONS) return reject(failure('OPERATION_NOT_ATTEMPTED'));
      const isr = before.isr.filter((id) => image.isActive(id));
      const record = changePartition(topic.id, before, { isr, election }, rules.of(topic));
      const leader = record === undefined ? before.leader : applyPartitionChange(before, record).leader;
      if (election === 'preferred' && leader !== wanted) {
        return reject(failure('PREFERRED_LEADER_NOT_AVAILABLE'));
      }
      if (leader === NO_LEADER) return reject(failure('ELIGIBLE_LEADERS_NOT_AVAILABLE'));
      records.push(record!);
      return { ok: true, topic: name, partition };
    };
    const results = Array.from(partitions ?? partitionsToElect(image, election), elect);
    return commandResult({ partitions: results }, records);
  },
});
export type ElectLeadersCommand = CommandOf<typeof electLeaders>;

type Election = 'preferred' | 'unclean';

const wantedLeader = (image: MetadataImage, election: Election, { replicas, leader }: PartitionImage) =>
  election === 'preferred' ? preferredLeader(replicas, (id) => image.leaderRank(id)) : leader;

/** The partitions that need an election of this kind. */
export function* partitionsToElect(image: MetadataImage, election: Election): Iterable<TopicPartitionName> {
  for (const { name, partitions } of image.topics()) {
    for (const each of partitions) {
      if (each.leader === NO_LEADER || each.leader !== wantedLeader(image, election, each))
        yield { topic: name, partition: each.partition };
    }
  }
}
