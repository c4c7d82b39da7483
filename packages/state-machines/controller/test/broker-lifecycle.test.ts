import { expect } from 'chai';
import type { BrokerEpoch, BrokerId, Offset } from '@tidemark/core';
import { CLUSTER_ID, SESSION_MS, TestCluster, uuid } from './cluster.ts';

/** A cluster of live brokers that have applied all metadata. */
function liveCluster(count: number, options?: Parameters<typeof TestCluster.withBrokers>[1]): TestCluster {
  const cluster = TestCluster.withBrokers(count, options);
  for (let id = 1; id <= count; id++) cluster.heartbeat(id);
  return cluster;
}

const states = (response: ReturnType<TestCluster['heartbeat']>) => {
  if (!response.ok) return response.error;
  const { fenced, inControlledShutdown, shouldShutDown } = response.response;
  return [fenced && 'fenced', inControlledShutdown && 'leaving', shouldShutDown && 'may stop']
    .filter((word) => word !== false)
    .join();
};

describe('broker registration', () => {
  it('is rejected while the session of the previous incarnation is alive', () => {
    const cluster = liveCluster(2);
    expect(cluster.tryRegister(1)).to.include({ error: 'DUPLICATE_BROKER_REGISTRATION' });
    cluster.nowMs += SESSION_MS - 1;
    cluster.port += 1;
    expect(cluster.tryRegister(1)).to.include({ error: 'DUPLICATE_BROKER_REGISTRATION' });
    cluster.nowMs += 1;
    expect(cluster.tryRegister(1).ok).to.equal(true);
  });

  it('is accepted at once if the previous incarnation is fenced or shutting down', () => {
    const cluster = liveCluster(2);
    cluster.fence(1);
    expect(cluster.tryRegister(1).ok).to.equal(true);
    cluster.heartbeat(2, { wantShutDown: true });
    expect(cluster.tryRegister(2).ok).to.equal(true);
    expect(cluster.image.broker(2)).to.deep.include({
      inControlledShutdown: false,
      controlledShutdownOffset: -1,
    });
  });

  it('can report a lost journal only from metadata.version 5 on', () => {
    const cluster = new TestCluster('', 1, 4);
    cluster.must({ type: 'registerCluster', clusterId: CLUSTER_ID });
    cluster.lostJournals.add(2);
    expect(cluster.tryRegister(1).ok).to.equal(true);
    expect(cluster.tryRegister(2)).to.include({ error: 'UNSUPPORTED_VERSION' });
  });

  it('stores the directory id and rejects an invalid one', () => {
    const cluster = liveCluster(1);
    expect(cluster.image.broker(1)!.directoryId).to.equal(uuid(1));
    const result = cluster.run({
      type: 'registerBroker',
      clusterId: CLUSTER_ID,
      brokerId: 9 as BrokerId,
      incarnationId: uuid(3),
      endpoints: [],
      rack: '',
      directoryId: 'here',
      previousBrokerEpoch: -1,
      flushPolicy: 'ack',
    });
    expect(result).to.include({ error: 'INVALID_REQUEST' });
  });
});

