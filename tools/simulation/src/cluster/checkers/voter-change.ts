// Single-server membership changes (Raft thesis, 4.1): consecutive voter sets in a log differ by one voter. A
// leader starts a change only after the previous one and an entry of its own term are committed (the
// correction of 2015).

import { replicaName, VACANT_DIRECTORY, type VoterSet } from '@tidemark/raft';
import { formatLogLink } from './log-history.ts';
import { type Checker, type CheckerState } from './checker.ts';

export function voterChangeSafety({ report }: CheckerState): Checker {
  return {
    appending: (view, link) => {
      if (link.voters === undefined) return;
      const before = link.previous?.votersLink;
      const old = before?.voters ?? link.voters;
      // A vacancy is not a replica, so a voter may take its place or leave it behind in one change.
      const difference = Math.max(
        differences(occupied(old), occupied(link.voters)),
        Math.abs(old.length - link.voters.length),
      );
      if (difference > 1) {
        report('voter-change', `${formatLogLink(link)} changes ${difference} voters at once`);
      }
      // The first leader writes the initial voter set into the log, which changes nothing.
      if (view.role !== 'leader' || difference === 0) return;
      if (before !== undefined && before.endOffset > view.committed.endOffset) {
        report(
          'voter-change',
          `${view.name} started voter change ${formatLogLink(link)} before ${formatLogLink(before)} was committed`,
        );
      } else if (view.committed.term !== view.term) {
        report(
          'voter-change',
          `${view.name} started voter change ${formatLogLink(link)} before an entry of its term ${view.term} was committed`,
        );
      }
    },
  };
}

const occupied = (voters: VoterSet): VoterSet =>
  voters.filter(({ directoryId }) => directoryId !== VACANT_DIRECTORY);

function differences(before: VoterSet, after: VoterSet): number {
  const old = new Set(before.map(replicaName));
  const added = after.filter((voter) => !old.has(replicaName(voter))).length;
  return added + (old.size - (after.length - added));
}
