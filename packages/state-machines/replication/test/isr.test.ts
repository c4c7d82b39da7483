import { expect } from 'chai';
import { PROPOSAL_BACKOFF_MS } from '@tidemark/replication';
import { at, be, LAG_MS, LeaderFixture } from './leader-fixture.ts';

/** Broker 3 is out of sync. The records below 10 are committed, and the current epoch begins there. */
const withoutThree = () => {
  const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10, highWatermark: 10 });
  fixture.send(2, 10);
  return fixture;
};

describe('deleted records', () => {
  it('are gone once every in-sync replica has deleted them, in any order', () => {
    const fixture = new LeaderFixture({ logEnd: 10, highWatermark: 10 });
    fixture.send(2, 10);
    fixture.send(3, 10, { start: 4 });
    fixture.leader.deletedBefore(at(4));
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(false);
    fixture.started(2, 3);
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(false);
    fixture.started(2, 4);
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(true);
    expect(fixture.leader.isDeletedBefore(at(5))).to.equal(false);
  });

  it('need not be deleted by an out-of-sync replica', () => {
    const fixture = withoutThree();
    fixture.send(2, 10, { start: 4 });
    fixture.leader.deletedBefore(at(4));
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(true);
  });

  it('must be deleted by a replica before it joins the ISR', () => {
    const fixture = withoutThree();
    fixture.send(2, 10, { start: 4 });
    fixture.leader.deletedBefore(at(4));
    fixture.send(3, 10);
    expect(fixture.proposals).to.deep.equal([]);
    fixture.started(3, 4);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
    fixture.leader.deletedBefore(at(6));
    fixture.started(2, 6);
    expect(fixture.leader.isDeletedBefore(at(6))).to.equal(false);
    fixture.started(3, 6);
    expect(fixture.leader.isDeletedBefore(at(6))).to.equal(true);
  });

  it('may return while the ISR is too small, because a former member may be elected', () => {
    const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10, highWatermark: 10 });
    fixture.send(2, 10, { start: 4 });
    fixture.controllerSays([1]);
    fixture.leader.deletedBefore(at(4));
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(false);
    fixture.controllerSays([1, 2]);
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(true);
  });

  it('must be deleted by a joining replica even if an earlier leader deleted them', () => {
    const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10, highWatermark: 10, logStart: 4 });
    fixture.send(3, 10, { start: 3 });
    expect(fixture.proposals).to.deep.equal([]);
    fixture.started(3, 4);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
  });

  it('are confirmed only by the incarnation whose position was accepted', () => {
    const fixture = new LeaderFixture({ logEnd: 10, highWatermark: 10 });
    fixture.send(2, 10);
    fixture.send(3, 10, { start: 4 });
    fixture.started(2, 4, 15).started(2, 4, 20, 4);
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(false);
    fixture.started(2, 4);
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(true);
    // Another incarnation may have another disk.
    fixture.send(2, 10, { brokerEpoch: 25 });
    expect(fixture.leader.isDeletedBefore(at(4))).to.equal(false);
  });
});

