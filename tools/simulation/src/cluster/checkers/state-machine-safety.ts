// State machine safety (Raft, figure 3): if two replicas have committed an entry at the same offset, their
// logs are identical up to there. This also applies across restarts and to snapshots.

import { formatLogLink, type LogChainLink } from './log-history.ts';
import { type Checker, type CheckerState } from './checker.ts';

export function stateMachineSafety({ report, committed }: CheckerState): Checker {
  const check = (name: string, link: LogChainLink, doing: string): void => {
    const known = committed.at(link.endOffset);
    if (known === link) return;
    const existing = known === undefined ? 'no entry with this end offset' : formatLogLink(known);
    report(
      'state-machine-safety',
      `${name} ${doing} ${formatLogLink(link)}, but the committed entry is ${existing}`,
    );
  };
  return {
    started: (view) => check(view.name, view.committed, 'starts with'),
    installed: (view, before) => {
      if (view.committed.endOffset < before.endOffset) {
        report(
          'state-machine-safety',
          `${view.name} replaced ${formatLogLink(before)} by an older snapshot of ${formatLogLink(view.committed)}`,
        );
      } else check(view.name, view.committed, 'installed a snapshot of');
    },
    committing: (view, link) => {
      if (link.previous === committed.tip) committed.push(link, view.term);
      else check(view.name, link, 'committed');
    },
  };
}