describe('restarting a broker (rule 8, KIP-966)', () => {
  const assignments = [{ partition: 0, replicas: [1, 2, 3] }];

  it('removes it from every ISR and ELR after an unclean shutdown', () => {
    const cluster = liveCluster(3);
    cluster.create({ name: 'a', assignments });
    cluster.fence(3);
    cluster.fence(2);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [2] });
    cluster.register(2, '', 77, -1);
    expect(cluster.partition('a'), 'it may have lost committed records').to.deep.include({
      isr: [1],
      elr: [],
    });
    cluster.nowMs += SESSION_MS;
    cluster.register(1, '', 78, cluster.image.broker(1)!.epoch - 1);
    expect(cluster.partition('a'), 'the epoch belongs to another incarnation').to.deep.include({
      isr: [],
      elr: [],
      lastKnownElr: [1],
    });
  });

  it('keeps it eligible with flush.policy=ack, even after a power failure of all brokers', () => {
    const cluster = liveCluster(3);
    cluster.flushPolicy = 'ack';
    cluster.create({ name: 'a', assignments });
    cluster.nowMs += SESSION_MS;
    for (const id of [1, 2, 3]) cluster.register(id, '', 70 + id);
    cluster.heartbeat(3);
    const { leader, isr, leaderRecoveryState } = cluster.partition('a');
    expect({ leader, isr, leaderRecoveryState }).to.deep.equal({
      leader: 3,
      isr: [3],
      leaderRecoveryState: 'recovered',
    });
  });

  it('removes it from ISR and ELR if its disk was replaced, even with flush.policy=ack', () => {
    const cluster = liveCluster(3);
    cluster.flushPolicy = 'ack';
    cluster.create({ name: 'a', assignments });
    cluster.fence(3);
    cluster.fence(2);
    cluster.disks.set(2, 99);
    cluster.register(2, '', 77);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [] });
  });

  for (const shutdown of ['a crash', 'a clean shutdown']) {
    it(`removes it from ISR and ELR if it has lost its journal, even with flush.policy=ack after ${shutdown}`, () => {
      const cluster = liveCluster(3);
      cluster.flushPolicy = 'ack';
      cluster.create({ name: 'a', assignments, configs: new Map([['flush.policy', 'ack']]) });
      cluster.fence(3);
      cluster.fence(2);
      cluster.lostJournals.add(1).add(2);
      const restart = (id: number) =>
        cluster.register(id, '', 70 + id, shutdown === 'a crash' ? -1 : cluster.image.broker(id)!.epoch);
      restart(2);
      expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [] });
      cluster.nowMs += SESSION_MS;
      restart(1);
      expect(cluster.partition('a')).to.deep.include({ isr: [], elr: [], lastKnownElr: [1] });
    });
  }

  it('uses the flush.policy of the topic before the one that the broker reported', () => {
    const cluster = liveCluster(3);
    cluster.flushPolicy = 'ack';
    cluster.create({ name: 'a', assignments, configs: new Map([['flush.policy', 'os']]) });
    cluster.create({ name: 'b', assignments });
    cluster.fence(3);
    cluster.fence(2);
    cluster.register(2, '', 77);
    expect(cluster.partition('a'), 'its records were in the page cache').to.deep.include({
      isr: [1],
      elr: [],
    });
    expect(cluster.partition('b')).to.deep.include({ isr: [1], elr: [2] });
  });

  it('uses the dynamic flush.policy of the topic first, then of the broker, then of the cluster', () => {
    const cluster = liveCluster(3);
    cluster.flushPolicy = 'ack';
    cluster.create({ name: 'a', assignments });
    cluster.create({ name: 'b', assignments, configs: new Map([['flush.policy', 'ack']]) });
    const notify = (name: string, value: string) => {
      const resource = { type: 'broker', name } as const;
      const resources = [{ resource, changes: [{ name: 'flush.policy', value }] }];
      cluster.must({ type: 'alterConfigs', resources, validateOnly: false });
    };
    notify('', 'ack');
    notify('2', 'os');
    cluster.fence(3);
    cluster.fence(2);
    cluster.register(2, '', 77);
    expect(cluster.partition('a'), 'its records were in the page cache').to.deep.include({
      isr: [1],
      elr: [],
    });
    expect(cluster.partition('b'), 'the topic config has priority').to.deep.include({ isr: [1], elr: [2] });
    notify('', 'os');
    notify('3', 'ack');
    cluster.create({ name: 'c', assignments: [{ partition: 0, replicas: [1] }] });
    cluster.nowMs += SESSION_MS;
    cluster.register(1, '', 78);
    expect(cluster.partition('c'), 'no override for this broker').to.deep.include({ isr: [], elr: [] });
  });

  it('keeps it eligible after a clean shutdown', () => {
    const cluster = liveCluster(3);
    cluster.create({ name: 'a', assignments });
    cluster.fence(3);
    cluster.fence(2);
    cluster.register(2, '', 77, cluster.image.broker(2)!.epoch);
    expect(cluster.partition('a')).to.deep.include({ isr: [1], elr: [2] });
    cluster.fence(1);
    cluster.heartbeat(2);
    expect(cluster.partition('a')).to.deep.include({ leader: 2, isr: [2], elr: [1] });
  });

  it('elects the last known leader as recovering if ISR and ELR are empty', () => {
    const cluster = liveCluster(3);
    cluster.create({ name: 'a', assignments });
    for (const id of [3, 2, 1]) cluster.fence(id);
    cluster.register(2, '', 77);
    cluster.register(1, '', 78);
    expect(cluster.partition('a')).to.deep.include({ leader: -1, isr: [], elr: [], lastKnownElr: [1] });
    cluster.heartbeat(2);
    expect(cluster.partition('a'), '2 was not the last leader').to.deep.include({ leader: -1 });
    cluster.heartbeat(1);
    expect(cluster.partition('a')).to.deep.include({
      leader: 1,
      isr: [1],
      leaderRecoveryState: 'recovering',
    });
  });

  it('removes it from every ISR and ELR, even if only some partitions were settled before @extended', () => {
    const cluster = liveCluster(1);
    for (let batch = 0; batch < 3; batch++) cluster.create({ name: `t${batch}`, partitionCount: 1000 });
    cluster.fence(1);
    expect(cluster.records, 'bounded').to.have.length(251);
    cluster.register(1, '', 5);
    expect(cluster.image.replicaCounts(1 as BrokerId)).to.include({ inSync: 0, eligible: 0, leads: 0 });
    cluster.heartbeat(1);
    cluster.runDueTasks();
    expect(cluster.image.replicaCounts(1 as BrokerId)).to.include({ inSync: 3000, leads: 3000 });
  });
});