describe('joining the ISR (rule 5)', () => {
  it('requires all records below the high watermark', () => {
    const fixture = withoutThree();
    fixture.append(5).ack(2, 15);
    expect(fixture.hw).to.equal(15);
    fixture.send(3, 14);
    expect(fixture.proposals).to.deep.equal([]);
    fixture.ack(3, 15);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
  });

  it('requires all records up to the start of the epoch, where earlier leaders may have committed', () => {
    const fixture = new LeaderFixture({ isr: [1, 2], logEnd: 10, highWatermark: 3 });
    fixture.send(3, 9);
    expect(fixture.proposals).to.deep.equal([]);
    fixture.ack(3, 10);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
  });

  it('requires the same of a replica that was in sync recently', () => {
    const fixture = new LeaderFixture({ logEnd: 10, highWatermark: 3 });
    // Broker 3 was fenced and returns in the same incarnation, before it has fetched everything that earlier
    // leaders may have committed.
    fixture.brokers.get(3)!.fenced = true;
    fixture.controllerSays([1, 2]);
    fixture.brokers.get(3)!.fenced = false;
    fixture.metadata().send(3, 9);
    expect(fixture.proposals).to.deep.equal([]);
    fixture.ack(3, 10);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
  });

  it('requires synced records, because unsynced ones may be lost', () => {
    const fixture = withoutThree();
    fixture.send(3, 10, { acked: 9 });
    expect(fixture.proposals).to.deep.equal([]);
    fixture.ack(3, 10);
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
  });

  it('requires a broker that is neither fenced nor shutting down, in the incarnation that caught up (rule 9, KIP-841, KIP-903)', () => {
    const fixture = withoutThree();
    const three = fixture.brokers.get(3)!;
    three.fenced = true;
    fixture.metadata().send(3, 10);
    expect(fixture.proposals).to.deep.equal([]);
    three.fenced = false;
    three.inControlledShutdown = true;
    fixture.metadata();
    expect(fixture.proposals).to.deep.equal([]);
    three.inControlledShutdown = false;
    three.epoch = be(31);
    fixture.metadata();
    expect(fixture.proposals).to.deep.equal([]);
    fixture.send(3, 10, { brokerEpoch: 31 });
    expect(fixture.proposed).to.deep.equal([1, 2, 3]);
    expect(fixture.proposals[0]!.newIsr).to.deep.include({ brokerId: 3, brokerEpoch: 31 });
  });

  it('waits for the metadata if the broker epoch is newer', () => {
    const fixture = withoutThree();
    expect(fixture.send(3, 10, { brokerEpoch: 31 }).type).to.equal('accepted');
    expect(fixture.proposals).to.deep.equal([]);
    fixture.brokers.get(3)!.epoch = be(31);
    expect(fixture.metadata().proposed).to.deep.equal([1, 2, 3]);
  });

  it('does not count late messages of an earlier incarnation (rule 9)', () => {
    const fixture = withoutThree();
    fixture.append(5).ack(2, 15);
    fixture.brokers.get(3)!.epoch = be(31);
    fixture.metadata();
    expect(fixture.send(3, 15)).to.have.nested.property('failure.error', 'STALE_BROKER_EPOCH');
    fixture.send(3, 12, { brokerEpoch: 31 });
    fixture.ack(3, 15, 30);
    expect(fixture.proposals).to.deep.equal([]);
  });

  it('ignores acknowledgements of an incarnation whose position was not accepted', () => {
    const fixture = withoutThree();
    fixture.ack(3, 10);
    expect(fixture.proposals).to.deep.equal([]);
  });

  it('ignores acknowledgements above the log end offset', () => {
    const fixture = withoutThree();
    fixture.send(3, 5);
    fixture.ack(3, 11);
    expect(fixture.proposals).to.deep.equal([]);
  });

  it('ignores a follower with a diverging history', () => {
    const fixture = withoutThree();
    expect(fixture.send(3, 12, { lastEpoch: 4 }).type).to.equal('diverging');
    expect(fixture.proposals).to.deep.equal([]);
    expect(fixture.leader.followers(fixture.nowMs)[1]!.acknowledgedOffset).to.equal(-1);
  });
});

describe('leaving the ISR (rule 5)', () => {
  it('happens if a follower lags for longer than replica.lag.time.max.ms', () => {
    const fixture = new LeaderFixture({ logEnd: 10 });
    fixture.send(2, 10);
    fixture.send(3, 10);
    fixture.append(1).ack(2, 11);
    expect(fixture.pass(LAG_MS).tick().proposals).to.deep.equal([]);
    expect(fixture.pass(1).tick().proposed).to.deep.equal([1, 2]);
  });

  it('has a known deadline, except for idle partitions', () => {
    const fixture = new LeaderFixture({ logEnd: 10 });
    fixture.send(2, 10);
    fixture.send(3, 10);
    expect(fixture.leader.nextDeadlineMs(fixture.nowMs)).to.equal(Infinity);
    fixture.pass(1000).append(1);
    expect(fixture.leader.nextDeadlineMs(fixture.nowMs)).to.equal(fixture.nowMs + LAG_MS + 1);
  });

  it('happens after the full time if a member never fetches from this leader', () => {
    const fixture = new LeaderFixture({ logEnd: 10 });
    fixture.send(2, 10);
    fixture.pass(LAG_MS).tick();
    expect(fixture.proposals).to.deep.equal([]);
    expect(fixture.pass(1).tick().proposed).to.deep.equal([1, 2]);
  });

  it('does not happen to a follower that always reaches the log end offset of its previous fetch', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    // For ten minutes, the leader appends continuously and the follower acknowledges the log end offset of
    // 100 ms ago.
    for (let step = 0; step < 6000; step++) {
      const end = fixture.log.logEndOffset;
      fixture.pass(100).append(1).ack(2, end).tick();
    }
    expect(fixture.proposals).to.deep.equal([]);
    // A silent follower is removed in time.
    expect(fixture.pass(LAG_MS + 101).tick().proposed).to.deep.equal([1]);
  });

  it('does not happen to healthy followers of a busy leader, even with many batches in flight', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    // An acknowledgement every 10 ms, always for the log end offset of 50 acknowledgements ago and never for
    // that of the previous one.
    for (let step = 0; step < 12_000; step++) {
      const end = fixture.pass(10).append(1).log.logEndOffset;
      if (step >= 50) fixture.ack(2, end - 50).tick();
    }
    expect(fixture.proposals).to.deep.equal([]);
  });

  it('happens to a follower that always lags by more than the limit, however much it acknowledges', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    const behind = (LAG_MS + 1000) / 100;
    for (let step = 0; step < 3 * behind && fixture.proposals.length === 0; step++) {
      const end = fixture.pass(100).append(1).log.logEndOffset;
      if (step >= behind) fixture.ack(2, end - behind);
      fixture.tick();
    }
    expect(fixture.proposed).to.deep.equal([1]);
  });

  it('does not happen because of a pause without appends', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    fixture
      .pass(100 * LAG_MS)
      .append(1)
      .tick();
    expect(fixture.proposals).to.deep.equal([]);
  });

  it('lasts until the follower has caught up, even if the high watermark stands still', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    fixture
      .append(1)
      .pass(LAG_MS + 1)
      .tick()
      .commit();
    expect(fixture.isr).to.deep.equal([1]);
    expect(fixture.hw).to.equal(10);
    fixture.pass(PROPOSAL_BACKOFF_MS).tick().pass(LAG_MS).tick();
    expect(fixture.proposals).to.have.length(1);
    fixture.ack(2, 11);
    expect(fixture.proposed).to.deep.equal([1, 2]);
  });
});

