// A mutant: a mistake planted into compiled production code while it is loaded. Files on disk do not change.
// `find` must occur exactly once in the file. Otherwise the mutant is stale, which is reported as an error
// instead of a result.

import type { CheckerName } from '../cluster/checkers/violations.ts';
import type { Profile } from '../cluster/loads/profiles.ts';
import type { ClientWorkloadSelection } from '../cluster/loads/workloads.ts';

export interface Mutant {
  readonly name: string;
  /** The name of a package and a path in it, such as `log/dist/index.js`. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
  /** Further changes in the same file, for a mistake that one safeguard alone would hide. */
  readonly also?: readonly { readonly find: string; readonly replace: string }[];
  /** For the test of a checker, if an invariant would end the node before the checker sees the mistake. */
  readonly withoutInvariants?: boolean;
  /** Any of these checkers may report the mutant first. */
  readonly expected: readonly CheckerName[];
  /**
   * Number of seeds, from 1, that find the mutant reliably: about three times the first seed that finds it.
   * Default: `DEFAULT_SEEDS`.
   */
  readonly seeds?: number;
  /** Which runs have production clients, and what these do. Default: none. */
  readonly clients?: ClientWorkloadSelection;
  /** The profile of all runs. Default: `metadata`, whose runs are short and have a little of everything. */
  readonly profile?: Profile;
}

/**
 * Every mutant is found within two minutes of processor time. This is 2.5 times the number of seeds that run
 * in this time.
 */
export const DEFAULT_SEEDS = 100;

/** Passes the mutant to the process that loads the code. */
export const MUTANT_VARIABLE = 'TIDEMARK_MUTANT';

/** The change that `withoutInvariants` makes. */
export const INVARIANTS_OFF: Mutant = {
  name: 'invariants are not checked',
  file: 'core/dist/invariant.js',
  find: 'if (!condition)',
  replace: 'if (false)',
  expected: [],
};

/** Returns the source with the mistake. Throws RangeError for a stale mutant. */
export function applyMutant({ name, file, find, replace, also = [] }: Mutant, source: string): string {
  return [{ find, replace }, ...also].reduce((text, change) => {
    const parts = text.split(change.find);
    if (parts.length !== 2) {
      throw new RangeError(`mutant "${name}" is stale: its text occurs ${parts.length - 1} times in ${file}`);
    }
    return parts.join(change.replace);
  }, source);
}
