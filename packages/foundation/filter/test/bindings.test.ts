// Topic patterns select the same keys as in RabbitMQ 4.2.
import { expect } from 'chai';
import { BindingMatcher, type Binding } from '@tidemark/filter';
import { recordWith } from './records.ts';

/** Begins with the empty key. */
const KEYS = ' . .. a a. .a a.b a..b a.x.b a.x.y.b A.b a.* ab a* a.b.a.b';

function matching(type: Binding['type'], ...expressions: string[]): string[] {
  const matcher = new BindingMatcher(expressions.map((expression) => ({ type, expression })));
  return KEYS.split(' ').filter((key) => matcher.matches(recordWith([['routing-key', key]])));
}

describe('bindings', () => {
  for (const [patterns, keys] of [
    ...['', '.', 'a', 'a.', 'a.b', 'a..b', 'a*'].map((text) => [text, text] as const),
    ['# #.#', KEYS],
    ['#.* *.#', KEYS.trim()],
    ['*', 'a ab a*'],
    ['*.*', '. a. .a a.b A.b a.*'],
    ['a.*', 'a. a.b a.*'],
    ['a.#', 'a a. a.b a..b a.x.b a.x.y.b a.* a.b.a.b'],
    ['#.a', 'a .a'],
    ['a.*.b', 'a..b a.x.b'],
    ['a.#.b a.#.#.b', 'a.b a..b a.x.b a.x.y.b a.b.a.b'],
    ['#.b.#', 'a.b a..b a.x.b a.x.y.b A.b a.b.a.b'],
  ] as const) {
    it(`match the patterns "${patterns}"`, () => {
      for (const pattern of patterns.split(' '))
        expect(matching('topic', pattern)).to.deep.equal(keys.split(' '));
    });
  }

  it('match in one large automaton as each does alone', () => {
    const words = ['a', 'b', '*', '#', ''];
    const patterns = words.flatMap((one) =>
      words.flatMap((two) => [`${one}.${two}`, ...words.map((three) => `${one}.${two}.${three}`)]),
    );
    const matcher = new BindingMatcher(patterns.map((expression) => ({ type: 'topic', expression })));
    for (const pattern of patterns) {
      const isMatch = (key: string) =>
        matcher.matches(recordWith([['routing-key', key]]), ({ expression }) => expression === pattern);
      expect(KEYS.split(' ').filter(isMatch), pattern).to.deep.equal(matching('topic', pattern));
    }
  });

  it('have wildcards only as whole words of patterns, and are independent of each other', () => {
    expect(matching('topic', 'a#', '##')).to.deep.equal([]);
    expect(matching('direct', 'a.*')).to.deep.equal(['a.*']);
    expect(matching('topic', 'a', 'b')).to.deep.equal(['a']);
  });
});
