import { expect } from 'chai';
import { topicIdFromBytes, type BrokerEpoch, type BrokerId, type PartitionIndex } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const b = (id: number) => id as BrokerId;

/** Topic a has replicas 1, 2 and 3, with min.insync.replicas=2. */
function cluster3(): TestCluster {
  const cluster = TestCluster.withBrokers(3, { file: 'min.insync.replicas=2' });
  for (const id of [1, 2, 3]) cluster.heartbeat(id);
  cluster.create({ name: 'a', assignments: [{ partition: 0, replicas: [1, 2, 3] }] });
  return cluster;
}

/**
 * Reports that broker `id` cannot open its replica of partition 0. Returns the number of changed partitions.
 */
function report(cluster: TestCluster, id: number, topics = ['a']): number {
  const partitions = topics.map((name) => {
    const topicId = cluster.image.topicByName(name)?.id ?? topicIdFromBytes(new Uint8Array(16));
    return { topicId, partition: 0 as PartitionIndex, cause: 'it is damaged' };
  });
  const brokerEpoch = cluster.image.broker(id)!.epoch;
  return cluster.must({ type: 'reportOfflineReplicas', brokerId: b(id), brokerEpoch, partitions }).changed;
}

describe('an offline replica', () => {
  it('hands over leadership and leaves the ISR and ELR', () => {
    const cluster = cluster3();
    expect(report(cluster, 1)).to.equal(1);
    expect(cluster.partition('a')).to.include({
      leader: 2,
      leaderEpoch: 1,
      leaderRecoveryState: 'recovered',
    });
    expect(cluster.partition('a')).to.deep.include({ isr: [2, 3], elr: [] });
    expect(report(cluster, 1), 'reported again').to.equal(0);
    expect(report(cluster, 2)).to.equal(1);
    expect(cluster.partition('a')).to.deep.include({ isr: [3], elr: [], leader: 3 });
  });

  it('stays eligible if it only lacks memory, and leads as soon as it is open', () => {
    const cluster = cluster3();
    const topicId = cluster.image.topicByName('a')!.id;
    const closed = [{ topicId, partition: 0 as PartitionIndex, cause: '', isUntouched: true }];
    const send = (id: number, partitions = closed): number => {
      const { id: brokerId, epoch: brokerEpoch } = cluster.image.broker(id)!;
      const { changed } = cluster.must({ type: 'reportOfflineReplicas', brokerId, brokerEpoch, partitions });
      cluster.sessions.reportOffline(brokerId, brokerEpoch, partitions);
      return changed;
    };
    expect([1, 2, 3, 1, 2, 3].map((id) => send(id))).to.deep.equal([1, 1, 0, 0, 0, 0]);
    expect(cluster.partition('a')).to.deep.include({ isr: [3], elr: [2], leader: 3 });
    send(2, []);
    send(3);
    expect(cluster.partition('a')).to.deep.include({ isr: [2], elr: [3], leader: 2 });
  });

  it('leaves the ISR as a follower without a new leader epoch', () => {
    const cluster = cluster3();
    expect(report(cluster, 3)).to.equal(1);
    expect(cluster.partition('a')).to.deep.include({ isr: [1, 2], elr: [], leader: 1, leaderEpoch: 0 });
  });

  it('is replaced by an eligible replica if no other replica is in sync', () => {
    const cluster = cluster3();
    cluster.fence(2);
    cluster.fence(3);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [3], leader: 1 });
    expect(report(cluster, 1), 'no live replica').to.equal(0);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [3], leader: 1 });
    cluster.heartbeat(3);
    expect(report(cluster, 1), 'reported again').to.equal(1);
    expect(cluster.partition('a')).to.deep.include({ isr: [3], elr: [], leader: 3 });
  });

  it('leaves the ELR, so that it cannot be elected', () => {
    const cluster = cluster3();
    cluster.fence(2);
    cluster.fence(3);
    cluster.heartbeat(3);
    expect(report(cluster, 3)).to.equal(1);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [], leader: 1 });
    cluster.fence(1);
    expect(cluster.partition('a')).to.deep.include({ isr: [], elr: [1], leader: -1 });
  });

  it('stays leader if no other replica can lead without data loss, even if unclean election is enabled', () => {
    const cluster = TestCluster.withBrokers(2, { file: 'unclean.leader.election.enable=true' });
    for (const id of [1, 2]) cluster.heartbeat(id);
    cluster.create({ name: 'a', assignments: [{ partition: 0, replicas: [1, 2] }] });
    cluster.create({ name: 'alone', assignments: [{ partition: 0, replicas: [1] }] });
    expect(report(cluster, 2)).to.equal(1);
    expect(report(cluster, 1, ['a', 'alone'])).to.equal(0);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], leader: 1 });
    expect(cluster.partition('alone')).to.deep.include({ isr: [1], leader: 1 });
  });

  it('returns to the ISR when the leader proposes it', () => {
    const cluster = cluster3();
    report(cluster, 1);
    cluster.must({ type: 'balanceLeaders', brokers: [b(1)] });
    cluster.must({ type: 'electLeaders', election: 'preferred' });
    cluster.runDueTasks();
    expect(cluster.partition('a').leader, 'not preferred while out of sync').to.equal(2);
    const { leaderEpoch, partitionEpoch, partition } = cluster.partition('a');
    const newIsr = [1, 2, 3].map((id) => ({ brokerId: b(id), brokerEpoch: cluster.image.broker(id)!.epoch }));
    const proposal = { topicId: cluster.image.topicByName('a')!.id, partition, leaderEpoch, partitionEpoch };
    cluster.must({
      type: 'alterPartition',
      brokerId: b(2),
      brokerEpoch: cluster.image.broker(2)!.epoch,
      partitions: [{ ...proposal, newIsr }],
    });
    expect(cluster.partition('a').isr).to.deep.equal([1, 2, 3]);
  });

  it('is reported by the current incarnation only; unknown and duplicate partitions are ignored', () => {
    const cluster = cluster3();
    const brokerEpoch = (cluster.image.broker(1)!.epoch - 1) as BrokerEpoch;
    const command = { type: 'reportOfflineReplicas', brokerId: b(1), brokerEpoch, partitions: [] } as const;
    expect(cluster.run(command)).to.include({ error: 'STALE_BROKER_EPOCH' });
    expect(report(cluster, 1, ['gone', 'a', 'a'])).to.equal(1);
  });
});

