import { expect } from 'chai';
import { LAG_MS, LeaderFixture, type FixtureOptions } from './leader-fixture.ts';

const TICK_MS = 50;

function leader(options: FixtureOptions = {}): LeaderFixture {
  const fixture = new LeaderFixture(options);
  for (const id of [2, 3]) fixture.send(id, 0);
  return fixture;
}

/** Writes one record at a time, for which brokers 2 and 3 need these times. */
function write(fixture: LeaderFixture, count: number, secondMs: number, thirdMs: number): LeaderFixture {
  for (let done = 0; done < count; done++) {
    const end = fixture.append(1).log.logEndOffset;
    for (let ms = TICK_MS; ms <= Math.max(secondMs, thirdMs); ms += TICK_MS) {
      fixture.pass(TICK_MS).tick();
      if (ms === secondMs) fixture.ack(2, end);
      if (ms === thirdMs) fixture.ack(3, end);
    }
  }
  return fixture;
}

const withoutThree = (): LeaderFixture => write(leader(), 8, 50, 2_000).commit().metadata();

describe('a follower that delays every write', () => {
  it('leaves the ISR, although it catches up each time', () => {
    const fixture = write(leader(), 7, 50, 2_000);
    expect(fixture.proposed).to.equal(undefined);
    expect(write(fixture, 1, 50, 2_000).proposed).to.deep.equal([1, 2]);
  });

  it('stays if the other follower is not much faster, or not always', () => {
    expect(write(leader(), 20, 2_000, 2_000).proposed).to.equal(undefined);
    expect(write(leader(), 20, 500, 2_000).proposed).to.equal(undefined);
    const fixture = leader();
    for (let round = 0; round < 5; round++) write(write(fixture, 1, 2_000, 2_000), 4, 50, 2_000);
    expect(fixture.proposed).to.equal(undefined);
  });

  it('stays if min.insync.replicas needs it', () => {
    expect(write(leader({ minInsyncReplicas: 3 }), 20, 50, 2_000).proposed).to.equal(undefined);
  });

  it('stays if it is fast between its stalls', () => {
    const fixture = leader();
    for (let round = 0; round < 3; round++) write(write(fixture, 1, 50, 20_000), 1, 50, 50);
    expect(fixture.proposed).to.equal(undefined);
  });

  it('neither returns nor is waited for while it is slow', () => {
    const fixture = write(withoutThree(), 5, 50, 2_000);
    expect(fixture.proposals).to.have.length(1);
    expect(fixture.append(1).ack(2, 14).hw).to.equal(14);
  });

  it('returns when it is fast, when it is needed, or after a while', () => {
    expect(write(withoutThree(), 1, 50, 50).proposed).to.deep.equal([1, 2, 3]);
    const needed = withoutThree();
    needed.brokers.get(2)!.fenced = true;
    expect(needed.controllerSays([1]).proposed).to.deep.equal([1, 3]);
    const idle = withoutThree();
    const waitMs = idle.leader.nextDeadlineMs(idle.nowMs) - idle.nowMs;
    expect(waitMs).to.be.at.most(LAG_MS);
    expect(idle.pass(waitMs).tick().proposed).to.deep.equal([1, 2, 3]);
  });
});
