// Bindings select records by their routing key or their headers. The limits bound the time that one record
// takes to match.

import { encodeUtf8, failure, type Failure } from '@tidemark/core';
import { MAX_ROUTING_KEY_BYTES } from '@tidemark/record';
import { parseSelector } from './record-filter.ts';
import { filterLimits } from './token-reader.ts';

/** A binding's type is stored as its index in this list, so new types must be added at the end. */
export const bindingTypes = ['direct', 'fanout', 'topic', 'headers'] as const;

export interface Binding {
  readonly type: (typeof bindingTypes)[number];
  /** The key, pattern or selector. Empty for `fanout`. */
  readonly expression: string;
}

/** Returns a string that identifies a binding: equal bindings have equal keys. */
export const bindingKey = ({ type, expression }: Binding): string => `${type} ${expression}`;

const MAX_BINDINGS = 10_000;
const MAX_PATTERN_CHARACTERS = 65_536;
const MAX_SELECTORS = 100;

/** Returns INVALID_REQUEST if a binding is invalid, or if together they exceed a limit. */
export function checkBindings(bindings: readonly Binding[]): Failure | undefined {
  const excess = exceededBindingLimit(bindings);
  const problem =
    excess === undefined
      ? bindings.map(problemOf).find((each) => each !== undefined)
      : `the request has ${excess}: combine some of them`;
  return problem === undefined ? undefined : failure('INVALID_REQUEST', problem);
}

/**
 * Describes the first exceeded limit, such as "101 selectors, above the limit of 100". The limits of one
 * reader are multiplied by `factor`.
 */
export function exceededBindingLimit(bindings: readonly Binding[], factor = 1): string | undefined {
  // Equal expressions are matched once.
  const distinct = (wanted: Binding['type']): readonly string[] => [
    ...new Set(bindings.filter(({ type }) => type === wanted).map(({ expression }) => expression)),
  ];
  const lengthOf = (texts: readonly string[]): number => texts.reduce((sum, { length }) => sum + length, 0);
  const selectors = distinct('headers');
  for (const [what, count, limit] of [
    ['bindings', bindings.length, MAX_BINDINGS],
    ['characters of patterns', lengthOf(distinct('topic')), MAX_PATTERN_CHARACTERS],
    ['selectors', selectors.length, MAX_SELECTORS],
    ['characters of selectors', lengthOf(selectors), filterLimits.characters],
  ] as const) {
    if (count > factor * limit) return `${count} ${what}, above the limit of ${factor * limit}`;
  }
  return undefined;
}

function problemOf({ type, expression }: Binding): string | undefined {
  if (type === 'headers') {
    const parsed = parseSelector(expression);
    return parsed.ok ? undefined : parsed.message;
  }
  const [{ length }, limit] = [encodeUtf8(expression), type === 'fanout' ? 0 : MAX_ROUTING_KEY_BYTES];
  return length > limit
    ? `a ${type} binding has ${length} bytes, above the limit of ${limit}: shorten it`
    : undefined;
}
