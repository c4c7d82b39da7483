// A snapshot of a partition: its metadata and the response, or error, of each broker that should have a
// replica. Pure.
import { groupBy, partitionName } from '@tidemark/core';
import type {
  ConfigDescription,
  PartitionDescription,
  ReplicaInfo,
  ReplicasDescription,
  RetiredLogInfo,
  TopicDescription,
} from './admin-types.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';

export type ReplicaResponse =
  | { readonly kind: 'described'; readonly brokerId: number; readonly replica: ReplicaInfo }
  /** The broker responds, but does not have the replica (yet). */
  | { readonly kind: 'absent'; readonly brokerId: number }
  /** The broker has the replica, but cannot open its log. */
  | { readonly kind: 'unopened'; readonly brokerId: number; readonly cause: string }
  | { readonly kind: 'unknown'; readonly brokerId: number; readonly cause: string };

export interface PartitionStatus extends PartitionDescription {
  readonly topic: string;
  readonly topicId: string;
  /** Number of in-sync replicas that acks=all requires, including the leader. */
  readonly minInsyncReplicas: number;
  /** `unclean.leader.election.enable`. */
  readonly uncleanElection: boolean;
  /** One entry per replica, in assignment order. */
  readonly responses: readonly ReplicaResponse[];
  /** The older copies on running brokers. They are only looked for if the partition has no leader. */
  readonly retiredLogs: readonly RetiredLogInfo[];
}

/**
 * Combines metadata, replica states and topic configs into one entry per partition. `brokers` contains the
 * brokers that were queried.
 */
export function partitionStatuses(
  topics: readonly TopicDescription[],
  brokers: readonly BrokerInfo[],
  { replicas, unreachable }: ReplicasDescription,
  configs: readonly ConfigDescription[],
  retiredLogs: readonly RetiredLogInfo[],
): readonly PartitionStatus[] {
  const retired = groupBy(retiredLogs, ({ topicId, partition }) => partitionName(topicId, partition));
  const described = new Map(
    replicas.map((replica) => [
      `${partitionName(replica.topic, replica.partition)}@${replica.brokerId}`,
      replica,
    ]),
  );
  const causes = new Map(unreachable.map(({ brokerId, error }) => [brokerId, error.message]));
  const requested = new Set(brokers.map(({ id }) => id));
  const responseOf = (topic: string, partition: number, brokerId: number): ReplicaResponse => {
    const replica = described.get(`${partitionName(topic, partition)}@${brokerId}`);
    if (replica?.brokerId === brokerId) {
      if (replica.error === undefined) return { kind: 'described', brokerId, replica };
      return { kind: 'unopened', brokerId, cause: replica.error.message };
    }
    const cause = causes.get(brokerId);
    if (cause !== undefined) return { kind: 'unknown', brokerId, cause };
    if (!requested.has(brokerId)) {
      return { kind: 'unknown', brokerId, cause: 'it is not registered with the cluster' };
    }
    return { kind: 'absent', brokerId };
  };
  return topics.flatMap(({ name, topicId, partitions }) => {
    const entries = configs.find(({ resource }) => resource.name === name)?.entries ?? [];
    return partitions.map((partition): PartitionStatus => ({
      ...partition,
      topic: name,
      topicId,
      minInsyncReplicas: requiredInSyncReplicas(
        entries,
        partition.replicas.length - partition.addingReplicas.length,
      ),
      uncleanElection: entries.some(
        (entry) => entry.name === 'unclean.leader.election.enable' && entry.value === 'true',
      ),
      responses: partition.replicas.map((brokerId) => responseOf(name, partition.partition, brokerId)),
      retiredLogs: (retired.get(partitionName(topicId, partition.partition)) ?? []).filter(
        ({ brokerId }) => partition.leaderId < 0 && !partition.replicas.includes(brokerId),
      ),
    }));
  });
}

/**
 * The same rule as in the brokers: the configured value, limited to the number of replicas. The default is 2
 * with three or more replicas, otherwise 1.
 */
export function requiredInSyncReplicas(entries: ConfigDescription['entries'], replicaCount: number): number {
  const entry = entries.find(({ name }) => name === 'min.insync.replicas');
  if (entry === undefined || entry.source === 'default') return replicaCount >= 3 ? 2 : 1;
  return Math.min(Number(entry.value), replicaCount);
}
