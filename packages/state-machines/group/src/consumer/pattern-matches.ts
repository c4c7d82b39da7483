// The topics that match a pattern, whatever the members may describe. Contract: each name is evaluated once,
// and one step has a limited cost. So a pattern keeps finding new topics, however many there are.
//
// A group in a namespace evaluates only the names in it. The cost of its pattern would otherwise depend on
// other names, and reveal them.

import { type Failure, isFailure, isInNamespace } from '@tidemark/core';
import type { TopicDirectory } from './topic-directory.ts';

export class PatternMatches {
  readonly #groupId: string;
  readonly #pattern: string;
  readonly #matched = new Set<string>();
  readonly #unchecked: Set<string>;

  constructor(groupId: string, pattern: string, topics: TopicDirectory) {
    this.#groupId = groupId;
    this.#pattern = pattern;
    this.#unchecked = new Set([...topics.names()].filter((name) => this.#isInScope(name, topics)));
  }

  get matched(): ReadonlySet<string> {
    return this.#matched;
  }

  /** The names that later steps will evaluate. */
  get unchecked(): ReadonlySet<string> {
    return this.#unchecked;
  }

  /** `names` are those of created, deleted and extended topics. */
  topicsChanged(names: Iterable<string>, topics: TopicDirectory): void {
    for (const name of names) {
      if (topics.byName(name) === undefined) {
        this.#matched.delete(name);
        this.#unchecked.delete(name);
      } else if (!this.#matched.has(name) && this.#isInScope(name, topics)) this.#unchecked.add(name);
    }
  }

  /** Evaluates some of the unchecked names, and returns the matches. Errors: INVALID_REGULAR_EXPRESSION. */
  step(topics: TopicDirectory): readonly string[] | Failure {
    const names = [...this.#unchecked];
    const result = topics.matching(this.#pattern, names);
    if (isFailure(result)) {
      this.#unchecked.clear();
      return result;
    }
    for (const name of names.slice(0, result.checkedCount)) this.#unchecked.delete(name);
    for (const name of result.matched) this.#matched.add(name);
    return result.matched;
  }

  #isInScope(topic: string, topics: TopicDirectory): boolean {
    const namespace = topics.namespaceOf?.(this.#groupId);
    return namespace === undefined || isInNamespace(namespace, topic);
  }
}
