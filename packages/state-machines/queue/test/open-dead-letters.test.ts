import { expect } from 'chai';
import { OpenDeadLetters } from '../src/index.ts';

const source = { topic: 'jobs', topicId: 'id', partition: 0, leaderEpoch: 0 };
const record = (offset: number) => ({ ...source, offset });

describe('open dead letters', () => {
  it('have only the latest dead letter of a record, which an earlier resolution does not close', () => {
    const open = new OpenDeadLetters(100);
    for (const [at, offset] of [7, 8, 7].entries()) open.add(record(offset), at);
    open.add({ ...record(7), topic: 'other' }, 3);
    expect([open.list(0, 10), open.count]).to.deep.equal([[1, 2, 3], 3]);
    expect([open.isOpen(record(7), 0), open.isOpen(record(7), 0, 2)]).to.deep.equal([true, false]);
    open.close(source, [7, 8], 2);
    expect([open.isOpen(record(7), 0), open.isOpen(record(7), 2)]).to.deep.equal([false, true]);
    expect(open.list(0, 10)).to.deep.equal([2, 3]);
    open.logStartMoved(3);
    expect([open.list(0, 10), open.count]).to.deep.equal([[3], 1]);
  });

  it('are found by their record, first in the current topic and then in an earlier one', () => {
    const open = new OpenDeadLetters(100);
    for (const offset of [7, 8]) open.add({ ...record(offset), topicId: 'old' }, offset - 7);
    open.add(record(7), 2);
    const wanted = [record(7), record(8), record(9), { ...record(7), partition: 1 }];
    expect(wanted.map((each) => open.find(each))).to.deep.equal([2, 1, undefined, undefined]);
  });

  it('are only counted beyond the limit, and read again when earlier ones are closed', () => {
    const open = new OpenDeadLetters(20);
    for (let at = 0; at < 10; at++) open.add(record(at), at);
    expect([open.count, open.unindexedCount, open.rewind()]).to.deep.equal([4, 6, Infinity]);
    open.close(source, [0, 1, 2, 3], 10);
    expect([open.rewind(), open.unindexedCount]).to.deep.equal([4, 0]);
  });
});
