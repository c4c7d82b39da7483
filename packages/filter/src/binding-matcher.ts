// Bindings select records by their routing key or their headers. A record without a routing key has the empty one.

import { decodeUtf8, encodeUtf8, failure, type Failure } from '@tidemark/core';
import { MAX_ROUTING_KEY_BYTES, ROUTING_KEY_HEADER } from '@tidemark/record';
import { RecordFields, type FilterableRecord } from './record-fields.ts';
import { parseSelector, type RecordFilter } from './record-filter.ts';
import { filterLimits } from './token-reader.ts';
import { TopicPatterns } from './topic-patterns.ts';

export interface Binding {
  readonly type: 'direct' | 'fanout' | 'topic' | 'headers';
  /** The key, pattern or selector. Empty for `fanout`. */
  readonly expression: string;
}

const MAX_BINDINGS = 1_000;
const MAX_SELECTORS = 16;

const expressionsOf = (bindings: readonly Binding[], wanted: Binding['type']): string[] =>
  bindings.filter(({ type }) => type === wanted).map(({ expression }) => expression);

/** Returns INVALID_REQUEST if a binding is invalid, or if together they exceed a limit. */
export function checkBindings(bindings: readonly Binding[]): Failure | undefined {
  for (const [what, count, limit] of [
    ['entries', bindings.length, MAX_BINDINGS],
    ['selectors', expressionsOf(bindings, 'headers').length, MAX_SELECTORS],
    [
      'characters',
      bindings.reduce((sum, { expression }) => sum + expression.length, 0),
      filterLimits.characters,
    ],
  ] as const) {
    if (count > limit)
      return failure(
        'INVALID_REQUEST',
        `the bindings have ${count} ${what}, above the limit of ${limit}: combine some of them`,
      );
  }
  const problem = bindings.map(problemOf).find((each) => each !== undefined);
  return problem === undefined ? undefined : failure('INVALID_REQUEST', problem);
}

function problemOf({ type, expression }: Binding): string | undefined {
  if (type === 'headers') {
    const parsed = parseSelector(expression);
    return parsed.ok ? undefined : parsed.message;
  }
  const [{ length }, limit] = [encodeUtf8(expression), type === 'fanout' ? 0 : MAX_ROUTING_KEY_BYTES];
  return length > limit ? `a ${type} binding has ${length} bytes, above the limit of ${limit}` : undefined;
}

export class BindingMatcher {
  readonly #fields = new RecordFields();
  readonly #routingKey = this.#fields.header(ROUTING_KEY_HEADER);
  readonly #isForAll: boolean;
  readonly #keys: ReadonlySet<string>;
  readonly #patterns: TopicPatterns;
  /** Undefined: an empty selector. */
  readonly #selectors: readonly (RecordFilter | undefined)[];

  /** The bindings must have passed `checkBindings`. */
  constructor(bindings: readonly Binding[]) {
    const patterns = expressionsOf(bindings, 'topic');
    this.#isForAll = patterns.includes('#') || bindings.some(({ type }) => type === 'fanout');
    this.#keys = new Set(expressionsOf(bindings, 'direct'));
    this.#patterns = new TopicPatterns(patterns);
    this.#selectors = expressionsOf(bindings, 'headers')
      .map(parseSelector)
      .map((parsed) => (parsed.ok ? parsed.filter : undefined));
  }

  /** Whether any binding matches. */
  matches(record: FilterableRecord): boolean {
    return (
      this.#isForAll ||
      this.#matchesKey(record) ||
      this.#selectors.some((each) => each?.matches(record) ?? true)
    );
  }

  #matchesKey(record: FilterableRecord): boolean {
    this.#fields.load(record);
    const { bytes, at, length } = this.#routingKey;
    this.#fields.clear();
    if (length > MAX_ROUTING_KEY_BYTES) return false;
    const key = length <= 0 ? '' : decodeUtf8(bytes.subarray(at, at + length));
    return this.#keys.has(key) || this.#patterns.matches(key);
  }
}
