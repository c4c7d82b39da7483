// Fetches the group's current assignment for a leader that returned as a static member and must keep the
// assignment (KIP-814). The leader does not know the partition counts it was based on. Partitions added
// during its absence are not assigned to any member.
import { decodeAssignment } from '@tidemark/group';
import { errorFromDetail } from '@tidemark/grpc';
import { topicPartitionKey } from './assignment.ts';
import type { CoordinatorCalls, CoordinatorCallOptions } from './coordinator-calls.ts';
import { fetchGroupDescription } from './group-description.ts';

/**
 * Returns the number of assigned partitions of each topic. Undefined if the assignment is unavailable or
 * unreadable, or if the group has moved to another generation.
 */
export async function fetchCurrentAssignment(
  calls: CoordinatorCalls,
  groupId: string,
  generation: number,
  options: CoordinatorCallOptions,
): Promise<ReadonlyMap<string, number> | undefined> {
  const group = await fetchGroupDescription(calls, groupId, options);
  if (errorFromDetail(group.error) !== undefined || group.generationId !== generation) return undefined;
  const counts = new Map<string, number>();
  const seen = new Set<string>();
  for (const { assignment } of group.members) {
    const decoded = decodeAssignment(assignment);
    if (!decoded.ok) return undefined;
    for (const topicPartition of decoded.assignment.partitions) {
      if (seen.has(topicPartitionKey(topicPartition))) continue;
      seen.add(topicPartitionKey(topicPartition));
      counts.set(topicPartition.topic, (counts.get(topicPartition.topic) ?? 0) + 1);
    }
  }
  return counts;
}
