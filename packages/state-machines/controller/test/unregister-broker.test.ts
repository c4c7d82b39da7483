import { expect } from 'chai';
import type { BrokerId } from '@tidemark/core';
import { SESSION_MS, TestCluster } from './cluster.ts';

const unregister = (cluster: TestCluster, id: number) =>
  cluster.run({ type: 'unregisterBroker', brokerId: id as BrokerId });

/** Live brokers 1 to 4, with a topic on the first three. */
function clusterOfFour(): TestCluster {
  const cluster = TestCluster.withBrokers(4);
  for (const id of [1, 2, 3, 4]) cluster.heartbeat(id);
  cluster.create({ name: 'orders', assignments: [{ partition: 0, replicas: [3, 1, 2] }] });
  return cluster;
}

describe('unregistering a broker', () => {
  it('removes a stopped broker without replicas and its configs', () => {
    const cluster = clusterOfFour();
    cluster.must({
      type: 'alterConfigs',
      resources: [
        {
          resource: { type: 'broker', name: '4' },
          changes: [{ name: 'leader.replication.throttled.rate', value: '1000' }],
        },
      ],
      validateOnly: false,
    });
    expect(cluster.image.brokerConfigs(4 as BrokerId).size).to.equal(1);
    cluster.pass(SESSION_MS + 1, 1, 2, 3);
    expect(unregister(cluster, 4).ok).to.equal(true);
    expect(cluster.image.brokers().map(({ id }) => id)).to.deep.equal([1, 2, 3]);
    expect(cluster.image.brokerConfigs(4 as BrokerId).size).to.equal(0);
    expect(unregister(cluster, 4)).to.include({ error: 'BROKER_ID_NOT_REGISTERED' });
  });

  it('is rejected while a partition has lost its last copy, of which the broker may have an older one', () => {
    const cluster = clusterOfFour();
    cluster.create({ name: 'single', assignments: [{ partition: 0, replicas: [1] }] });
    cluster.pass(SESSION_MS + 1, 2, 3);
    cluster.disks.set(1, 99);
    cluster.start(1);
    const refused = unregister(cluster, 4);
    expect(refused.ok ? '' : refused.message).to.contain('single-0 has lost its last complete copy');
    cluster.must({ type: 'electLeaders', election: 'unclean' });
    expect(unregister(cluster, 4).ok).to.equal(true);
  });

  it('is rejected while the broker is unfenced or has a session', () => {
    const cluster = clusterOfFour();
    expect(unregister(cluster, 4)).to.include({ error: 'INVALID_REQUEST' });
    // After a controlled shutdown, the broker is fenced at once, but its session is still valid.
    cluster.heartbeat(4, { wantFence: true, wantShutDown: true });
    expect(cluster.image.broker(4)!.fenced).to.equal(true);
    const heard = unregister(cluster, 4);
    expect(heard).to.include({ error: 'INVALID_REQUEST' });
    expect(heard.ok ? '' : heard.message).to.contain('is still active');
    // The broker's address refuses connections, so the session need not expire first.
    cluster.sessions.onConnectionRefused(4 as BrokerId, cluster.nowMs);
    expect(unregister(cluster, 4).ok).to.equal(true);
  });

  it('is rejected while the broker has replicas, whether in sync or not', () => {
    const cluster = clusterOfFour();
    cluster.pass(SESSION_MS + 1, 1, 2, 4);
    expect(cluster.partition('orders').isr).not.to.include(3);
    const rejected = unregister(cluster, 3);
    expect(rejected).to.deep.include({
      error: 'INVALID_REQUEST',
      message: 'Broker 3 has 1 replica, in orders. Move them to other brokers first.',
    });
    // This also applies while a reassignment is moving the replica away.
    cluster.must({
      type: 'reassignPartitions',
      partitions: [{ topic: 'orders', partition: 0, replicas: [4, 1, 2] }],
      allowReplicationFactorChange: false,
    });
    expect(unregister(cluster, 3)).to.include({ error: 'INVALID_REQUEST' });
    expect(cluster.image.broker(3)).not.to.equal(undefined);
  });

  it('rejects heartbeats of the old process and allows a new registration', () => {
    const cluster = clusterOfFour();
    const before = cluster.image.broker(4)!.epoch;
    cluster.pass(SESSION_MS + 1, 1, 2, 3);
    expect(unregister(cluster, 4).ok).to.equal(true);
    expect(cluster.heartbeat(4)).to.include({ error: 'BROKER_ID_NOT_REGISTERED' });
    const { brokerEpoch } = cluster.register(4);
    expect(brokerEpoch).to.be.above(before);
    expect(cluster.run({ type: 'fenceBroker', brokerId: 4 as BrokerId, brokerEpoch: before })).to.include({
      error: 'STALE_BROKER_EPOCH',
    });
  });

  it('clears a controlled shutdown', () => {
    const cluster = clusterOfFour();
    cluster.heartbeat(4, { wantShutDown: true });
    cluster.fence(4);
    cluster.pass(SESSION_MS + 1, 1, 2, 3);
    expect(unregister(cluster, 4).ok).to.equal(true);
    cluster.create({ name: 'more', partitionCount: 6, replicationFactor: 3 });
    cluster.register(4);
    expect(cluster.image.broker(4)).to.deep.include({
      inControlledShutdown: false,
      controlledShutdownOffset: -1,
    });
  });
});
