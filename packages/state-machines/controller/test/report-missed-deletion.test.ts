import { expect } from 'chai';
import type { Offset } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

describe('a missed deletion', () => {
  it('only advances, needs the current leader epoch, and is removed with its topic', () => {
    const cluster = TestCluster.withBrokers(2);
    cluster.create({ name: 'a', assignments: [{ partition: 0, replicas: [1, 2] }] });
    const topicId = cluster.image.topicByName('a')!.id;
    const { partition, leaderEpoch } = cluster.partition('a');
    const report = (offset: number) =>
      cluster.must({
        type: 'reportMissedDeletion',
        topicId,
        partition,
        leaderEpoch,
        beforeOffset: offset as Offset,
      });
    report(5);
    report(3);
    cluster.fence(1);
    expect(() => report(9)).to.throw(/has ended/);
    expect(cluster.image.missedDeletionOffset(topicId, 0)).to.equal(5);
    cluster.must({ type: 'deleteTopics', topics: [{ name: 'a' }] });
    expect(cluster.image.missedDeletionOffset(topicId, 0)).to.equal(0);
  });
});
