// Metrics for each partition, unless there are more than `metrics.max.partitions`. Metrics with Kafka's names
// are reported only by the leader, so that sums over all nodes count each partition once. The active
// controller reports partitions without a leader. The event loop runs between two metric families, so that a
// page with 10,000 partitions does not delay requests.

import { setImmediate } from 'node:timers/promises';
import { NO_LEADER } from '@tidemark/controller';
import type { ReplicaDescription } from '@tidemark/replica';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import type { PrometheusWriter } from './prometheus-writer.ts';

interface LedPartition {
  readonly labels: string;
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** Undefined if the partition has no leader. */
  readonly replica: ReplicaDescription | undefined;
}

interface HeldReplica {
  readonly labels: string;
  readonly replica: ReplicaDescription;
}

const labelsOf = (topic: string, partition: number): string => `{topic="${topic}",partition="${partition}"}`;

export async function writePartitionMetrics(
  page: PrometheusWriter,
  context: ProcessContext,
  all: readonly ReplicaDescription[],
): Promise<void> {
  const limit = context.config.get('metrics.max.partitions');
  const isShown = limit > 0 && all.length <= limit;
  page.family(
    'tidemark_partition_metrics_shown',
    'gauge',
    '1 if there are per-partition metrics, 0 if this node has more replicas than metrics.max.partitions.',
    [`tidemark_partition_metrics_shown ${isShown ? 1 : 0}`],
  );
  const held: HeldReplica[] = isShown
    ? all.map((replica) => ({ labels: labelsOf(replica.topic, replica.partition), replica }))
    : [];
  const led = isShown ? [...ledPartitions(context, held), ...offlinePartitions(context, limit)] : [];
  for (const [name, help, value] of LED) {
    await setImmediate();
    page.family(name, 'gauge', help, samples(name, led, value));
  }
  for (const [name, help, value] of HELD) {
    await setImmediate();
    page.family(name, 'gauge', help, samples(name, held, value));
  }
}

function* samples<T extends { readonly labels: string }>(
  name: string,
  rows: readonly T[],
  value: (row: T) => number | undefined,
): Iterable<string> {
  for (const row of rows) {
    const sample = value(row);
    if (sample !== undefined) yield `${name}${row.labels} ${sample}`;
  }
}

function* ledPartitions(
  { metadata, self }: ProcessContext,
  held: readonly HeldReplica[],
): Iterable<LedPartition> {
  for (const { labels, replica } of held) {
    const image = metadata.image.topicById(replica.topicId)?.partitions[replica.partition];
    if (image?.leader !== self) continue;
    yield { labels, leader: image.leader, replicas: image.replicas, isr: image.isr, replica };
  }
}

function* offlinePartitions({ metadata }: ProcessContext, limit: number): Iterable<LedPartition> {
  if (!metadata.isActive) return;
  let left = limit;
  for (const topic of metadata.image.topics()) {
    for (const { partition, leader, replicas, isr } of topic.partitions) {
      if (leader !== NO_LEADER || left-- <= 0) continue;
      yield { labels: labelsOf(topic.name, partition), leader, replicas, isr, replica: undefined };
    }
  }
}

type Family<T> = readonly [name: string, help: string, value: (of: T) => number | undefined];

const LED: readonly Family<LedPartition>[] = [
  [
    'kafka_topic_partition_current_offset',
    'Current Offset of a Broker at Topic/Partition',
    ({ replica }) => replica?.highWatermark,
  ],
  [
    'kafka_topic_partition_oldest_offset',
    'Oldest Offset of a Broker at Topic/Partition',
    ({ replica }) => replica?.logStartOffset,
  ],
  ['kafka_topic_partition_leader', 'Leader Broker ID of this Topic/Partition', ({ leader }) => leader],
  [
    'kafka_topic_partition_leader_is_preferred',
    '1 if Topic/Partition is using the Preferred Broker',
    ({ leader, replicas }) => (leader === replicas[0] ? 1 : 0),
  ],
  [
    'kafka_topic_partition_replicas',
    'Number of Replicas for this Topic/Partition',
    ({ replicas }) => replicas.length,
  ],
  [
    'kafka_topic_partition_in_sync_replica',
    'Number of In-Sync Replicas for this Topic/Partition',
    ({ isr }) => isr.length,
  ],
  [
    'kafka_topic_partition_under_replicated_partition',
    '1 if Topic/Partition is under Replicated',
    ({ isr, replicas }) => (isr.length < replicas.length ? 1 : 0),
  ],
  [
    'tidemark_partition_follower_lag_records',
    'Maximum number of records that a follower is behind the leader.',
    ({ replica }) => (replica === undefined ? undefined : followerLag(replica)),
  ],
];

const HELD: readonly Family<HeldReplica>[] = [
  ['tidemark_partition_size_bytes', 'Size of the replica on this node.', ({ replica }) => replica.sizeBytes],
  [
    'tidemark_partition_unflushed_records',
    'Number of records on this node that are not yet flushed to disk.',
    ({ replica }) => Math.max(0, replica.logEndOffset - replica.flushedOffset),
  ],
];

/**
 * The largest number of records that a follower is missing. A follower that has not contacted the leader yet
 * counts as missing all records.
 */
export function followerLag({ roleState, logEndOffset, localLogStartOffset }: ReplicaDescription): number {
  if (roleState.role !== 'leader') return 0;
  return roleState.followers.reduce(
    (most, follower) => Math.max(most, logEndOffset - Math.max(follower.logEndOffset, localLogStartOffset)),
    0,
  );
}