describe('ISR proposals (rule 5, KIP-497)', () => {
  const proposing = () => {
    const fixture = withoutThree();
    fixture.send(3, 10);
    return fixture;
  };

  it('contain both epochs and the broker epochs of all members (KIP-903)', () => {
    expect(proposing().proposals).to.deep.equal([
      {
        leaderEpoch: 5,
        partitionEpoch: 7,
        newIsr: [
          { brokerId: 1, brokerEpoch: 10 },
          { brokerId: 2, brokerEpoch: 20 },
          { brokerId: 3, brokerEpoch: 30 },
        ],
      },
    ]);
  });

  it('are sent one at a time', () => {
    const fixture = proposing();
    fixture
      .ack(3, 10)
      .tick()
      .metadata()
      .append(1)
      .pass(LAG_MS + 1)
      .tick();
    expect(fixture.proposals).to.have.length(1);
    expect(fixture.isr).to.deep.equal([1, 2]);
    fixture.commit();
    expect(fixture.proposals).to.have.length(2);
    expect(fixture.proposed).to.deep.equal([1]);
    expect(fixture.proposals[1]!.partitionEpoch).to.equal(8);
  });

  it('may be confirmed by the metadata before the response; later, outdated metadata is ignored', () => {
    const fixture = proposing();
    const before = { ...fixture.view };
    fixture.controllerSays([1, 2, 3]);
    expect(fixture.isr).to.deep.equal([1, 2, 3]);
    fixture.reject('INVALID_UPDATE_VERSION');
    fixture.take(
      fixture.leader.metadataChanged(
        before,
        (id) => fixture.brokers.get(id),
        fixture.settings,
        fixture.nowMs,
      ),
    );
    expect(fixture.isr).to.deep.equal([1, 2, 3]);
    expect(fixture.leader.partitionEpoch).to.equal(8);
    expect(fixture.proposals).to.have.length(1);
  });

  for (const error of [
    'FENCED_LEADER_EPOCH',
    'INVALID_UPDATE_VERSION',
    'NEW_LEADER_ELECTED',
    'INVALID_REQUEST',
    'UNKNOWN_TOPIC_ID',
    'UNKNOWN_TOPIC_OR_PARTITION',
  ] as const) {
    it(`wait for new metadata after ${error}; until then all proposed members count`, () => {
      const fixture = proposing();
      fixture
        .reject(error)
        .append(5)
        .ack(2, 15)
        .pass(10 * LAG_MS)
        .tick();
      expect(fixture.hw).to.equal(10);
      expect(fixture.proposals).to.have.length(1);
      fixture.controllerSays([1, 2]);
      expect(fixture.hw).to.equal(15);
    });
  }

  for (const error of ['INELIGIBLE_REPLICA', 'OPERATION_NOT_ATTEMPTED'] as const) {
    it(`are retried later after ${error}; until then the committed ISR counts`, () => {
      const fixture = proposing();
      fixture.append(5).ack(2, 15).pass(LAG_MS);
      expect(fixture.hw).to.equal(10);
      fixture.reject(error);
      expect(fixture.hw).to.equal(15);
      fixture.ack(3, 15);
      expect(fixture.proposals).to.have.length(1);
      expect(fixture.leader.nextDeadlineMs(fixture.nowMs)).to.equal(fixture.nowMs + PROPOSAL_BACKOFF_MS);
      fixture.pass(PROPOSAL_BACKOFF_MS).tick();
      expect(fixture.proposals).to.have.length(2);
    });
  }

  for (const error of [
    'NOT_CONTROLLER',
    'REQUEST_TIMED_OUT',
    'NETWORK_EXCEPTION',
    'KAFKA_STORAGE_ERROR',
  ] as const) {
    it(`are repeated after ${error}, because the outcome is unknown; until then all proposed members count`, () => {
      const fixture = proposing();
      fixture.reject(error).append(5).ack(2, 15).tick();
      expect(fixture.proposals).to.have.length(1);
      expect(fixture.leader.nextDeadlineMs(fixture.nowMs)).to.equal(fixture.nowMs + PROPOSAL_BACKOFF_MS);
      // Broker 3 lags by now, but the controller may have accepted the proposal.
      fixture.pass(LAG_MS + 1).tick();
      expect(fixture.proposals).to.have.length(2);
      expect(fixture.proposals[1]).to.equal(fixture.proposals[0]);
      expect(fixture.hw).to.equal(10);
      fixture.commit();
      expect(fixture.proposed).to.deep.equal([1, 2]);
      expect(fixture.commit().metadata().hw).to.equal(15);
    });
  }

  it('ignore a response if they are already settled', () => {
    const fixture = proposing();
    fixture.controllerSays([1, 2]);
    expect(fixture.proposals).to.have.length(2);
    fixture.reject('INELIGIBLE_REPLICA', fixture.proposals[0]);
    expect(fixture.append(5).ack(2, 15).hw).to.equal(10);
  });

  it('ignore a response with a later leader epoch, which the metadata will confirm', () => {
    const fixture = proposing();
    const isr = fixture.view.replicas;
    const outcome = {
      ok: true,
      isr,
      leaderEpoch: 6,
      partitionEpoch: 9,
      leaderRecoveryState: 'recovered',
    } as const;
    fixture.take(
      fixture.leader.onAlterPartitionResponse(fixture.proposals[0]!, outcome as never, fixture.nowMs),
    );
    expect(fixture.isr).to.deep.equal([1, 2]);
    expect(fixture.leader.partitionEpoch).to.equal(7);
  });

  it('wait until the controller has removed members that are shutting down (rule 13)', () => {
    const fixture = withoutThree();
    fixture.brokers.get(2)!.inControlledShutdown = true;
    fixture.metadata();
    fixture.send(3, 10);
    expect(fixture.proposals).to.deep.equal([]);
    fixture.controllerSays([1]);
    expect(fixture.proposed).to.deep.equal([1, 3]);
  });
});

