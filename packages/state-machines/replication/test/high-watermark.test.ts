import { expect } from 'chai';
import { InvariantViolation } from '@tidemark/core';
import { b, be, e, LAG_MS, LeaderFixture } from './leader-fixture.ts';

describe('the high watermark of a leader (rule 4)', () => {
  it('is the smallest acknowledgeable offset of all in-sync replicas', () => {
    const fixture = new LeaderFixture();
    fixture.append(10);
    fixture.send(2, 0);
    fixture.send(3, 0);
    expect(fixture.hw).to.equal(0);
    fixture.ack(2, 8).ack(3, 5);
    expect(fixture.hw).to.equal(5);
    fixture.ack(3, 10);
    expect(fixture.hw).to.equal(8);
  });

  it('does not advance before every in-sync replica has fetched', () => {
    const fixture = new LeaderFixture({ logEnd: 10, highWatermark: 4 });
    fixture.send(2, 10);
    expect(fixture.hw).to.equal(4);
    fixture.send(3, 10);
    expect(fixture.hw).to.equal(10);
  });

  it('counts only synced records, on the leader and on followers', () => {
    const fixture = new LeaderFixture();
    fixture.append(10, false);
    fixture.send(2, 10, { acked: 6 });
    fixture.send(3, 10);
    expect(fixture.hw).to.equal(0);
    fixture.sync();
    expect(fixture.hw).to.equal(6);
  });

  it('waits for all members of a proposal with an unknown outcome (maximal ISR)', () => {
    const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    fixture.send(3, 10);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
    fixture
      .pass(LAG_MS + 1)
      .append(5)
      .ack(2, 15);
    // Broker 3 has lagged for a long time and is not in the committed ISR, but it is in the pending proposal.
    expect(fixture.pass(LAG_MS + 1).tick().hw).to.equal(10);
    fixture
      .reject('REQUEST_TIMED_OUT')
      .pass(LAG_MS + 1)
      .tick();
    expect(fixture.hw).to.equal(10);
    fixture.ack(3, 12);
    expect(fixture.hw).to.equal(12);
  });

  it('waits for members that a proposal removes until it is committed', () => {
    const fixture = new LeaderFixture({ logEnd: 10 });
    fixture.send(2, 10);
    fixture.send(3, 10);
    fixture
      .append(5)
      .ack(2, 15)
      .pass(LAG_MS + 1)
      .tick();
    expect(fixture.proposed).to.deep.equal([1, 2]);
    expect(fixture.hw).to.equal(10);
    fixture.commit().metadata();
    expect(fixture.hw).to.equal(15);
  });

  it('waits for removed members until the metadata confirms it, with the min.insync.replicas of that time (KIP-966)', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], minInsyncReplicas: 1, logEnd: 10 });
    fixture.send(2, 10);
    fixture
      .append(5)
      .pass(LAG_MS + 1)
      .tick();
    expect(fixture.proposed).to.deep.equal([1]);
    // min.insync.replicas was raised to 2 just before, so the controller keeps broker 2 eligible. Its
    // response arrives before the metadata.
    fixture.commit();
    expect(fixture.isr).to.deep.equal([1]);
    expect(fixture.hw, '2 may have everything').to.equal(10);
    fixture.append(1).tick();
    expect(fixture.hw).to.equal(10);
    fixture.minInsyncReplicas = 2;
    expect(fixture.metadata().hw, 'too few in-sync replicas').to.equal(10);
    fixture.minInsyncReplicas = 1;
    expect(fixture.metadata().hw).to.equal(16);
  });

  it('waits briefly for a replica that has almost caught up, so that it can join the ISR of a busy leader', () => {
    const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    fixture.append(10).ack(2, 20);
    expect(fixture.hw).to.equal(20);
    fixture.send(3, 15);
    expect(fixture.hw).to.equal(20);
    // From here on, the leader appends continuously and broker 3 always lags by 10 ms.
    for (let step = 0; step < 4 && fixture.proposals.length === 0; step++) {
      const end = fixture.log.logEndOffset;
      fixture.pass(10).append(5);
      fixture.ack(3, end).ack(2, end + 5);
    }
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
  });

  const spoilers: readonly (readonly [string, boolean, (fixture: LeaderFixture) => void])[] = [
    ['close behind and healthy', true, () => undefined],
    ['far behind', false, (fixture) => fixture.pass(LAG_MS / 10 + 1)],
    ['fenced', false, (fixture) => (fixture.brokers.get(3)!.fenced = true)],
    ['shutting down', false, (fixture) => (fixture.brokers.get(3)!.inControlledShutdown = true)],
    ['of another incarnation', false, (fixture) => (fixture.brokers.get(3)!.epoch = be(31))],
  ];
  for (const [what, isWaitedFor, spoil] of spoilers) {
    it(`${isWaitedFor ? 'waits' : 'does not wait'} for an out-of-sync replica that is ${what}`, () => {
      const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10, highWatermark: 10 });
      fixture.send(2, 10);
      fixture.append(10).ack(2, 20).pass(LAG_MS);
      fixture.send(3, 15);
      fixture.append(5).ack(2, 25);
      // Broker 3 reaches the log end offset of its last request, but the high watermark has advanced since.
      fixture.ack(3, 20);
      spoil(fixture);
      fixture.metadata().append(5).ack(2, 30);
      expect(fixture.hw).to.equal(isWaitedFor ? 25 : 30);
      expect(fixture.proposals).to.deep.equal([]);
    });
  }

  it('never decreases within a leadership', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    expect(fixture.hw).to.equal(10);
    fixture.send(2, 4);
    expect(fixture.hw).to.equal(10);
    fixture.controllerSays([1]).controllerSays([1, 2]);
    expect(fixture.hw).to.equal(10);
  });

  it('starts at the value known as a follower, and is uncertain until it reaches the start of the epoch', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10, highWatermark: 6 });
    expect(fixture.hw).to.equal(6);
    expect(fixture.leader.isHighWatermarkKnown).to.equal(false);
    fixture.send(2, 10);
    expect(fixture.hw).to.equal(10);
    expect(fixture.leader.isHighWatermarkKnown).to.equal(true);
    expect(new LeaderFixture({ logEnd: 10, highWatermark: 12 }).hw).to.equal(10);
  });

  it('does not advance while the committed ISR is smaller than min.insync.replicas', () => {
    const fixture = new LeaderFixture({ isr: [1], logEnd: 10, highWatermark: 10 });
    fixture.append(5);
    fixture.send(2, 15);
    // A proposed ISR is not committed yet.
    expect(fixture.proposed).to.deep.equal([1, 2]);
    expect(fixture.hw).to.equal(10);
    fixture.commit();
    expect(fixture.hw).to.equal(15);
  });

  it('advances when min.insync.replicas is lowered', () => {
    const fixture = new LeaderFixture({ isr: [1], logEnd: 10, highWatermark: 10 });
    fixture.append(5);
    fixture.minInsyncReplicas = 1;
    expect(fixture.metadata().hw).to.equal(15);
  });

  it('is reported only when it advances', () => {
    const fixture = new LeaderFixture({ replicas: [1], minInsyncReplicas: 1 });
    fixture.append(1, false);
    expect(fixture.leader.acknowledgeable(1 as never, fixture.nowMs).highWatermarkMoved).to.equal(true);
    expect(fixture.leader.acknowledgeable(1 as never, fixture.nowMs).highWatermarkMoved).to.equal(false);
  });

  it('belongs to a single leader epoch (rule 2)', () => {
    const fixture = new LeaderFixture();
    fixture.view.leaderEpoch = e(6);
    expect(() => fixture.metadata()).to.throw(InvariantViolation);
  });
});

