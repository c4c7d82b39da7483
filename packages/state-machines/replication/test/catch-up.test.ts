import { expect } from 'chai';
import fc from 'fast-check';
import { KEEP_ALIVE_MS, SessionLink, TIMEOUT_MS, type Shared } from './session-link.ts';

function addBehind(link: SessionLink, bytes: number): Shared {
  const partition = Object.assign(link.add(), { isCatchingUp: true });
  link.append(partition, bytes);
  return partition;
}

describe('partitions that catch up', () => {
  const large = { windowBytes: 400_000, maxReadBytes: 50_000, maxMessageBytes: 100_000 };

  it('leave the link and credit to a partition that is in sync', () => {
    const link = new SessionLink(large);
    for (let count = 0; count < 20; count++) addBehind(link, 100_000);
    const inSync = link.add();
    link.round();
    link.append(inSync, 10);
    link.round();
    expect(link.partitions.filter(({ copy }) => copy.length > 0)).to.deep.equal([inSync]);
  });

  it('stop waiting for their turn when they join the in-sync replicas', () => {
    const link = new SessionLink(large);
    const all = Array.from({ length: 20 }, () => addBehind(link, 50_000));
    const joined = [all[0]!, all[19]!];
    link.round();
    for (const partition of joined) partition.isCatchingUp = false;
    link.pass(KEEP_ALIVE_MS);
    link.round();
    expect(joined.map(({ copy }) => copy.length)).to.deep.equal([50_000, 50_000]);
  });

  it('get every byte once and return all credit, whatever happens between two pieces', () => {
    const step = fc.constantFrom('round', 'send', 'deliver', 'lose', 'subscribe', 'join', 'wait');
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
        const link = new SessionLink({ windowBytes: 40_000, maxReadBytes: 20_000, maxMessageBytes: 3_000 });
        const first = addBehind(link, 50_000);
        addBehind(link, 30_000);
        const actions = {
          round: () => link.round(),
          send: () => link.speak(),
          deliver: () => link.toFollower.length > 0 && link.deliverToFollower(link.toFollower.shift()!),
          lose: () => link.toFollower.shift(),
          subscribe: () => link.subscribe(first),
          join: () => (first.isCatchingUp = first.isCatchingUp !== true),
          wait: () => link.pass(KEEP_ALIVE_MS),
        };
        for (const name of steps) actions[name]();
        link.pass(TIMEOUT_MS);
        link.settle();
        for (const { copy, index, leaderSession } of link.partitions) {
          expect(copy.length).to.equal(leaderSession);
          expect(copy.every((byte, at) => byte === ((index + at) & 0xff))).to.equal(true);
        }
        link.pass(TIMEOUT_MS);
        expect(link.follower.takeMessage(link.nowMs)?.creditBytes).to.equal(40_000);
      }),
      { numRuns: 15 },
    );
  });
});