describe('after an unclean election (KIP-704)', () => {
  it('the leader proposes its ISR once, even if it is unchanged', () => {
    const fixture = new LeaderFixture({ isr: [1], recovering: true, logEnd: 10 });
    expect(fixture.tick().proposed).to.deep.equal([1]);
    fixture.commit().pass(LAG_MS).tick().metadata();
    expect(fixture.proposals).to.have.length(1);
  });

  it('the leader repeats the proposal if its outcome is unknown', () => {
    const fixture = new LeaderFixture({ isr: [1], recovering: true, logEnd: 10 });
    fixture.tick().reject('REQUEST_TIMED_OUT').pass(PROPOSAL_BACKOFF_MS).tick();
    expect(fixture.proposals).to.have.length(2);
  });
});

describe('last replica standing (rule 7, KIP-966)', () => {
  it('nothing is committed below min.insync.replicas, so that removed members stay eligible', () => {
    const fixture = new LeaderFixture({ replicas: [1, 2], logEnd: 10 });
    fixture.send(2, 10);
    // Broker 2 is fenced: the controller removes it from the ISR and keeps it in the ELR.
    fixture.brokers.get(2)!.fenced = true;
    fixture.controllerSays([1]);
    fixture.append(5);
    expect(fixture.hw).to.equal(10);
    expect(fixture.leader.checkAppend('all')?.error).to.equal('NOT_ENOUGH_REPLICAS');
    // Broker 2 returns as a new incarnation and must catch up before anything is committed.
    Object.assign(fixture.brokers.get(2)!, { fenced: false, epoch: 21 });
    fixture.metadata();
    fixture.send(2, 10, { brokerEpoch: 21 });
    expect(fixture.proposals).to.deep.equal([]);
    fixture.ack(2, 15, 21);
    expect(fixture.proposed).to.deep.equal([1, 2]);
    expect(fixture.hw).to.equal(10);
    expect(fixture.commit().hw).to.equal(15);
  });
});
