// Offsets that are committed with their own retention time (OffsetCommit 2 to 4).

import { expect } from 'chai';
import type { PartitionIndex } from '@tidemark/core';
import { ConsumerScenario, groupId } from './consumer/consumer-scenario.ts';
import { topicIdOf } from './consumer/topics.ts';
import { timeAt } from './coordinator.ts';

const HOUR_MS = 3_600_000;

describe('the retention time of a commit', () => {
  let scenario: ConsumerScenario;
  beforeEach(() => {
    scenario = new ConsumerScenario({ orders: { partitions: 4 } }, { offsetsRetentionMs: 10 * HOUR_MS });
  });

  function commit(partition: number, retentionMs: number | undefined): void {
    const topicPartition = {
      topic: 'orders',
      topicId: topicIdOf('orders'),
      partition: partition as PartitionIndex,
    };
    const offsets = [{ ...topicPartition, offset: 1, leaderEpoch: -1, metadata: '' }];
    scenario.send({ type: 'commitOffsets', memberId: '', generation: -1, offsets, retentionMs });
  }

  function keptAfter(hours: number): readonly number[] {
    scenario.nowMs = hours * HOUR_MS;
    const { coordinator } = scenario;
    coordinator.take(coordinator.shard.expireOffsets(timeAt(scenario.nowMs)), scenario.nowMs);
    const fetched = coordinator.shard.fetchOffsets(groupId, undefined);
    return fetched.ok ? fetched.offsets.map(({ partition }) => partition) : [];
  }

  it('replaces offsets.retention.minutes, also at the next coordinator', () => {
    for (const [partition, retentionMs] of [
      HOUR_MS,
      undefined,
      20 * HOUR_MS,
      Number.MAX_SAFE_INTEGER,
    ].entries()) {
      commit(partition, retentionMs);
    }
    scenario.failOver();
    expect([0.9, 1, 10, 20].map(keptAfter)).deep.equal([[0, 1, 2, 3], [1, 2, 3], [2, 3], [3]]);
  });

  it('ends with the next commit', () => {
    commit(0, HOUR_MS);
    commit(0, undefined);
    expect(keptAfter(2)).deep.equal([0]);
  });

  it('does not apply while a member subscribes to the topic', () => {
    commit(0, HOUR_MS);
    scenario.beat('a', 0);
    expect(keptAfter(2)).deep.equal([0]);
  });
});
