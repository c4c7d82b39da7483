// A leader commits by counting replicas only for entries of its own term, and this commits older entries indirectly (Raft, 5.4.2 and figure
// 8). A violation causes data loss only in combination with three other events, so this checks the rule itself.

import { nameOf } from './log-history.ts';
import { type Checker, type CheckerState } from './checker.ts';

export function leaderCommit({ report }: CheckerState): Checker {
  return {
    committed: ({ role, name, term, committed }) => {
      if (role !== 'leader' || committed.term === term) return;
      report(
        'leader-commit',
        `${name} is the leader of term ${term} and directly committed ${nameOf(committed)} of an older term`,
      );
    },
  };
}
