// Mistakes in the return of a node with an empty disk, also on another host. `find` refers to the compiled
// files.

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
  {
    name: 'hosts: the configured address always has priority',
    file: 'quorum/dist/peer/peer-directory.js',
    find: 'this.#routes.delete(nodeId);',
    replace: ';',
    expected: ['liveness'],
  },
  {
    name: 'hosts: a restarted node uses the former address in its file',
    file: 'quorum/dist/peer/peer-directory.js',
    find: '[endpoint, ...formerEndpoints]',
    replace: '[endpoint]',
    expected: ['liveness'],
  },
  {
    name: 'hosts: a replaced host is not recognized',
    file: 'quorum/dist/peer/claim-rules.js',
    find: 'if (successor !== undefined)',
    replace: 'if (false)',
    expected: ['node-id-taken', 'liveness'],
  },
  {
    name: 'hosts: a second process cuts off a working node',
    file: 'quorum/dist/peer/claim-rules.js',
    find: "return { type: 'duplicate', endpoint: address };",
    replace: "return 'accept';",
    expected: ['node-id-taken', 'liveness'],
  },
  {
    name: 'hosts: a duplicate takes the ID while its owner restarts',
    file: 'quorum/dist/peer/claim-rules.js',
    find: '|| isMistake',
    replace: '',
    expected: ['node-id-taken', 'liveness'],
  },
  {
    name: 'hosts: an empty disk leads in place of the last copy',
    file: 'controller/dist/partitions/partition-change.js',
    find: 'lastKnownElr.filter((id) => id !== brokerId)',
    replace: 'lastKnownElr',
    expected: ['silent-loss'],
  },
  {
    name: 'hosts: a last copy that returns is not recognized',
    file: 'controller/dist/partitions/partition-change.js',
    find: 'lost.directoryId !== to',
    replace: 'true',
    expected: ['liveness'],
  },
];
