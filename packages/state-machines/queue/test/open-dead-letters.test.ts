import { expect } from 'chai';
import { OpenDeadLetters } from '../src/index.ts';

const source = { topic: 'jobs', topicId: 'id', partition: 0 };
const record = (offset: number) => ({ ...source, offset });

describe('open dead letters', () => {
  it('have only the latest dead letter of a record, which an earlier closure does not close', () => {
    const open = new OpenDeadLetters(100);
    for (const [at, offset] of [7, 8, 7].entries()) open.add(record(offset), at);
    open.add({ ...record(7), topic: 'other' }, 3);
    expect([open.list('jobs', 0, 10), open.count(undefined)]).to.deep.equal([[1, 2], 3]);
    open.close(source, [7, 8], 2);
    expect(open.list(undefined, 0, 10)).to.deep.equal([2, 3]);
    open.logStartMoved(3);
    expect([open.count('jobs'), open.count('other')]).to.deep.equal([0, 1]);
  });

  it('are only counted beyond the limit, and read again when earlier ones are closed', () => {
    const open = new OpenDeadLetters(20);
    for (let at = 0; at < 10; at++) open.add(record(at), at);
    expect([open.count('jobs'), open.unindexedCount, open.rewind()]).to.deep.equal([4, 6, Infinity]);
    open.close(source, [0, 1, 2, 3], 10);
    expect([open.rewind(), open.unindexedCount]).to.deep.equal([4, 0]);
  });
});
