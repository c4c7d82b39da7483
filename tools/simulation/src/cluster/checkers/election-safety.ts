// Election safety (Raft, figure 3): at most one leader per term. A restarted replica counts as a different leader.

import { type Term } from '@tidemark/core';
import { type Checker, type CheckerState } from './checker.ts';

export function electionSafety({ report }: CheckerState): Checker {
  const leaders = new Map<Term, string>();
  return {
    elected: ({ name, term }) => {
      const other = leaders.get(term);
      if (other === undefined) leaders.set(term, name);
      else if (other !== name)
        report('election-safety', `${other} and ${name} are both leaders in term ${term}`);
    },
  };
}
