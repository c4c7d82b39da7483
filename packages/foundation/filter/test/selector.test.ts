import { parseSelector } from '@tidemark/filter';
import { expect } from 'chai';
import { filterOf, recordWith } from './records.ts';

const order = recordWith(
  [
    ['region', 'EU'],
    ['amount', '10'],
    ['limit', '9'],
    ['price', '149.99'],
    ['id', '9007199254740993'],
    ['code', '007'],
    ['path', 'a_b'],
    ['city', 'Zürich'],
    ['paid', 'true'],
    ['Test', 'False'],
    ['empty', ''],
    ['nothing', null],
    ['my-prop', '1'],
    ['in-reply-to', 'x'],
    ['order.type', 'web'],
    ['contains', 'tea'],
    ['twice', 'first'],
    ['twice', 'last'],
    ['gone', 'first'],
    ['gone', null],
    ['binary', new Uint8Array([0, 0, 0, 10])],
  ],
  { key: 'customer-7', timestampMs: 1_700_000_000_000 },
);

const matching = [
  "region = 'EU'",
  "REGION IS NULL AND region is not null aNd Region <> 'x' Or TRUE",
  "region <> 'US' AND NOT region = 'US'",
  "region IN ('US', 'EU')",
  "region NOT IN ('US', 'CN')",
  "region > 'AB' AND region <= 'EU'",
  "city > 'Zz' AND city LIKE 'Z_rich'",
  // A header has the type of the other operand.
  "amount = 10 AND amount = '10' AND amount = 1e1 AND amount = 10.",
  'amount > limit',
  'amount IN (5, 10) AND amount NOT IN (-10, 3)',
  'amount BETWEEN 10 AND 11 AND amount NOT BETWEEN 11 AND 20',
  'amount + 2 * limit = 28 AND (amount + 2) * limit = 108',
  'amount - limit = 1 AND amount - -1 = 11 AND -amount < 0 AND +amount = 10',
  'amount / 4 = 2.5 AND amount % 4 = 2',
  'amount - 4 - 3 = 3',
  'price = 149.99 AND price * 100 > 14998',
  "code = 7 AND code <> '7'",
  // 64-bit IDs are exact, although a double cannot hold them.
  'id = 9007199254740993 AND id <> 9007199254740992 AND id > 9007199254740992',
  'id IN (9007199254740992, 9007199254740993) AND id NOT IN (9007199254740992)',
  'id = -(-9007199254740993)',
  'paid',
  'NOT Test AND paid = TRUE AND Test <> TRUE AND Test = FALSE',
  "paid = 'true'",
  "path LIKE 'a\\_b' ESCAPE '\\' AND path LIKE '%' AND path LIKE 'a%b' AND path LIKE '___'",
  "path NOT LIKE 'A%' AND path NOT LIKE 'a' AND path NOT LIKE '_' AND path NOT LIKE '%a'",
  "path LIKE 'a!_b' ESCAPE '!' AND city NOT LIKE 'Z!_rich' ESCAPE '!'",
  "region CONTAINS 'U' AND region STARTSWITH 'E' AND region endswith 'EU' AND region NOT CONTAINS '%'",
  "contains = 'tea' AND contains CONTAINS 'ea'",
  "empty = '' AND empty IS NOT NULL AND empty LIKE '%' AND empty LIKE '' AND empty < 'a'",
  'nothing IS NULL AND missing IS NULL AND amount IS NOT NULL',
  '"my-prop" = \'1\' AND "my-prop" = 1 AND "in-reply-to" = \'x\' AND order.type = \'web\'',
  '"amount" = ("amount") AND amount - 1 = ("limit")',
  "twice = 'last' AND gone IS NULL",
  'binary IS NOT NULL',
  "JMSPriority = 4 AND JMSDeliveryMode = 'PERSISTENT'",
  "JMSXGroupID = 'customer-7' AND JMSXGroupID LIKE 'customer-%'",
  'JMSTimestamp >= 1700000000000 AND JMSTimestamp IS NOT NULL',
  'JMSCorrelationID IS NULL',
  '1 = 1',
  "'it''s' = 'it''s'",
  "region = 'EU' OR missing = 1",
  "\n region\t=\n'EU' ",
];

// Unknown: neither the condition nor its negation matches.
const unknown = [
  'missing = 1',
  'missing <> 1',
  "missing IN ('a')",
  'missing IN (1)',
  "missing LIKE '%'",
  'missing BETWEEN 1 AND 2',
  'missing = missing',
  'missing',
  'missing + 1 = 1',
  "nothing = ''",
  'region = 10',
  'region <> 10',
  'region > 9',
  'region IN (10)',
  'empty = 0',
  'binary = 10',
  'region',
  'amount',
  'amount = TRUE',
  'region + 1 <> 1',
  'amount / 0 = 1',
  'amount % 0 = 1',
  'amount * 1e308 > 1',
  'missing AND paid',
  'missing OR Test',
];

