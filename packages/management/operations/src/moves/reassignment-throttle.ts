// Sets and removes the throttles of a reassignment (KIP-73): the rate on every broker that sends or receives
// data, and the list of throttled replicas on each topic. The controller removes them after a move. A client
// must do that only for moves that have never begun.
import type { Admin, ConfigAlteration } from '@tidemark/client/admin';
import {
  FOLLOWER_THROTTLED_REPLICAS_CONFIG as FOLLOWERS,
  LEADER_THROTTLED_REPLICAS_CONFIG as LEADERS,
  THROTTLED_RATE_CONFIGS as RATES,
} from '@tidemark/config';
import { mergeThrottledReplicas, type MoveThrottle } from './reassignment-plan.ts';

/** Topic settings that belong to a move in progress and not to the topic. Copies and exports omit them. */
export const isMoveSetting = (name: string): boolean => name === LEADERS || name === FOLLOWERS;

async function listsOf(admin: Admin, topics: readonly string[]) {
  const resources = topics.map((name) => ({ type: 'topic', name }) as const);
  const results =
    resources.length === 0 ? [] : await admin.configs.describeMany(resources, [LEADERS, FOLLOWERS]);
  return results.map(({ resource, entries, error }) => {
    if (error !== undefined && error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
    const valueOf = (name: string): string => entries.find((entry) => entry.name === name)?.value ?? '';
    return { topic: resource.name, leaders: valueOf(LEADERS), followers: valueOf(FOLLOWERS) };
  });
}

async function alter(admin: Admin, alterations: readonly ConfigAlteration[]): Promise<void> {
  if (alterations.length === 0) return;
  for (const { error } of await admin.configs.alterMany(alterations)) if (error !== undefined) throw error;
}

const ratesOf = (brokerIds: readonly number[], value: string | null): ConfigAlteration[] =>
  brokerIds.map((id) => ({
    resource: { type: 'broker', name: `${id}` },
    changes: Object.fromEntries(RATES.map((name) => [name, value])),
  }));

/** Returns a sentence that describes the throttles, or an empty string if no data is moved. */
export async function setThrottle(
  admin: Admin,
  { brokerIds, leaders, followers }: MoveThrottle,
  bytesPerSecond: number,
): Promise<string> {
  if (brokerIds.length === 0) return '';
  const topics = [...new Set([...leaders.keys(), ...followers.keys()])];
  const before = await listsOf(admin, topics);
  await alter(admin, [
    ...ratesOf(brokerIds, `${bytesPerSecond}`),
    ...before.map((lists): ConfigAlteration => ({
      resource: { type: 'topic', name: lists.topic },
      changes: {
        [LEADERS]: mergeThrottledReplicas(lists.leaders, leaders.get(lists.topic) ?? []),
        [FOLLOWERS]: mergeThrottledReplicas(lists.followers, followers.get(lists.topic) ?? []),
      },
    })),
  ]);
  return `throttled to ${bytesPerSecond} bytes/s: brokers ${brokerIds.join(', ')}, topics ${topics.join(', ')}`;
}

async function throttledTopics(admin: Admin, topics: readonly string[]): Promise<readonly string[]> {
  return (await listsOf(admin, topics))
    .filter(({ leaders, followers }) => leaders !== '' || followers !== '')
    .map(({ topic }) => topic);
}

/** Whether a throttle would hold for moves of these topics. */
export async function hasThrottle(admin: Admin, topics: readonly string[]): Promise<boolean> {
  return (await throttledTopics(admin, topics)).length > 0;
}

export async function removeThrottle(admin: Admin, topics: readonly string[]): Promise<string> {
  const { brokers } = await admin.cluster.describe();
  const throttled = await throttledTopics(admin, topics);
  const brokerIds = brokers.map(({ id }) => id);
  await alter(admin, [
    ...ratesOf(brokerIds, null),
    ...throttled.map((name): ConfigAlteration => ({
      resource: { type: 'topic', name },
      changes: { [LEADERS]: null, [FOLLOWERS]: null },
    })),
  ]);
  const lists =
    throttled.length === 0 ? 'no topic had a list' : `lists of topics ${throttled.join(', ')} removed`;
  return `throttles removed: rates of brokers ${brokerIds.join(', ')}; ${lists}`;
}
