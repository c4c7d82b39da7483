import { parseSelector } from '@tidemark/filter';
import { expect } from 'chai';
import { filterOf, recordWith, type Headers } from './records.ts';

// Compares the filter with a naive evaluator for random selectors and records. SEED=n replays a run, ROUNDS=n
// sets its length.

const ROUNDS = Number(process.env['ROUNDS'] ?? 500);
const seed = Number(process.env['SEED'] ?? 20_261_224);

/** null: unknown or missing. */
type Value = string | null;
type Truth = boolean | null;
/** A part of a selector and its naive evaluation. */
interface Part<T> {
  readonly text: string;
  readonly of: (record: ReadonlyMap<string, Value>) => T;
}

/** mulberry32. */
function randomFrom(start: number): (below: number) => number {
  let state = start;
  return (below) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) % below;
  };
}

const random = randomFrom(seed);
const pick = <T>(values: readonly T[]): T => values[random(values.length)]!;

const names = ['a', 'b', 'c', 'd'];
const texts = [
  '',
  '1',
  '10',
  '9',
  '-3.5',
  '007',
  '1e1',
  'a',
  'ab',
  'aab',
  'b',
  'é',
  'aé𝄞',
  'true',
  'False',
  '.',
  'x%_',
];
const patterns = ['%', '_', 'a%', '%b', '%a%b%', '_b', 'a_%', '%é_', '__', 'a%a%', '1%', '%%', '_%_', ''];

function numberOf(text: Value): number | null {
  return text === null || !/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text) ? null : Number(text);
}

function truthOf(text: Value): Truth {
  const word = text?.toLowerCase();
  return word === 'true' ? true : word === 'false' ? false : null;
}

/** The sign of a - b in code points. */
function order(a: string, b: string): number {
  const [left, right] = [Array.from(a), Array.from(b)];
  const at = left.findIndex((character, index) => character !== right[index]);
  if (at < 0) return left.length - right.length;
  return at >= right.length ? 1 : left[at]!.codePointAt(0)! - right[at]!.codePointAt(0)!;
}

const operators: Readonly<Record<string, (sign: number) => boolean>> = {
  '=': (sign) => sign === 0,
  '<>': (sign) => sign !== 0,
  '<': (sign) => sign < 0,
  '<=': (sign) => sign <= 0,
  '>': (sign) => sign > 0,
  '>=': (sign) => sign >= 0,
};

const quoted = (text: string) => `'${text.replaceAll("'", "''")}'`;
const header = (): Part<Value> => {
  const name = pick(names);
  return { text: pick([name, `"${name}"`, `(${name})`]), of: (record) => record.get(name) ?? null };
};
const literal = (): Part<Value> => {
  const text = pick(texts);
  return { text: quoted(text), of: () => text };
};

function sum(depth: number): Part<number | null> {
  if (depth === 0 || random(3) === 0) {
    const value = pick([0, 1, 2.5, 9, 10]);
    if (random(2) === 0) return { text: String(value), of: () => value };
    const { text, of } = header();
    return { text: `(${text} + 0)`, of: (record) => numberOf(of(record)) };
  }
  const [left, right] = [sum(depth - 1), sum(depth - 1)];
  const operator = pick(['+', '-', '*', '/', '%']);
  return {
    text: `(${left.text} ${operator} ${right.text})`,
    of: (record) => {
      const [a, b] = [left.of(record), right.of(record)];
      if (a === null || b === null) return null;
      const all: Record<string, number> = { '+': a + b, '-': a - b, '*': a * b, '/': a / b, '%': a % b };
      return Number.isFinite(all[operator]) ? all[operator]! : null;
    },
  };
}

function textComparison(): Part<Truth> {
  const [left, right, operator] = [header(), literal(), pick(Object.keys(operators))];
  return {
    text: `${left.text} ${operator} ${right.text}`,
    of: (record) => {
      const value = left.of(record);
      return value === null ? null : operators[operator]!(order(value, right.of(record)!));
    },
  };
}

