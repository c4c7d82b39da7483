import { parseSelector } from '@tidemark/filter';
import { expect } from 'chai';
import { filterOf, recordWith } from './records.ts';

type Truth = 'true' | 'false' | 'unknown';
const truths: readonly Truth[] = ['true', 'false', 'unknown'];

const headers: Readonly<Record<Truth, string>> = { true: 't', false: 'f', unknown: 'missing' };
const record = recordWith([
  ['t', 'true'],
  ['f', 'false'],
]);

function truthOf(selector: string): Truth {
  if (filterOf(parseSelector(selector)).matches(record)) return 'true';
  return filterOf(parseSelector(`NOT (${selector})`)).matches(record) ? 'false' : 'unknown';
}

// SQL-92, section 8.12. Rows: the left operand; columns: the right one; both in the order of `truths`.
const tables: Readonly<Record<string, readonly (readonly Truth[])[]>> = {
  AND: [
    ['true', 'false', 'unknown'],
    ['false', 'false', 'false'],
    ['unknown', 'false', 'unknown'],
  ],
  OR: [
    ['true', 'true', 'true'],
    ['true', 'false', 'unknown'],
    ['true', 'unknown', 'unknown'],
  ],
};

describe('three-valued logic', () => {
  for (const [operator, rows] of Object.entries(tables)) {
    it(`follows SQL for ${operator}`, () => {
      const actual = truths.map((left) =>
        truths.map((right) => truthOf(`${headers[left]} ${operator} ${headers[right]}`)),
      );
      expect(actual).to.deep.equal(rows);
    });
  }

  it('follows SQL for NOT', () => {
    expect(truths.map((truth) => truthOf(`NOT ${headers[truth]}`))).to.deep.equal([
      'false',
      'true',
      'unknown',
    ]);
  });

  it('applies to more than two conditions', () => {
    expect(truthOf('t AND missing AND t')).to.equal('unknown');
    expect(truthOf('t AND missing AND f')).to.equal('false');
    expect(truthOf('f OR missing OR f')).to.equal('unknown');
    expect(truthOf('f OR missing OR t')).to.equal('true');
  });

  it('binds NOT before AND, and AND before OR', () => {
    expect(truthOf('t OR f AND f')).to.equal('true');
    expect(truthOf('(t OR f) AND f')).to.equal('false');
    expect(truthOf('NOT f AND f')).to.equal('false');
    expect(truthOf('NOT (f AND f)')).to.equal('true');
    expect(truthOf('NOT t = FALSE')).to.equal('true');
  });
});
