import { decodeUtf8 } from '@tidemark/core';
import { parseSelector } from '@tidemark/filter';
import { expect } from 'chai';
import { filterOf, recordWith, type Headers } from './records.ts';

/** The terms as `name=value`, and `KEY=value` for the key. */
function termsOf(selector: string): readonly string[] {
  return filterOf(parseSelector(selector)).terms.map(
    ({ header, value }) => `${header === undefined ? 'KEY' : decodeUtf8(header)}=${decodeUtf8(value)}`,
  );
}

describe('the terms of a selector', () => {
  it('are the headers and the key that every matching record has', () => {
    expect(termsOf("region = 'EU'")).deep.equal(['region=EU']);
    expect(termsOf(`'EU' = ("my-region")`)).deep.equal(['my-region=EU']);
    expect(termsOf("JMSXGroupID = 'ann'")).deep.equal(['KEY=ann']);
    expect(termsOf("region = ''")).deep.equal(['region=']);
    expect(termsOf("(a = '1' AND b > 2) AND (JMSXGroupID = 'x' AND (c = '10'))")).deep.equal([
      'a=1',
      'KEY=x',
      'c=10',
    ]);
    expect(termsOf("a = '1' AND (b = '2' OR c = '3')")).deep.equal(['a=1']);
  });

  it('are unknown for conditions that records with different values can match', () => {
    for (const selector of [
      "a = '1' OR b = '2'",
      "NOT a = '1'",
      "NOT (NOT a = '1' AND b = '2')",
      "a <> '1'",
      "a >= '1'",
      "a BETWEEN '1' AND '1'",
      "a IN ('1')",
      "a LIKE '1'",
      'a = 1',
      'a = b',
      'a = TRUE',
      'a IS NULL',
      "'1' = '1'",
    ]) {
      expect(termsOf(selector), selector).deep.equal([]);
    }
  });

  it('do not include a value that records without the header have', () => {
    const withoutPriority = recordWith([]);
    const filter = filterOf(parseSelector("JMSPriority = '4'"));
    expect(filter.matches(withoutPriority)).equal(true);
    expect(filter.terms).deep.equal([]);
    expect(termsOf("JMSDeliveryMode = 'PERSISTENT'")).deep.equal([]);
    expect(termsOf("JMSPriority = '5'")).deep.equal(['JMSPriority=5']);
  });

  it('include only the last value of a repeated header, because only this one can match', () => {
    const repeated: Headers = [
      ['a', '1'],
      ['a', '2'],
    ];
    const matching = ["a = '1'", "a = '2'"].filter((selector) =>
      filterOf(parseSelector(selector)).matches(recordWith(repeated)),
    );
    expect(matching.flatMap(termsOf)).deep.equal(['a=2']);
  });

  it('are in every record that matches, for random selectors @extended', () => {
    let state = 20_261_224;
    const random = (below: number): number => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
      return (state >>> 8) % below;
    };
    const pick = <T>(values: readonly T[]): T => values[random(values.length)]!;
    const condition = (depth: number): string => {
      if (depth === 0) return `${pick(['a', 'b', 'c'])} ${pick(['=', '=', '<>'])} '${pick(['1', '2'])}'`;
      const left = condition(depth - 1);
      if (random(4) === 0) return `NOT (${left})`;
      return `(${left}) ${pick(['AND', 'AND', 'OR'])} (${condition(depth - 1)})`;
    };
    let found = 0;
    for (let round = 0; round < 2_000; round++) {
      const selector = condition(random(4));
      const headers = Array.from(
        { length: random(6) },
        () => [pick(['a', 'b', 'c']), pick(['1', '2', null])] as const,
      );
      const filter = filterOf(parseSelector(selector));
      if (!filter.matches(recordWith(headers))) continue;
      const has = headers.map(([name, value]) => `${name}=${value}`);
      expect(has, selector).to.include.members(termsOf(selector));
      found += filter.terms.length;
    }
    expect(found).above(50);
  });
});
