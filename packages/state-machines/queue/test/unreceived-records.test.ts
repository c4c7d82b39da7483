// Which locks end when a member tells a new leader what it has.

import { expect } from 'chai';
import { Fixture } from './fixture.ts';

const REPORTS = { reportsStarts: true };

/** The earlier leader has locked 0-9 for `a`, which has started 9, and 10-19 for `b`. */
function nextLeader(): Fixture {
  const earlier = new Fixture();
  earlier.fetch('a', REPORTS);
  earlier.fetch('b', REPORTS);
  earlier.say('a', 'start', 9);
  return new Fixture({ state: earlier.partition.takeChanges(earlier.time)! });
}

function lockedAfter({ partition, time }: Fixture, ...held: [number, number][]): string[] {
  partition.takeBackUnreceived(
    'a',
    held.map(([firstOffset, lastOffset]) => ({ firstOffset, lastOffset })),
    time,
  );
  return partition
    .locked(0, 100)
    .map(({ member, firstOffset, lastOffset }) => `${member} ${firstOffset}-${lastOffset}`);
}

describe('the inventory of a member', () => {
  it('releases the records that it neither has nor has started, without using an attempt', () => {
    const fixture = nextLeader();
    expect(lockedAfter(fixture, [6, 6], [1, 4], [2, 3])).to.deep.equal([
      'a 1-4',
      'a 6-6',
      'a 9-9',
      'b 10-19',
    ]);
    expect(fixture.fetch('c', REPORTS)).to.match(/^0-0 #1/);
  });

  it('does not end a delivery of this leader, however late it arrives', () => {
    const fixture = nextLeader();
    lockedAfter(fixture);
    fixture.fetch('a', REPORTS);
    expect(lockedAfter(fixture)).to.include('a 0-8');
  });

  it('leaves expired locks to late acknowledgements', () => {
    const fixture = nextLeader();
    fixture.nowMs += 30_000;
    expect(lockedAfter(fixture)).to.include('a 0-8');
  });
});
