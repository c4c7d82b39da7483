import { expect } from 'chai';
import { BrokerSessions, RefusedConnections } from '@tidemark/controller';
import type { BrokerEpoch, BrokerId, Offset } from '@tidemark/core';
import { SESSION_MS, TestCluster } from './cluster.ts';

const b = (id: number) => id as BrokerId;
const epoch = (value: number) => value as BrokerEpoch;
const offset = (value: number) => value as Offset;

describe('broker sessions', () => {
  it('expire exactly one timeout after the last heartbeat', () => {
    const sessions = new BrokerSessions(9000);
    expect(sessions.isAlive(b(1), 0), 'no heartbeat yet').to.equal(false);
    sessions.touch(b(1), epoch(5), 100);
    sessions.touch(b(2), epoch(6), 200);
    expect(sessions.isAlive(b(1), 9099)).to.equal(true);
    expect(sessions.expired(9099)).to.deep.equal([]);
    expect(sessions.nextDeadlineMs(100)).to.equal(9100);
    expect(sessions.isAlive(b(1), 9100)).to.equal(false);
    expect(sessions.expired(9100)).to.deep.equal([1]);
    expect(sessions.nextDeadlineMs(9100), 'the deadline of the other broker').to.equal(9200);
    sessions.touch(b(1), epoch(5), 9100);
    expect(sessions.isAlive(b(1), 9100)).to.equal(true);
    expect(sessions.expired(20_000)).to.deep.equal([1, 2]);
    expect(sessions.nextDeadlineMs(20_000)).to.equal(undefined);
  });

  it('track the applied offset of the current incarnation and ignore earlier ones', () => {
    const sessions = new BrokerSessions(9000);
    sessions.touch(b(1), epoch(5), 0, offset(7));
    sessions.touch(b(1), epoch(5), 1);
    expect(sessions.appliedOffset(b(1))).to.equal(7);
    sessions.touch(b(1), epoch(9), 2);
    expect(sessions.appliedOffset(b(1)), 'a new incarnation has applied nothing').to.equal(undefined);
    sessions.touch(b(1), epoch(5), 5000, offset(8));
    expect(sessions.appliedOffset(b(1))).to.equal(undefined);
    expect(sessions.deadlineMs(b(1)), 'not extended by the earlier incarnation').to.equal(9002);
  });

  it('restart for all unfenced brokers when a controller becomes active', () => {
    const cluster = TestCluster.withBrokers(3);
    cluster.fence(3);
    const sessions = new BrokerSessions(9000);
    sessions.touch(b(3), cluster.image.broker(3)!.epoch, 0, offset(1));
    sessions.reset(cluster.image, 10_000);
    expect([1, 2, 3].map((id) => sessions.isAlive(b(id), 18_999))).to.deep.equal([true, true, false]);
    expect(sessions.expired(19_000)).to.deep.equal([1, 2]);
    expect(sessions.appliedOffset(b(3))).to.equal(undefined);
  });

  it("let the broker in the controller's own process register at once after a restart", () => {
    const cluster = TestCluster.withBrokers(2);
    const sessions = new BrokerSessions(9000);
    sessions.reset(cluster.image, 0, { self: b(1) });
    expect(sessions.isAlive(b(1), 1), 'no other process can be this broker').to.equal(false);
    expect(sessions.isAlive(b(2), 1)).to.equal(true);
    expect(sessions.expired(8999), 'not fenced before its timeout').to.deep.equal([]);
    sessions.touch(b(1), cluster.image.broker(1)!.epoch, 5);
    expect(sessions.isAlive(b(1), 6), 'a heartbeat was received').to.equal(true);
  });

  it('expire early if a silent broker keeps refusing connections', () => {
    const cluster = TestCluster.withBrokers(2);
    const sessions = new BrokerSessions(9000, 500);
    sessions.reset(cluster.image, 0);
    const { epoch: first } = cluster.image.broker(1)!;
    expect(sessions.onConnectionRefused(b(1), 1000), 'once').to.equal(false);
    expect(sessions.onConnectionRefused(b(1), 1499), 'twice, but within the timeout').to.equal(false);
    sessions.touch(b(1), first, 1499);
    expect(sessions.onConnectionRefused(b(1), 1600), 'a heartbeat was received since').to.equal(false);
    expect(sessions.onConnectionRefused(b(1), 2099)).to.equal(false);
    expect(sessions.expired(2099)).to.deep.equal([]);
    expect(sessions.onConnectionRefused(b(1), 2100)).to.equal(true);
    expect(sessions.expired(2100), 'only this broker').to.deep.equal([1]);
    expect(sessions.onConnectionRefused(b(1), 2700), 'reported once').to.equal(false);
    sessions.touch(b(1), first, 2800);
    expect(sessions.isAlive(b(1), 11_799), 'a heartbeat starts a full session').to.equal(true);
    expect(sessions.onConnectionRefused(b(3), 2800), 'unknown broker').to.equal(false);
  });

  it('do not delay the next incarnation if the previous one refused a connection', () => {
    const cluster = TestCluster.withBrokers(2);
    const { sessions, nowMs } = cluster;
    sessions.reset(cluster.image, nowMs);
    expect(cluster.tryRegister(1)).to.include({ ok: false, error: 'DUPLICATE_BROKER_REGISTRATION' });
    const { epoch } = cluster.image.broker(1)!;
    sessions.onConnectionRefused(b(1), nowMs);
    sessions.touch(b(1), epoch, nowMs);
    expect(cluster.tryRegister(1), 'a heartbeat was received since').to.include({ ok: false });
    sessions.onConnectionRefused(b(1), nowMs);
    expect(cluster.tryRegister(1)).to.include({ ok: true });
    expect(cluster.image.broker(1)!.epoch).to.be.above(epoch);
  });

  it('do not delay a process at the addresses of a silent broker, even if the controller saw no refused connection', () => {
    const cluster = TestCluster.withBrokers(2);
    const { sessions } = cluster;
    const duplicate = { ok: false, error: 'DUPLICATE_BROKER_REGISTRATION' };
    // Broker 1 was the active controller. It was killed, and listened again with a new disk before the
    // election was over.
    cluster.nowMs += 60_000;
    sessions.reset(cluster.image, cluster.nowMs);
    cluster.disks.set(1, 77);
    cluster.nowMs += 3_999;
    expect(cluster.tryRegister(1), 'a heartbeat may be on its way').to.include(duplicate);
    cluster.heartbeat(2);
    cluster.nowMs += 1;
    expect(cluster.tryRegister(2), 'a copy of a broker that sends heartbeats').to.include(duplicate);
    cluster.port += 1;
    expect(cluster.tryRegister(1), 'another address').to.include(duplicate);
    cluster.port -= 1;
    expect(cluster.tryRegister(1)).to.include({ ok: true });
  });

  it('are not shortened by refused connections if the timeout is 0, or if they happened before a reset', () => {
    const cluster = TestCluster.withBrokers(1);
    const patient = new BrokerSessions(9000, 0);
    patient.reset(cluster.image, 0);
    for (const nowMs of [1, 2000, 8999]) expect(patient.onConnectionRefused(b(1), nowMs)).to.equal(false);
    expect(patient.isAlive(b(1), 8999)).to.equal(true);
    const sessions = new BrokerSessions(9000, 500);
    sessions.reset(cluster.image, 0);
    sessions.onConnectionRefused(b(1), 100);
    sessions.reset(cluster.image, 1000);
    expect(sessions.onConnectionRefused(b(1), 1100)).to.equal(false);
    expect(sessions.expired(1100)).to.deep.equal([]);
  });

  it('are shorter for brokers that refused connections during a controller failover', () => {
    const cluster = TestCluster.withBrokers(3);
    const refusals = new RefusedConnections(500);
    for (const nowMs of [1000, 1400, 1800]) refusals.add(b(1), nowMs);
    for (const nowMs of [1000, 1600, 1900]) refusals.add(b(2), nowMs);
    refusals.add(b(3), 1000);
    const sessions = new BrokerSessions(9000, 500);
    sessions.reset(cluster.image, 2000, { refusals });
    expect(sessions.expired(2000), '500 ms of refusals without a gap').to.deep.equal([1]);
    expect(sessions.isAlive(b(2), 2000), 'refused recently').to.equal(false);
    expect(sessions.isAlive(b(3), 2000), 'may have restarted since').to.equal(true);
    expect(sessions.onConnectionRefused(b(2), 2099)).to.equal(false);
    expect(sessions.onConnectionRefused(b(2), 2100), 'earlier refusals count').to.equal(true);
  });

  it('of the previous controller start at its last heartbeat, with at least half the timeout left', () => {
    const cluster = TestCluster.withBrokers(3);
    const sessions = new BrokerSessions(9000, 500);
    sessions.reset(cluster.image, 20_000, { before: { id: b(2), heardMs: 17_500 } });
    expect(cluster.image.brokers().map(({ id }) => sessions.deadlineMs(id))).to.deep.equal([
      29_000, 26_500, 29_000,
    ]);
    sessions.reset(cluster.image, 20_000, { before: { id: b(2), heardMs: 3_000 } });
    expect(sessions.deadlineMs(b(2))).to.equal(24_500);
    sessions.touch(b(2), cluster.image.broker(b(2))!.epoch, 21_000);
    expect(sessions.deadlineMs(b(2)), 'a heartbeat was received').to.equal(30_000);
  });

  it('are not extended by heartbeats of an unreachable broker, which stays fenced', () => {
    let isReachable = true;
    const cluster = TestCluster.withBrokers(2);
    const sessions = new BrokerSessions(SESSION_MS, 0, () => isReachable);
    const id = 2 as BrokerId;
    const { epoch } = cluster.image.broker(id)!;
    sessions.touch(id, epoch, 0);
    isReachable = false;
    sessions.touch(id, epoch, 2_000);
    expect(sessions.expired(SESSION_MS)).to.deep.equal([id]);
    cluster.fence(id);
    const beat = () => cluster.heartbeat(id);
    cluster.sessions.isReachable = () => isReachable;
    expect(beat()).to.include({ ok: true }).and.to.have.nested.property('response.fenced', true);
    isReachable = true;
    expect(beat()).to.have.nested.property('response.fenced', false);
  });
});