function numberComparison(): Part<Truth> {
  const [left, right, operator] = [sum(2), sum(1), pick(Object.keys(operators))];
  return {
    text: `${left.text} ${operator} ${right.text}`,
    of: (record) => {
      const [a, b] = [left.of(record), right.of(record)];
      return a === null || b === null ? null : operators[operator]!(a - b);
    },
  };
}

function headerComparison(): Part<Truth> {
  const [left, right, operator] = [pick(names), pick(names), pick(Object.keys(operators))];
  return {
    text: `${left} ${operator} ${right}`,
    of: (record) => {
      const [a, b] = [record.get(left) ?? null, record.get(right) ?? null];
      if (a === null || b === null) return null;
      const [x, y] = [numberOf(a), numberOf(b)];
      return operators[operator]!(x === null || y === null ? order(a, b) : x - y);
    },
  };
}

function like(): Part<Truth> {
  const [left, pattern] = [header(), pick(patterns)];
  const expression = new RegExp(`^${pattern.replaceAll('%', '.*').replaceAll('_', '.')}$`, 'su');
  return {
    text: `${left.text} LIKE ${quoted(pattern)}`,
    of: (record) => {
      const value = left.of(record);
      return value === null ? null : expression.test(value);
    },
  };
}

function list(): Part<Truth> {
  const left = header();
  if (random(2) === 0) {
    const members = Array.from({ length: 1 + random(6) }, () => pick(texts));
    return {
      text: `${left.text} IN (${members.map(quoted).join(', ')})`,
      of: (record) => {
        const value = left.of(record);
        return value === null ? null : members.includes(value);
      },
    };
  }
  const members = Array.from({ length: 1 + random(6) }, () => pick([-3.5, 1, 7, 9, 10, 10.5]));
  return {
    text: `${left.text} IN (${members.join(', ')})`,
    of: (record) => {
      const value = numberOf(left.of(record));
      return value === null ? null : members.includes(value);
    },
  };
}

function simple(): Part<Truth> {
  const { text, of } = header();
  return pick<() => Part<Truth>>([
    textComparison,
    numberComparison,
    headerComparison,
    like,
    list,
    () => ({ text, of: (record) => truthOf(of(record)) }),
    () => ({ text: `${text} IS NULL`, of: (record) => of(record) === null }),
  ])();
}

function condition(depth: number): Part<Truth> {
  if (depth === 0 || random(4) === 0) return simple();
  const left = condition(depth - 1);
  if (random(3) === 0) {
    return {
      text: `NOT (${left.text})`,
      of: (record) => {
        const truth = left.of(record);
        return truth === null ? null : !truth;
      },
    };
  }
  const [right, isAnd] = [condition(depth - 1), random(2) === 0];
  return {
    text: `(${left.text}) ${isAnd ? 'AND' : 'OR'} (${right.text})`,
    of: (record) => {
      const both = [left.of(record), right.of(record)];
      if (both.includes(!isAnd)) return !isAnd;
      return both.includes(null) ? null : isAnd;
    },
  };
}

describe('random selectors', () => {
  it(`have the result of a naive evaluator (SEED=${seed})`, () => {
    const seen = new Map<Truth, number>();
    for (let round = 0; round < ROUNDS; round++) {
      const { text, of } = condition(3);
      const filter = filterOf(parseSelector(text));
      const negation = filterOf(parseSelector(`NOT (${text})`));
      for (let records = 0; records < 4; records++) {
        const headers: Headers = names.map((name) => [name, pick([...texts, null])]);
        const given = headers.slice(random(3)) as readonly (readonly [string, Value])[];
        const expected = of(new Map(given));
        const record = recordWith(given);
        const actual = filter.matches(record) ? true : negation.matches(record) ? false : null;
        if (actual !== expected)
          expect.fail(`${text} is ${actual}, not ${expected}, for ${JSON.stringify(given)}`);
        seen.set(expected, (seen.get(expected) ?? 0) + 1);
      }
    }
    // The generator is useful only if all results are common.
    for (const truth of [true, false, null]) expect(seen.get(truth)).to.be.above(ROUNDS / 4);
  });
});
