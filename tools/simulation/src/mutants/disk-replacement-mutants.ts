// Mistakes in the return of a node with an empty disk. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const diskReplacementMutants: readonly Mutant[] = [
  {
    name: 'a new disk never claims its vote',
    file: 'quorum/dist/raft/voter-updater.js',
    find: '!isSameReplica(voter, self) || ',
    replace: '',
    expected: ['liveness'],
  },
  {
    name: 'a new disk gets its vote in one change',
    file: 'raft/dist/voter-change.js',
    find: 'return replacedBy({ ...voter, directoryId: VACANT_DIRECTORY });',
    replace: 'return replacedBy(voter);',
    also: [{ find: 'majorityOf(b.length) > count', replace: 'majorityOf(b.length) > 0' }],
    expected: ['voter-change'],
  },
  {
    name: 'a new disk is ready without its vote',
    file: 'node/dist/catch-up-tracker.js',
    find: 'if (missingVote !== undefined) {',
    replace: 'if (false) {',
    expected: ['ready-too-early'],
  },
  {
    name: 'a new disk is ready before its replicas are in sync',
    file: 'node/dist/catch-up-tracker.js',
    find: 'if (lagging.length === 0)',
    replace: 'if (true)',
    expected: ['ready-too-early'],
  },
];
