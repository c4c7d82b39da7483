import { hasLostLastCopy } from '@tidemark/controller';
import { expect } from 'chai';
import { TestCluster } from './cluster.ts';

/** Broker 1 leads `orders`, and is the only replica with all its records. */
function withLastCopy(replicas: readonly number[], file = ''): TestCluster {
  const cluster = TestCluster.withBrokers(3, { file: `min.insync.replicas=1\n${file}` });
  cluster.flushPolicy = 'ack';
  cluster.create({ name: 'orders', assignments: [{ partition: 0, replicas }] });
  for (const id of [2, 3]) restart(cluster, id, id);
  return cluster;
}

function restart(cluster: TestCluster, id: number, disk: number): void {
  cluster.fence(id);
  cluster.disks.set(id, disk);
  cluster.start(id);
  cluster.must({ type: 'settlePartitions' });
}

function acceptLoss(cluster: TestCluster): number {
  cluster.must({ type: 'electLeaders', election: 'unclean' });
  return cluster.partition('orders').leader;
}

describe('a partition whose last complete copy was on a lost disk', () => {
  it('stays offline through restarts until an operator accepts the loss', () => {
    const cluster = withLastCopy([1]);
    for (const disk of [98, 98, 99]) {
      restart(cluster, 1, disk);
      expect(cluster.partition('orders')).to.satisfy(hasLostLastCopy).and.to.include({ leader: -1 });
    }
    expect(acceptLoss(cluster)).to.equal(1);
    expect(cluster.partition('orders')).not.to.have.property('lostReplicas');
  });

  it('is not led by an out-of-sync replica by itself', () => {
    const cluster = withLastCopy([1, 2]);
    restart(cluster, 1, 99);
    expect(cluster.partition('orders').leader).to.equal(-1);
  });

  it('continues with a replica that has kept its disk when the loss is accepted', () => {
    const cluster = withLastCopy([1, 2, 3]);
    restart(cluster, 1, 99);
    restart(cluster, 2, 98);
    expect(acceptLoss(cluster)).to.equal(3);
  });

  it('continues by itself when that disk returns, but not when another one does', () => {
    const cluster = withLastCopy([1, 2]);
    restart(cluster, 1, 99);
    for (const disk of [98, 2]) restart(cluster, 2, disk);
    restart(cluster, 1, 97);
    expect(cluster.partition('orders').leader).to.equal(-1);
    restart(cluster, 1, 1);
    expect(cluster.partition('orders').leader).to.equal(1);
  });

  it('needs no operator if unclean elections are enabled', () => {
    const cluster = withLastCopy([1], 'unclean.leader.election.enable=true');
    restart(cluster, 1, 99);
    expect(cluster.partition('orders').leader).to.equal(1);
  });

  it('stays offline if its last leader loses the disk after a crash without syncing', () => {
    const cluster = withLastCopy([1, 2]);
    cluster.flushPolicy = 'os';
    cluster.fence(1);
    cluster.register(1);
    expect(cluster.partition('orders')).to.deep.include({ elr: [], lastKnownElr: [1] });
    restart(cluster, 1, 99);
    expect(cluster.partition('orders')).to.satisfy(hasLostLastCopy);
  });
});
