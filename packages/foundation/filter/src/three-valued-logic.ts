// The three-valued logic of SQL. A condition on a missing header is unknown, and so is its negation. The
// values are ordered: AND is the minimum and OR the maximum.

import type { SearchTerm } from '@tidemark/record';

export const FALSE = 0;
export const UNKNOWN = 1;
export const TRUE = 2;
export type TruthValue = typeof FALSE | typeof UNKNOWN | typeof TRUE;

/** A condition, evaluated for the record that is loaded in `RecordFields`. */
export interface Predicate {
  (): TruthValue;
  /** Every record for which the condition is true has all of these terms. */
  readonly terms?: readonly SearchTerm[] | undefined;
}

export function not(test: Predicate): Predicate {
  return () => (TRUE - test()) as TruthValue;
}

export function and(tests: readonly Predicate[]): Predicate {
  const every = (): TruthValue => {
    let result: TruthValue = TRUE;
    for (const test of tests) {
      const truth = test();
      if (truth === FALSE) return FALSE;
      if (truth < result) result = truth;
    }
    return result;
  };
  return withTerms(
    every,
    tests.flatMap(({ terms = [] }) => terms),
  );
}

export function withTerms(test: () => TruthValue, terms: readonly SearchTerm[]): Predicate {
  return terms.length === 0 ? test : Object.assign(test, { terms });
}

export function or(tests: readonly Predicate[]): Predicate {
  return () => {
    let result: TruthValue = FALSE;
    for (const test of tests) {
      const truth = test();
      if (truth === TRUE) return TRUE;
      if (truth > result) result = truth;
    }
    return result;
  };
}
