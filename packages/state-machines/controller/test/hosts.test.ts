// Brokers with the same host.id. In these tests, the last digit of a broker's ID is its host.
import { expect } from 'chai';
import { isWitness, MAX_WITNESSES, UnreachableBrokers } from '@tidemark/controller';
import { hostCount, type BrokerId } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const hostOf = (id: number): string => `h${id % 10}`;
const THREE_HOSTS = [1, 11, 21, 2, 12, 3, 13];

function onHosts(ids: readonly number[]): TestCluster {
  const cluster = TestCluster.withBrokers(0);
  for (const id of ids) {
    cluster.hostIds.set(id, hostOf(id));
    cluster.start(id);
  }
  return cluster;
}

const assigned = (name: string, replicas: readonly number[]) => ({
  name,
  assignments: [{ partition: 0, replicas }],
});

describe('replicas on hosts with several brokers', () => {
  it('are placed on different hosts, and every broker leads', () => {
    const cluster = onHosts(THREE_HOSTS);
    cluster.create({ name: 't', partitionCount: 14, replicationFactor: 3 });
    cluster.must({
      type: 'createPartitions',
      topics: [{ name: 't', totalCount: 28, assignments: [] }],
      validateOnly: false,
    });
    const { partitions } = cluster.image.topicByName('t')!;
    for (const { replicas } of partitions) expect(replicas.map(hostOf)).to.have.members(['h1', 'h2', 'h3']);
    for (const id of THREE_HOSTS) expect(partitions.filter(({ leader }) => leader === id)).to.have.length(4);
  });

  it('are limited by the number of hosts', () => {
    const cluster = onHosts([1, 11, 2, 12]);
    expect(cluster.createErrors({ name: 'three', replicationFactor: 3 })).to.deep.equal([
      'INVALID_REPLICATION_FACTOR',
    ]);
    expect(cluster.create({ name: 'default' })[0]).to.include({ replicationFactor: 2 });
  });

  it('cannot be assigned to one host twice, but can move within a host', () => {
    const cluster = onHosts(THREE_HOSTS);
    expect(cluster.createErrors(assigned('bad', [1, 2, 11]), assigned('t', [1, 2, 3]))).to.deep.equal([
      'INVALID_REPLICA_ASSIGNMENT',
      'ok',
    ]);
    const move = (replicas: readonly number[]) =>
      cluster.must({
        type: 'reassignPartitions',
        partitions: [{ topic: 't', partition: 0, replicas }],
        allowReplicationFactorChange: false,
      }).partitions[0];
    expect(move([1, 2, 11])).to.include({ error: 'INVALID_REPLICA_ASSIGNMENT' });
    expect(move([11, 2, 3])).to.include({ ok: true });
  });

  it('prevent a broker from joining a host that has one of its partitions', () => {
    const cluster = onHosts([1, 2, 3]);
    cluster.create(assigned('t', [1, 2]));
    for (const id of [2, 3]) {
      cluster.fence(id);
      cluster.hostIds.set(id, 'h1');
    }
    expect(cluster.tryRegister(2)).to.include({ error: 'INVALID_REQUEST' });
    expect(cluster.tryRegister(3)).to.include({ ok: true });
  });
});

describe('witnesses on hosts with several brokers', () => {
  it('are on different hosts, and not on that of the broker', () => {
    for (const hosts of [1, 3, 9]) {
      const brokers = Array.from({ length: hosts * 4 }, (_, id) => ({ id, hostId: `h${id % hosts}` }));
      for (const broker of brokers) {
        const witnesses = brokers.filter((each) => isWitness(each, broker, brokers));
        expect(witnesses).to.have.length(Math.min(MAX_WITNESSES, hosts - 1));
        expect(hostCount([broker, ...witnesses])).to.equal(witnesses.length + 1);
      }
    }
  });

  /** The controller runs on broker 1. It and the `accusers` get no response from the `silent` brokers. */
  function fenced(silent: readonly number[], accusers: readonly number[]): readonly number[] {
    const { image } = onHosts(THREE_HOSTS);
    const unreachable = new UnreachableBrokers(1_200, 9_000);
    const report = silent.map((id) => ({ brokerId: id as BrokerId, brokerEpoch: image.broker(id)!.epoch }));
    for (const id of accusers) unreachable.reported(id as BrokerId, report, 0);
    return unreachable.brokersToFence(
      image,
      1 as BrokerId,
      { silentMs: (id) => (silent.includes(id) ? 1_200 : 0) },
      0,
    );
  }

  it('fence all brokers of a host that the other hosts cannot reach', () => {
    expect(fenced([3, 13], [11, 21, 2, 12])).to.deep.equal([3, 13]);
  });

  it('fence no broker if only the host of the controller cannot reach it', () => {
    expect(fenced([3, 13], [11, 21])).to.deep.equal([]);
    expect(fenced([2, 12, 3, 13], [11, 21])).to.deep.equal([]);
  });
});