describe('a heartbeat', () => {
  it('unfences a broker that has applied its own registration, unless it wants to stay fenced (rule 9, KIP-841)', () => {
    const cluster = liveCluster(1);
    const { brokerEpoch } = cluster.register(2);
    expect(states(cluster.heartbeat(2, { wantFence: true }))).to.equal('fenced');
    const behind = cluster.heartbeat(2, { appliedOffset: brokerEpoch as number as Offset });
    expect(states(behind), 'its registration is the next record').to.equal('fenced');
    expect(behind).to.have.nested.property('response.caughtUp', false);
    const caughtUp = cluster.heartbeat(2, { appliedOffset: (brokerEpoch + 1) as Offset });
    expect(states(caughtUp)).to.equal('');
    expect(caughtUp).to.have.nested.property('response.caughtUp', true);
    expect(cluster.image.broker(2)!.fenced).to.equal(false);
    expect(states(cluster.heartbeat(2))).to.equal('');
    expect(cluster.records, 'no change').to.have.length(0);
    expect(states(cluster.heartbeat(2, { wantFence: true }))).to.equal('fenced');
    expect(cluster.image.broker(2)!.fenced).to.equal(true);
  });

  it('is rejected from an earlier incarnation or an unknown broker', () => {
    const cluster = liveCluster(2);
    const brokerEpoch = (cluster.image.broker(1)!.epoch - 1) as BrokerEpoch;
    expect(states(cluster.heartbeat(1, { brokerEpoch, wantFence: true }))).to.equal('STALE_BROKER_EPOCH');
    expect(states(cluster.heartbeat(9))).to.equal('BROKER_ID_NOT_REGISTERED');
    expect(cluster.image.broker(1)!.fenced).to.equal(false);
  });

  it('does not unfence a broker before all its partitions have moved @extended', () => {
    const cluster = liveCluster(2);
    cluster.create({ name: 'a', partitionCount: 750, replicationFactor: 2 });
    cluster.fence(1);
    const unsettled = cluster.image.replicaCounts(1 as BrokerId).inSync;
    expect(unsettled).to.equal(500);
    expect(states(cluster.heartbeat(1))).to.equal('fenced');
    expect(cluster.runDueTasks()).to.deep.equal(['settlePartitions', 'settlePartitions']);
    expect(states(cluster.heartbeat(1))).to.equal('');
  });
});

