import { expect } from 'chai';
import { dedupeItems } from '../src/requests/duplicate-items.ts';

describe('a request that names something twice', () => {
  it('is run once for each name, and gets a result for each mention', () => {
    const wanted = dedupeItems(['a', 'b', 'a'], String);
    expect(wanted.items).to.eql(['a', 'b']);
    expect(wanted.repeat([1, 2])).to.eql([1, 2, 1]);
  });

  it('cannot multiply the size of the response', () => {
    const wanted = dedupeItems([...Array<string>(100_000).fill('a'), 'b'], String);
    expect(wanted.repeat([1, 2])).to.eql([...Array<number>(17).fill(1), 2]);
  });
});
