import { parseTags } from '@tidemark/filter';
import { expect } from 'chai';
import { filterOf, recordWith } from './records.ts';

const tagged = (tag: string) => recordWith([['TAGS', tag]]);

describe('tag lists', () => {
  it('select records with one of the tags', () => {
    for (const list of ['created || paid', 'created||paid', ' paid ', 'paid || paid']) {
      const filter = filterOf(parseTags(list));
      expect(filter.matches(tagged('paid')), list).to.equal(true);
      expect(filter.matches(tagged('created')), list).to.equal(list.includes('created'));
      expect(filter.matches(tagged('pai')), list).to.equal(false);
      expect(filter.matches(recordWith([])), list).to.equal(false);
    }
  });

  it('select everything if they are empty or *', () => {
    for (const list of ['', ' ', '*', ' * '])
      expect(parseTags(list)).to.deep.equal({ ok: true, filter: undefined });
  });

  const wrong: readonly (readonly [list: string, position: number, reason: string])[] = [
    ['created | paid', 1, 'Separate tags with ||'],
    ['new||created, paid', 6, 'Separate tags with ||'],
    ['created OR paid', 1, "TAGS = '...'"],
    ["created || 'paid'", 12, "contains '"],
    ['created || *', 12, '* selects all records'],
    ['created ||', 11, 'A tag is missing'],
    ['|| paid', 1, 'A tag is missing'],
  ];
  for (const [list, position, reason] of wrong) {
    it(`are rejected with the reason: ${list}`, () => {
      const parsed = parseTags(list);
      expect(parsed).to.include({ ok: false, position });
      if (!parsed.ok) expect(parsed.message).to.contain(reason);
    });
  }
});