describe('controlled shutdown (rule 13)', () => {
  const assignments = [
    { partition: 0, replicas: [1, 2, 3] },
    { partition: 1, replicas: [2, 1, 3] },
  ];
  const leave = { wantShutDown: true };

  it('moves leaders, shrinks ISRs and lets the broker stop once all live brokers have applied the changes', () => {
    const cluster = liveCluster(3);
    cluster.create({ name: 'a', assignments });
    expect(states(cluster.heartbeat(1, leave))).to.equal('leaving');
    expect(cluster.image.broker(1)).to.include({ fenced: false, inControlledShutdown: true });
    expect(cluster.partition('a', 0)).to.deep.include({ leader: 2, isr: [2, 3], elr: [] });
    expect(cluster.partition('a', 1)).to.deep.include({ leader: 2, isr: [2, 3], leaderEpoch: 0 });
    const moved = cluster.image.broker(1)!.controlledShutdownOffset;
    expect(moved, 'the last record that moved a partition').to.equal(cluster.image.offset);
    expect(states(cluster.heartbeat(1, leave)), 'the others have not applied it').to.equal('leaving');
    cluster.heartbeat(2);
    cluster.heartbeat(3, { appliedOffset: moved as Offset });
    expect(states(cluster.heartbeat(1, leave)), '3 is one record behind').to.equal('leaving');
    cluster.heartbeat(3, { appliedOffset: (moved + 1) as Offset });
    expect(states(cluster.heartbeat(1, leave))).to.equal('fenced,may stop');
    expect(cluster.image.broker(1)).to.include({ fenced: true, inControlledShutdown: true });
    expect(states(cluster.heartbeat(1, leave)), 'the response may have been lost').to.equal(
      'fenced,may stop',
    );
  });

  it('does not wait for brokers whose session has expired', () => {
    const cluster = liveCluster(3);
    cluster.create({ name: 'a', assignments });
    cluster.heartbeat(1, leave);
    cluster.heartbeat(2);
    cluster.nowMs += SESSION_MS - 1;
    cluster.heartbeat(2);
    cluster.heartbeat(1, leave);
    expect(states(cluster.heartbeat(1, leave)), '3 still has a session').to.equal('leaving');
    cluster.nowMs += 1;
    expect(states(cluster.heartbeat(1, leave))).to.equal('fenced,may stop');
  });

  it('waits until all of many partitions have moved @extended', () => {
    const cluster = liveCluster(2);
    cluster.create({ name: 'a', partitionCount: 5000, replicationFactor: 2 });
    cluster.heartbeat(1, leave);
    cluster.heartbeat(2);
    expect(states(cluster.heartbeat(1, leave)), 'it still leads').to.equal('leaving');
    cluster.runDueTasks();
    expect(states(cluster.heartbeat(1, leave)), '2 has not applied the last move').to.equal('leaving');
    cluster.heartbeat(2);
    expect(states(cluster.heartbeat(1, leave))).to.equal('fenced,may stop');
  });

  it('of the only broker takes its partitions offline until it returns, without data loss', () => {
    const cluster = liveCluster(1);
    cluster.create({ name: 'a' });
    cluster.heartbeat(1, leave);
    expect(cluster.partition('a')).to.deep.include({ leader: -1, isr: [], elr: [1] });
    expect(states(cluster.heartbeat(1, leave))).to.equal('fenced,may stop');
    cluster.register(1, '', 99, cluster.image.broker(1)!.epoch);
    expect(states(cluster.heartbeat(1))).to.equal('');
    expect(cluster.partition('a')).to.deep.include({ leader: 1, isr: [1], leaderRecoveryState: 'recovered' });
  });

  it('does not keep topics with a replica on every broker from being created', () => {
    const cluster = liveCluster(3);
    cluster.heartbeat(1, leave);
    cluster.create({ name: 'stopping', partitionCount: 6 });
    cluster.fence(1);
    cluster.create({ name: 'stopped', partitionCount: 6, replicationFactor: 3 });
    for (const { partitions } of cluster.image.topics()) {
      for (const { replicas, isr, leader } of partitions) {
        expect(replicas).to.have.members([1, 2, 3]);
        expect(isr).to.have.members([2, 3]);
        expect(leader).to.equal(replicas[0]);
      }
    }
  });

  it('places new replicas on other brokers if there are enough, and keeps the broker fenced', () => {
    const cluster = liveCluster(3);
    cluster.heartbeat(1, leave);
    cluster.create({ name: 'b', partitionCount: 10, replicationFactor: 2 });
    expect(cluster.image.replicaCounts(1 as BrokerId).replicas).to.equal(0);
    cluster.create({ name: 'c', assignments: [{ partition: 0, replicas: [1, 2] }] });
    expect(cluster.partition('c')).to.deep.include({ leader: 2, isr: [2] });
    cluster.fence(1);
    expect(states(cluster.heartbeat(1))).to.equal('fenced,may stop');
  });
});