describe('a damaged replica', () => {
  function reportDamaged(cluster: TestCluster, id: number, source: number | null): number {
    const topicId = cluster.image.topicByName('a')!.id;
    const damaged = [
      { topicId, partition: 0 as PartitionIndex, cause: '', source: source as BrokerId | null },
    ];
    const broker = { brokerId: b(id), brokerEpoch: cluster.image.broker(id)!.epoch };
    return cluster.must({ type: 'reportOfflineReplicas', ...broker, partitions: [], damaged }).changed;
  }

  it('stays in the ISR unless its source is in sync', () => {
    const cluster = cluster3();
    expect(reportDamaged(cluster, 1, null)).to.equal(0);
    cluster.fence(3);
    expect(reportDamaged(cluster, 1, 3)).to.equal(0);
    expect(reportDamaged(cluster, 1, 2)).to.equal(1);
    expect(cluster.partition('a')).to.deep.include({ isr: [2], elr: [], leader: 2 });
  });

  it('leaves the ISR as a follower in a new leader epoch, once', () => {
    const cluster = cluster3();
    expect([reportDamaged(cluster, 3, 1), reportDamaged(cluster, 3, 1)]).to.deep.equal([1, 0]);
    expect(cluster.partition('a')).to.deep.include({ isr: [1, 2], leader: 1, leaderEpoch: 1 });
  });
});
