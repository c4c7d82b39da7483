// Matches records against many bindings at once. A record without a routing key has the empty one.

import { decodeUtf8, groupBy } from '@tidemark/core';
import { MAX_ROUTING_KEY_BYTES, ROUTING_KEY_HEADER } from '@tidemark/record';
import type { Binding } from './binding.ts';
import { RecordFields, type FilterableRecord } from './record-fields.ts';
import { parseSelector, type RecordFilter } from './record-filter.ts';
import { TopicPatterns } from './topic-patterns.ts';

const always = (): boolean => true;

export class BindingMatcher<B extends Binding = Binding> {
  readonly #fields = new RecordFields();
  readonly #routingKey = this.#fields.header(ROUTING_KEY_HEADER);
  readonly #forAll: readonly B[];
  readonly #keys: ReadonlyMap<string, readonly B[]>;
  readonly #patterns: TopicPatterns<readonly B[]>;
  /** An empty selector has no filter. */
  readonly #selectors: readonly {
    readonly filter: RecordFilter | undefined;
    readonly bindings: readonly B[];
  }[];

  /** Each binding must have passed `checkBindings`. */
  constructor(bindings: readonly B[]) {
    this.#forAll = bindings.filter(
      ({ type, expression }) => type === 'fanout' || (type === 'topic' && expression === '#'),
    );
    this.#keys = byExpression(bindings, 'direct');
    this.#patterns = new TopicPatterns(byExpression(bindings, 'topic'));
    this.#selectors = [...byExpression(bindings, 'headers')].map(([selector, equal]) => {
      const parsed = parseSelector(selector);
      return { filter: parsed.ok ? parsed.filter : undefined, bindings: equal };
    });
  }

  /** Whether any binding for which `applies` returns true matches the record. */
  matches(record: FilterableRecord, applies: (binding: B) => boolean = always): boolean {
    return (
      this.#forAll.some(applies) ||
      this.#matchesKey(record, applies) ||
      this.#selectors.some(
        ({ filter, bindings }) => bindings.some(applies) && (filter?.matches(record) ?? true),
      )
    );
  }

  #matchesKey(record: FilterableRecord, applies: (binding: B) => boolean): boolean {
    this.#fields.load(record);
    const { bytes, at, length } = this.#routingKey;
    this.#fields.clear();
    if (length > MAX_ROUTING_KEY_BYTES) return false;
    const key = length <= 0 ? '' : decodeUtf8(bytes.subarray(at, at + length));
    return (
      this.#keys.get(key)?.some(applies) === true ||
      this.#patterns.matching(key).some((equal) => equal.some(applies))
    );
  }
}

function byExpression<B extends Binding>(
  bindings: readonly B[],
  type: Binding['type'],
): ReadonlyMap<string, readonly B[]> {
  const ofType = bindings.filter((binding) => binding.type === type);
  return groupBy(ofType, ({ expression }) => expression);
}
