// Describes one topic with the offsets and sizes of its partitions, and its settings.
import type {
  Admin,
  ConfigItem,
  PartitionDescription,
  ReplicaInfo,
  RetentionGroupInfo,
  TopicDescription,
  UnreachableBroker,
} from '@tidemark/client/admin';

export interface PartitionRow extends PartitionDescription, Pick<ReplicaInfo, 'tiers'> {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
  readonly sizeBytes: number;
  readonly segments: number;
}

/** Values are -1 if the leader did not respond. */
export function partitionRow(partition: PartitionDescription, leader: ReplicaInfo | undefined): PartitionRow {
  return {
    ...partition,
    logStartOffset: leader?.logStartOffset ?? -1,
    highWatermark: leader?.highWatermark ?? -1,
    logEndOffset: leader?.logEndOffset ?? -1,
    sizeBytes: leader?.sizeBytes ?? -1,
    segments: leader?.segmentCount ?? -1,
    ...(leader?.tiers && { tiers: leader.tiers }),
  };
}

async function topicConfigs(admin: Admin, topic: string): Promise<readonly ConfigItem[]> {
  return (await admin.configs.describe({ type: 'topic', name: topic })).entries;
}

export interface TopicInspection {
  readonly topic: TopicDescription;
  readonly rows: readonly PartitionRow[];
  /** Share groups that keep records beyond the retention limits. */
  readonly holds: readonly (RetentionGroupInfo & { readonly partition: number })[];
  readonly unreachable: readonly UnreachableBroker[];
  readonly configs: readonly ConfigItem[];
}

export async function inspectTopic(admin: Admin, name: string): Promise<TopicInspection> {
  const found = await admin.topics.describe(name);
  const { replicas, unreachable } = await admin.topics.describeReplicas([name]);
  const leaders = new Map(
    replicas.filter(({ isLeader }) => isLeader).map((replica) => [replica.partition, replica]),
  );
  return {
    topic: found,
    rows: found.partitions.map((partition) => partitionRow(partition, leaders.get(partition.partition))),
    holds: [...leaders.values()].flatMap(({ partition, retentionGroups }) =>
      retentionGroups.filter(({ heldBytes }) => heldBytes > 0).map((hold) => ({ partition, ...hold })),
    ),
    unreachable,
    configs: await topicConfigs(admin, name),
  };
}
