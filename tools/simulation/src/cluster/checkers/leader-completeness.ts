// Leader completeness (Raft, figure 3): a leader's log contains every entry committed in earlier terms. A candidate whose votes arrive late
// may become leader of an outdated term. Entries committed in later terms do not matter for it.

import { nameOf, prefixOf } from './log-history.ts';
import { type Checker, type CheckerState } from './checker.ts';

export function leaderCompleteness({ report, committed }: CheckerState): Checker {
  return {
    elected: ({ name, term, tip }) => {
      const last = committed.before(term);
      if (last === undefined || prefixOf(tip, last.endOffset) === last) return;
      report(
        'leader-completeness',
        `${name} is the leader of term ${term}, but its log up to ${nameOf(tip)} does not contain the committed entry ${nameOf(last)}`,
      );
    },
  };
}
