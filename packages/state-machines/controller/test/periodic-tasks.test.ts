import { expect } from 'chai';
import { dueTasks, INITIAL_TASK_STATE, MAX_RECONCILED_PARTITIONS } from '@tidemark/controller';
import type { BrokerId } from '@tidemark/core';
import { SESSION_MS, TestCluster } from './cluster.ts';

function liveCluster(count: number): TestCluster {
  const cluster = TestCluster.withBrokers(count);
  for (let id = 1; id <= count; id++) cluster.heartbeat(id);
  return cluster;
}

const send = (cluster: TestCluster, state = INITIAL_TASK_STATE) =>
  dueTasks(cluster.image, cluster.sessions, cluster.nowMs, cluster.config, state);

describe('periodic tasks of the active controller', () => {
  it('fence a silent broker exactly when its session expires', () => {
    const cluster = liveCluster(3);
    cluster.nowMs += 1000;
    cluster.heartbeat(1);
    cluster.nowMs += SESSION_MS - 1300;
    expect(send(cluster).commands).to.deep.equal([]);
    expect(send(cluster).nextAtMs, 'when the first session expires').to.equal(cluster.nowMs + 300);
    cluster.nowMs += 300;
    const { epoch } = cluster.image.broker(2)!;
    expect(send(cluster).commands[0]).to.deep.equal({ type: 'fenceBroker', brokerId: 2, brokerEpoch: epoch });
    expect(cluster.runDueTasks()).to.deep.equal(['fenceBroker', 'fenceBroker']);
    expect(cluster.image.brokers().map(({ fenced }) => fenced)).to.deep.equal([false, true, true]);
    expect(send(cluster).nextAtMs, 'fenced brokers have no deadline').to.equal(cluster.nowMs + 1000);
  });

  it('fence no broker within one session timeout after a controller failover', () => {
    const cluster = liveCluster(2);
    cluster.nowMs += 10 * SESSION_MS;
    cluster.sessions.reset(cluster.image, cluster.nowMs);
    expect(cluster.runDueTasks()).to.deep.equal([]);
    cluster.nowMs += SESSION_MS;
    expect(cluster.runDueTasks()).to.deep.equal(['fenceBroker', 'fenceBroker']);
  });

  it('settle many partitions in bounded batches @extended', () => {
    const cluster = liveCluster(3);
    cluster.create({ name: 'a', partitionCount: 875, replicationFactor: 3 });
    cluster.fence(1);
    const counts = [cluster.records.length];
    for (;;) {
      const { commands, nextAtMs } = send(cluster);
      if (commands.length === 0) break;
      expect(nextAtMs, 'at once').to.equal(cluster.nowMs);
      cluster.must(commands[0]!);
      counts.push(cluster.records.length);
    }
    expect(counts).to.deep.equal([1 + MAX_RECONCILED_PARTITIONS, 250, 250, 125]);
    expect(cluster.image.replicaCounts(1 as BrokerId)).to.include({ inSync: 0, leads: 0 });
  });

  it('elect leaders for offline partitions in bounded batches when a replica returns', () => {
    const cluster = liveCluster(1);
    cluster.create({ name: 'a', partitionCount: 625 });
    cluster.fence(1);
    cluster.runDueTasks();
    expect(send(cluster).commands, 'no live replica').to.deep.equal([]);
    cluster.heartbeat(1);
    expect(cluster.records).to.have.length(1 + MAX_RECONCILED_PARTITIONS);
    expect(cluster.runDueTasks()).to.deep.equal(['settlePartitions', 'settlePartitions']);
    expect(cluster.image.replicaCounts(1 as BrokerId).leads).to.equal(625);
  });
});
