// The number of records that `Topic.process` commits together.
import { expect } from 'chai';
import { RoundSize } from '../src/connect/round-size.ts';

function fullRounds(size: RoundSize, length: number, commitMs: number): number[] {
  return Array.from({ length }, () => {
    size.committed(size.records, 10, commitMs);
    return size.records;
  });
}

describe('the size of a round', () => {
  it('grows with the distance, but not towards the transaction timeout', () => {
    const size = new RoundSize();
    expect(fullRounds(size, 2, 10)).to.deep.equal([500, 500]);
    expect(fullRounds(size, 5, 200)).to.deep.equal([1_000, 2_000, 4_000, 8_000, 8_000]);
    expect(fullRounds(size, 1, 3_000)).to.deep.equal([4_000]);
  });

  it('stays small until the records of a failed round are done', () => {
    const size = new RoundSize();
    fullRounds(size, 2, 200);
    size.failed();
    expect(fullRounds(size, 4, 200)).to.deep.equal([500, 500, 500, 1_000]);
  });
});
