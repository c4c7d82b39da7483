// Finds the partitions of a topic that have a leader, but do not accept writes with acks=all.
import type { ReplicasDescription, TopicDescription } from '@tidemark/client/admin';
import { requiredInSyncReplicas } from '@tidemark/client/internal';

export interface RefusedWrites {
  readonly partitionCount: number;
  /** Why the first affected partition refuses writes. */
  readonly cause: string;
}

/**
 * Counts the partitions that refuse writes with acks=all, or returns undefined if there are none. `settings`
 * is empty if the caller may not read the topic's settings, and then only rejections reported by the leaders
 * count.
 */
export function refusedWrites(
  { topicId, partitions }: TopicDescription,
  { replicas, unreachable }: ReplicasDescription,
  settings: Parameters<typeof requiredInSyncReplicas>[0],
): RefusedWrites | undefined {
  const rejections = new Map(
    replicas.flatMap((replica) =>
      replica.topicId === topicId && replica.roleState.role === 'leader'
        ? [[replica.partition, replica.roleState.rejection] as const]
        : [],
    ),
  );
  const causes = partitions.flatMap(({ partition, leaderId, inSyncReplicas, replicas: assigned }) => {
    if (leaderId < 0) return [];
    // Without a majority of the controllers, dead brokers stay in the in-sync replicas.
    const running = inSyncReplicas.filter(
      (id) => !unreachable.some(({ brokerId }) => brokerId === id),
    ).length;
    const required = settings.length === 0 ? 0 : requiredInSyncReplicas(settings, assigned.length);
    if (running >= required) return rejections.get(partition) ?? [];
    return `${running} of ${assigned.length} replicas ${running === 1 ? 'is' : 'are'} running and in sync, but min.insync.replicas is ${required}`;
  });
  return causes[0] === undefined ? undefined : { partitionCount: causes.length, cause: causes[0] };
}
