import { firstDue } from '@tidemark/schedule';
import { expect } from 'chai';
import { record, Schedules } from './schedules.ts';

describe('firstDue', () => {
  it('merges partitions by time, then in their order, without cancelled records', () => {
    const [one, other] = [new Schedules(), new Schedules()];
    one.accept(record(21, 900), record(22, 300), record(23, 200), record(24, 300));
    other.accept(record(11, 300), record(12, 100));
    one.cancel(23);
    const offsets = (maxCount: number) =>
      firstDue([...one.shard.contents, ...other.shard.contents], maxCount).map(([, { offset }]) => offset);
    expect([0, 2, 9].map(offsets)).to.deep.equal([[], [12, 22], [12, 22, 24, 11, 21]]);
  });
});
