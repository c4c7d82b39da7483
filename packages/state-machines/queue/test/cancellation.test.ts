import { expect } from 'chai';
import { Fixture } from './fixture.ts';

describe('a cancelled record', () => {
  it('does not make the group read ahead, and is skipped when it is reached', () => {
    const fixture = new Fixture();
    const { partition } = fixture;
    for (const offset of [50_000_000, 13, 10, 13, 1, 0]) partition.cancel(offset, offset);
    expect([partition.startOffset, partition.endOffset, partition.jobs.cancelledCount]).to.deep.equal([
      2, 2, 3,
    ]);
    expect([12, 13].map((offset) => partition.isFinished(offset))).to.deep.equal([false, true]);
    expect([fixture.fetch('a'), fixture.fetch('a')]).to.deep.equal(['2-9 #1', '11-12 #1, 14-19 #1']);
  });
});
