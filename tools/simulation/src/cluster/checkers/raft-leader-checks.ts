// Checks what Raft promises about its leaders.

import type { Term } from '@tidemark/core';
import type { Checker, CheckerState } from './checker.ts';
import { formatLogLink, logPrefixAt } from './log-history.ts';

/**
 * Election safety (Raft, figure 3): at most one leader per term. A restarted replica counts as a different
 * leader.
 */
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

/**
 * A leader commits by counting replicas only for entries of its own term, and this commits older entries
 * indirectly (Raft, 5.4.2 and figure 8). A violation causes data loss only in combination with three other
 * events, so this checks the rule itself.
 */
export function leaderCommitSafety({ report }: CheckerState): Checker {
  return {
    committed: ({ role, name, term, committed }) => {
      if (role !== 'leader' || committed.term === term) return;
      report(
        'leader-commit',
        `${name} is the leader of term ${term} and directly committed ${formatLogLink(committed)} of an older term`,
      );
    },
  };
}

/**
 * Leader completeness (Raft, figure 3): a leader's log contains every entry committed in earlier terms. A
 * candidate whose votes arrive late may become leader of an outdated term. Entries committed in later terms
 * do not matter for it.
 */
export function leaderCompleteness({ report, committed }: CheckerState): Checker {
  return {
    elected: ({ name, term, tip }) => {
      const last = committed.before(term);
      if (last === undefined || logPrefixAt(tip, last.endOffset) === last) return;
      report(
        'leader-completeness',
        `${name} is the leader of term ${term}, but its log up to ${formatLogLink(tip)} does not contain the committed entry ${formatLogLink(last)}`,
      );
    },
  };
}