describe('the checks of min.insync.replicas (rule 6)', () => {
  it('return NOT_ENOUGH_REPLICAS before the append, only for acks=all', () => {
    const fixture = new LeaderFixture({ isr: [1] });
    expect(fixture.leader.checkAppend('all')?.error).to.equal('NOT_ENOUGH_REPLICAS');
    expect(fixture.leader.checkAppend('leader')).to.equal(undefined);
    expect(fixture.leader.checkAppend('none')).to.equal(undefined);
    expect(fixture.controllerSays([1, 2]).leader.checkAppend('all')).to.equal(undefined);
  });

  it('return NOT_ENOUGH_REPLICAS_AFTER_APPEND if the ISR has shrunk since the append', () => {
    const fixture = new LeaderFixture({ isr: [1, 2] });
    expect(fixture.leader.checkAppend('all')).to.equal(undefined);
    fixture.append(1);
    fixture.send(2, 1);
    expect(fixture.hw).to.equal(1);
    expect(fixture.leader.checkCommitted()).to.equal(undefined);
    fixture.controllerSays([1]);
    expect(fixture.leader.checkCommitted()?.error).to.equal('NOT_ENOUGH_REPLICAS_AFTER_APPEND');
  });
});

describe('a leader without contact to the controller (rule 10)', () => {
  it('rejects appends and commits nothing until it reaches the controller again', () => {
    const fixture = new LeaderFixture({ replicas: [1], minInsyncReplicas: 1 });
    fixture.append(1);
    expect(fixture.hw).to.equal(1);
    fixture.take(fixture.leader.setIsolated(true, fixture.nowMs)).append(1);
    expect(fixture.hw).to.equal(1);
    for (const acks of ['all', 'leader', 'none'] as const) {
      expect(fixture.leader.checkAppend(acks)?.error).to.equal('NOT_LEADER_OR_FOLLOWER');
    }
    fixture.take(fixture.leader.setIsolated(false, fixture.nowMs));
    expect(fixture.hw).to.equal(2);
    expect(fixture.leader.checkAppend('all')).to.equal(undefined);
  });

  it('cannot commit even before it notices, because its followers have a newer epoch', () => {
    const fixture = new LeaderFixture();
    fixture.send(2, 0);
    fixture.send(3, 0);
    fixture.append(5);
    // Brokers 2 and 3 are already in epoch 6.
    expect(fixture.send(2, 5, { epoch: 6 })).to.have.nested.property('failure.error', 'UNKNOWN_LEADER_EPOCH');
    fixture.ack(2, 5, 20, 6).ack(3, 5, 30, 6);
    expect(fixture.hw).to.equal(0);
    expect(fixture.leader.followers(fixture.nowMs).map(({ broker }) => broker)).to.deep.equal([b(2), b(3)]);
  });
});
