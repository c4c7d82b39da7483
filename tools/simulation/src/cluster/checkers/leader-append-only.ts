// Leader append-only (Raft, figure 3): a leader never truncates its log, and appends only entries of its own
// term. Its followers therefore have no reason to truncate entries of that term. A follower that does so
// because of a late message may lose acknowledged entries.

import { type Checker, type CheckerState } from './checker.ts';

export function leaderAppendOnly({ report }: CheckerState): Checker {
  return {
    truncating: ({ role, name, term, tip, committed }, endOffset) => {
      if (role === 'leader') {
        report(
          'leader-append-only',
          `${name} is the leader of term ${term} and truncated its log to ${endOffset}`,
        );
      } else if (tip.term === term && tip.endOffset > endOffset && endOffset >= committed.endOffset) {
        const what = `it removed entries up to ${tip.endOffset} of term ${term}, which the leader has`;
        report('leader-append-only', `${name} truncated its log to ${endOffset}: ${what}`);
      }
    },
    appending: ({ role, name, term }, link) => {
      if (role !== 'leader' || link.term === term) return;
      report(
        'leader-append-only',
        `${name} is the leader of term ${term} and appended an entry of term ${link.term}`,
      );
    },
  };
}
