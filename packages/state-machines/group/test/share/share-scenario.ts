// Members of a share group, and a runtime that creates share states when the test says so.

import type { UninitializedShares } from '@tidemark/group';
import { ConsumerScenario, groupId } from '../consumer/consumer-scenario.ts';

export class ShareScenario extends ConsumerScenario {
  /**
   * Sends a heartbeat that may wait for news. Members name their topics when they join and when they change
   * them.
   */
  share(member: string, memberEpoch: number, requested?: readonly string[]): number {
    const topics = requested ?? (memberEpoch === 0 ? ['orders'] : undefined);
    const rebalanceTimeoutMs = topics === undefined ? undefined : 0;
    return this.beat(member, memberEpoch, { isShare: true, owned: [], topics, rebalanceTimeoutMs });
  }

  get uninitialized(): UninitializedShares | undefined {
    return this.coordinator.shard.uninitializedShares()[0];
  }

  /** As `PARTITION from TIME`. */
  get starts(): readonly string[] {
    const partitions = this.uninitialized?.partitions ?? [];
    return partitions.map(({ topic, partition, heardAtMs }) => {
      return `${topic}-${partition} from ${heardAtMs === 0 ? 'the beginning' : 'when it was heard of'}`;
    });
  }

  /** The share states of these partitions were created; by default all that the group waits for. */
  initialized(only?: readonly number[]): void {
    const partitions = (this.uninitialized?.partitions ?? [])
      .filter(({ partition }) => only?.includes(partition) ?? true)
      .map(({ topicId, topic, partition }) => ({ topicId, topic, partitions: [partition] }));
    this.send({ type: 'changeShares', change: 'initialized', partitions });
  }

  /** The members with their partitions. */
  get assigned(): Readonly<Record<string, string>> {
    const described = this.coordinator.shard.describe(groupId);
    const members = described.ok ? described.group.members : [];
    return Object.fromEntries(
      members.map(({ memberId, consumer }) => [
        memberId,
        consumer!.assigned.map(({ topic, partition }) => `${topic}-${partition}`).join(' '),
      ]),
    );
  }
}
