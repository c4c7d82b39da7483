import { filterLimits, parseSelector, parseTags } from '@tidemark/filter';
import { expect } from 'chai';
import { filterOf, recordWith } from './records.ts';

const repeated = (count: number, part: (index: number) => string, separator: string) =>
  Array.from({ length: count }, (_, index) => part(index)).join(separator);

const messageOf = (selector: string) => {
  const parsed = parseSelector(selector);
  return parsed.ok ? 'accepted' : parsed.message;
};

describe('the limits of filters', () => {
  const { characters, depth, terms, headers, scans } = filterLimits;
  const cases: readonly (readonly [
    what: string,
    limit: number,
    selector: (size: number) => string,
    reason: string,
  ])[] = [
    ['length', characters, (size) => 'a'.padEnd(size), 'characters'],
    ['parentheses', depth, (size) => `${'('.repeat(size)}a${')'.repeat(size)}`, 'are nested'],
    ['NOTs', depth, (size) => `${'NOT '.repeat(size)}a`, 'are nested'],
    ['signs', depth, (size) => `${'- '.repeat(size)}a = 1`, 'are nested'],
    ['members of a list', terms, (size) => `a IN (${repeated(size - 1, String, ',')})`, 'headers and values'],
    ['conditions', terms, (size) => repeated(size, () => 'a', ' OR '), 'headers and values'],
    ['numbers in a sum', terms, (size) => `${repeated(size - 1, () => 'a', '+')} = 1`, 'headers and values'],
    ['headers', headers, (size) => repeated(size, (index) => `h${index}`, ' OR '), 'different headers'],
    ['patterns', scans, (size) => repeated(size, () => "a LIKE '%b%'", ' OR '), 'which are slow'],
    ['comparisons of headers', scans, (size) => repeated(size, () => 'a = b', ' OR '), 'which are slow'],
    ['pattern length', 255, (size) => `a LIKE '%${'_'.repeat(size)}%'`, 'but the limit is 255'],
  ];
  for (const [what, limit, selector, reason] of cases) {
    it(`allow ${limit} for ${what}`, () => {
      expect(messageOf(selector(limit))).to.equal('accepted');
      expect(messageOf(selector(limit + 1))).to.contain(reason);
      // The largest filter can be evaluated, too.
      expect(() => filterOf(parseSelector(selector(limit))).matches(recordWith([['a', '1']]))).not.to.throw();
    });
  }

  it('apply to lists of tags', () => {
    expect(parseTags(repeated(terms, String, '||')).ok).to.equal(true);
    expect(parseTags(repeated(terms + 1, String, '||'))).to.include({ ok: false });
    expect(parseTags('a'.repeat(characters + 1))).to.include({ ok: false, position: characters + 1 });
  });

  // A backtracking matcher would need more steps than there are atoms.
  it('make patterns linear for text that almost matches', () => {
    const filter = filterOf(parseSelector(`a LIKE '${'%a'.repeat(100)}%b'`));
    expect(filter.matches(recordWith([['a', 'a'.repeat(100_000)]]))).to.equal(false);
    expect(filter.matches(recordWith([['a', `${'a'.repeat(100_000)}b`]]))).to.equal(true);
  });
});
