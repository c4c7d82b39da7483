// The state, size and backlog of some topics. The number of requests does not grow with topics or groups.
// DESCRIBE on a topic is enough.
import type { ReplicaInfo, TopicDescription, UnreachableBroker } from '@tidemark/client/admin';
import { ACCESS_MODE_CONFIG } from '@tidemark/config';
import type { TidemarkError } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { queueNames, queueNeeding } from '../queues/queues.ts';
import { refusedWrites, type RefusedWrites } from './refused-writes.ts';
import { partitionRow, type PartitionRow } from './topic-inspection.ts';
import { topicGroupRows, type TopicGroupRow } from './topic-lags.ts';
import { topicRow, type TopicRow } from './topic-overview.ts';

export interface TopicSummary extends TopicRow {
  /** The leaders of all partitions have responded. Otherwise, `sizeBytes` and `offsets` are -1. */
  readonly isComplete: boolean;
  /** Total size of the topic's replicas on all brokers that have responded. */
  readonly sizeBytes: number;
  /** An upper bound for the number of records. */
  readonly offsets: number;
  /** The queue to which the topic belongs, if any. */
  readonly queue: string | undefined;
  /** Undefined without the permission to read settings. */
  readonly accessMode: string | undefined;
  readonly refusedWrites: RefusedWrites | undefined;
  readonly partitions: readonly (PartitionRow & Pick<ReplicaInfo, 'retentionGroups'>)[];
  /** The groups that read the topic. Groups with an unknown lag come first, followed by the largest lags. */
  readonly groups: readonly (TopicGroupRow & { readonly isQueue: boolean })[];
  readonly error: TidemarkError | undefined;
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/**
 * In the order of `names`, which must be distinct. It never creates a topic, and needs no controller quorum.
 */
export async function summarizeTopics(
  context: Pick<OperationContext, 'admin' | 'brokerTimeoutMs'>,
  names: readonly string[],
): Promise<{ readonly topics: readonly TopicSummary[]; readonly unreachable: readonly UnreachableBroker[] }> {
  if (names.length === 0) return { topics: [], unreachable: [] };
  const { admin, brokerTimeoutMs: timeoutMs } = context;
  const [described, { groups, incomplete }, { replicas, unreachable }, configs, queues] = await Promise.all([
    admin.topics.describeMany(names),
    admin.groups.listByTopic(names, { timeoutMs }),
    admin.topics.describeReplicas(names, { timeoutMs }),
    admin.configs.describeMany(
      names.map((name) => ({ type: 'topic', name })),
      [ACCESS_MODE_CONFIG, 'min.insync.replicas'],
      { allowStale: true },
    ),
    queueNames(admin),
  ]);
  const measured = described.map((topic) => ({
    ...topicRow(topic),
    ...logsOf(
      topic,
      replicas.filter(({ topicId, error }) => topicId === topic.topicId && error === undefined),
    ),
    error: topic.error,
  }));
  const rows = await topicGroupRows(
    context,
    groups,
    new Map(measured.map(({ name, partitions }) => [name, partitions])),
  );
  const topics = measured.map((each, at): TopicSummary => ({
    ...each,
    accessMode: configs[at]!.entries.find(({ name }) => name === ACCESS_MODE_CONFIG)?.value,
    refusedWrites: refusedWrites(described[at]!, { replicas, unreachable }, configs[at]!.entries),
    queue: queueNeeding(each.name, queues),
    groups: rows
      .filter(({ topic }) => topic === each.name)
      .map((row) => ({ ...row, isQueue: row.type === 'share' && queues.has(row.groupId) })),
  }));
  const byBroker = new Map([...incomplete, ...unreachable].map((each) => [each.brokerId, each]));
  return { topics, unreachable: [...byBroker.values()] };
}

function logsOf(topic: TopicDescription, replicas: readonly ReplicaInfo[]) {
  const leaders = new Map(replicas.filter(({ isLeader }) => isLeader).map((each) => [each.partition, each]));
  const partitions = topic.partitions.map((each) => {
    const leader = leaders.get(each.partition);
    return { ...partitionRow(each, leader), retentionGroups: leader?.retentionGroups ?? [] };
  });
  const isComplete = partitions.every(({ highWatermark }) => highWatermark >= 0);
  return {
    partitions,
    isComplete,
    sizeBytes: isComplete ? sum(replicas.map(({ sizeBytes }) => sizeBytes)) : -1,
    offsets: isComplete ? sum(partitions.map((each) => each.highWatermark - each.logStartOffset)) : -1,
  };
}