const wrong: readonly (readonly [selector: string, position: number, reason: string])[] = [
  ["region = 'EU' garbage", 15, 'Expected AND, OR or the end, but found garbage'],
  ['amount = 10 AND', 16, 'but the filter ends'],
  ['amount == 10', 8, 'Write = instead of =='],
  ['amount != 10', 8, 'Write <> instead of !='],
  ['amount => 10', 8, 'Write >= instead of =>'],
  ['paid && paid', 6, 'Write AND instead of &&'],
  ['created || paid', 9, 'Write OR instead of ||'],
  ["my-prop = '1'", 1, 'For the header my-prop, write "my-prop" in double quotes'],
  ["in-reply-to = 'x'", 1, 'write "in-reply-to"'],
  ["ce:type = 'x'", 1, 'write "ce:type"'],
  ['day > 2026-12-24', 7, '2026-12-24 is not a number. Write text and dates in single quotes'],
  ['id = 550e8400-e29b', 6, '550e8400-e29b is not a number'],
  ['amount = 10L', 10, '10L is not a number'],
  ['amount = 1e999', 10, 'too large'],
  ['region = "EU"', 8, "Write 'EU' for text"],
  ['region IN ("EU")', 12, 'IN needs texts in single quotes'],
  ['region IN (EU)', 12, 'IN needs texts in single quotes'],
  ["region IN ('EU', 1)", 8, 'not both'],
  ['region IN ()', 12, 'Expected a header, a value or a condition, but found )'],
  ["region IN 'EU'", 11, 'Expected ( after IN'],
  ['region = ‘EU’', 10, 'straight single quotes'],
  ["region = 'EU", 10, "The closing ' is missing"],
  ['region = NULL', 10, 'Use IS NULL'],
  ['region IS 5', 11, 'Expected NULL'],
  ['region LIKE EU', 13, 'Expected text in single quotes after LIKE'],
  ["region LIKE '!a' ESCAPE '!'", 8, 'must be followed by'],
  ["region LIKE 'a!' ESCAPE '!'", 8, 'must be followed by'],
  ["region LIKE 'a' ESCAPE 'ab'", 8, 'a single character'],
  ['1 < amount < 5', 12, 'Use BETWEEN'],
  ['42', 1, 'Expected a condition, not a number'],
  ["paid AND 'x'", 10, 'Expected a condition, not text'],
  ["amount + 1 = '11'", 12, 'A number cannot be compared with text'],
  ["region + 'x' = 'EUx'", 8, '+ needs numbers or headers, not text'],
  ["JMSTimestamp = 'x'", 14, 'A number cannot be compared with text'],
  ["JMSTimestamp LIKE '17%'", 14, 'Patterns need a header'],
  ['(amount > 1) = TRUE', 14, 'A condition cannot be compared'],
  ['paid > FALSE', 6, 'only be compared with = and <>'],
  ['paid = TRUE = TRUE', 13, 'cannot be chained'],
  ['MOD(amount, 2) = 0', 1, 'Use %'],
  ['lower(region) = 1', 1, 'Functions are not supported'],
  ["JMSReplyTo = 'x'", 1, 'JMSReplyTo cannot be used'],
  ['(amount = 1', 12, 'Expected ), but the filter ends'],
  ['amount = 1)', 11, 'but found )'],
  ['amount NOT 5', 12, 'Expected IN, LIKE or BETWEEN after NOT'],
  ['amount BETWEEN 1, 5', 17, 'Expected AND'],
  ['amount = 1 # comment', 12, '# has no meaning here'],
];

describe('selectors', () => {
  for (const selector of matching) {
    it(`match: ${selector}`, () => {
      expect(filterOf(parseSelector(selector)).matches(order)).to.equal(true);
      expect(filterOf(parseSelector(`NOT (${selector})`)).matches(order)).to.equal(false);
    });
  }

  for (const selector of unknown) {
    it(`are unknown: ${selector}`, () => {
      expect(filterOf(parseSelector(selector)).matches(order)).to.equal(false);
      expect(filterOf(parseSelector(`NOT (${selector})`)).matches(order)).to.equal(false);
    });
  }

  for (const [selector, position, reason] of wrong) {
    it(`are rejected with the reason: ${selector}`, () => {
      const parsed = parseSelector(selector);
      expect(parsed).to.include({ ok: false, position });
      if (!parsed.ok) expect(parsed.message).to.contain(reason);
    });
  }

  it('select everything if they are empty', () => {
    for (const text of ['', ' \n '])
      expect(parseSelector(text)).to.deep.equal({ ok: true, filter: undefined });
  });

  it('use the priority of a record, and 4 without one', () => {
    const urgent = filterOf(parseSelector('JMSPriority > 4'));
    expect(urgent.matches(recordWith([['JMSPriority', '9']]))).to.equal(true);
    expect(urgent.matches(recordWith([]))).to.equal(false);
    expect(filterOf(parseSelector('JMSPriority = 4')).matches(recordWith([]))).to.equal(true);
  });

  it('forget the previous record', () => {
    const filter = filterOf(parseSelector("region = 'EU' OR JMSXGroupID = 'a' OR JMSTimestamp = 5"));
    for (const record of [
      recordWith([['region', 'EU']]),
      recordWith([], { key: 'a' }),
      recordWith([], { timestampMs: 5 }),
    ]) {
      expect(filter.matches(record)).to.equal(true);
      expect(filter.matches(recordWith([]))).to.equal(false);
    }
  });
});
