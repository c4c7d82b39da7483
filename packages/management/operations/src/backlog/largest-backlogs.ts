// Selects the groups and queues that are worth a diagnosis. The number of requests depends only on the number
// of brokers.
import type { ReplicaInfo, UnreachableBroker } from '@tidemark/client/admin';
import { queueNames } from '../queues/queues.ts';
import { offsetLag } from '../topics/topic-lags.ts';
import type { ReadContext } from './partial-reads.ts';

/**
 * Ranks by the difference of offsets, so the true lag can be lower. Groups with an unknown lag follow those
 * with a known one.
 */
export async function largestBacklogs(
  { admin, brokerTimeoutMs: timeoutMs }: ReadContext,
  limit: number,
): Promise<{ readonly groupIds: readonly string[]; readonly unreachable: readonly UnreachableBroker[] }> {
  const { groups, incomplete } = await admin.groups.listByTopic(await admin.topics.listNames(), {
    timeoutMs,
  });
  if (groups.length === 0) return { groupIds: [], unreachable: incomplete };
  const leaders = new Map(groups.map(({ topic }): [string, ReplicaInfo[]] => [topic, []]));
  const { replicas } = await admin.topics.describeReplicas([...leaders.keys()], { timeoutMs });
  for (const replica of replicas) if (replica.isLeader) leaders.get(replica.topic)?.push(replica);
  const lags = new Map<string, number>();
  for (const group of groups) {
    const led = leaders.get(group.topic)!;
    const [{ groupId }, lag] = [group, offsetLag(group, led)];
    const lacksLeader = led.length < Math.max(1, group.positions.length);
    if (lag !== 0 || lacksLeader) lags.set(groupId, (lags.get(groupId) ?? 0) + Math.max(0, lag));
  }
  const ranked = [...lags.keys()].sort().sort((one, other) => lags.get(other)! - lags.get(one)!);
  // Queues without a lag can still have dead jobs.
  const started = new Set(groups.map(({ groupId }) => groupId));
  const queues = [...(await queueNames(admin))].filter((name) => started.has(name) && !lags.has(name));
  return { groupIds: [...ranked, ...queues].slice(0, limit), unreachable: incomplete };
}
