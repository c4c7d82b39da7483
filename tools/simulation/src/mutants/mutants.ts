// All mutants: typical mistakes in Raft implementations, each with the property that it violates, and the
// mutants of the other files. `find` refers to the compiled files. Lost metadata also causes lost records.

import { applicationMutants } from './application-mutants.ts';
import { flowMutants } from './flow-mutants.ts';
import { jobEventMutants } from './job-event-mutants.ts';
import { mixedMutants } from './mixed-mutants.ts';
import { repairMutants } from './repair-mutants.ts';
import { stateMutants } from './state-mutants.ts';
import { workerMutants } from './worker-mutants.ts';
import { bufferMutants } from './buffer-mutants.ts';
import { cleanupMutants } from './cleanup-mutants.ts';
import { clientMutants } from './client-mutants.ts';
import { clockMutants } from './clock-mutants.ts';
import { commitTransactionMutants } from './commit-transaction-mutants.ts';
import { diskReplacementMutants } from './disk-replacement-mutants.ts';
import { fileMutants } from './file-mutants.ts';
import { followerReadMutants } from './follower-read-mutants.ts';
import { gatewayReadMutants } from './gateway-read-mutants.ts';
import { groupMutants } from './group-mutants.ts';
import { fullDiskMutants } from './full-disk-mutants.ts';
import { hangingDiskMutants } from './hanging-disk-mutants.ts';
import { invariantMutants } from './invariant-mutants.ts';
import { kafkaMutants } from './kafka-mutants.ts';
import { memoryMutants } from './memory-mutants.ts';
import type { Mutant } from './mutant.ts';
import { outageMutants } from './outage-mutants.ts';
import { overloadMutants } from './overload-mutants.ts';
import { produceMutants } from './produce-mutants.ts';
import { queueMutants } from './queue-mutants.ts';
import { reachabilityMutants } from './reachability-mutants.ts';
import { readMutants } from './read-mutants.ts';
import { DATA_LOSS_CHECKERS, recordMutants } from './record-mutants.ts';
import { backupMutants } from './backup-mutants.ts';
import { restoreMutants } from './restore-mutants.ts';
import { routingMutants } from './routing-mutants.ts';
import { scheduleMutants } from './schedule-mutants.ts';
import { slowLinkMutants } from './slow-link-mutants.ts';
import { tieringMutants } from './tiering-mutants.ts';
import { transactionMutants } from './transaction-mutants.ts';

const raftMutants: readonly Mutant[] = [
  {
    name: 'votes are not fsynced',
    file: 'quorum/dist/raft/metadata-store.js',
    find: 'await this.#write([{ key: HARD_STATE_KEY, value }], true);',
    replace: 'await this.#write([{ key: HARD_STATE_KEY, value }], false);',
    expected: ['one-vote-per-term', 'election-safety'],
  },
  {
    name: 'messages are sent before the term is persisted',
    file: 'quorum/dist/raft/raft-quorum.js',
    find: 'await this.#options.store.saveHardState(ready.hardState);',
    replace: 'this.#options.store.saveHardState(ready.hardState).catch(this.#options.onFatal);',
    expected: ['one-vote-per-term', 'election-safety'],
  },
  {
    name: 'a leader directly commits an entry of an older term',
    file: 'raft/dist/leadership.js',
    find: 'majority <= log.commitOffset || log.termAt(majority) !== term)',
    replace: 'majority <= log.commitOffset)',
    expected: ['leader-commit', 'leader-completeness', 'state-machine-safety', ...DATA_LOSS_CHECKERS],
  },
  {
    name: 'a follower truncates its log without a conflict',
    file: 'raft/dist/follower.js',
    find: 'entries.findIndex(({ endOffset, term }) => log.termAt(endOffset) !== term);',
    replace: 'entries.length === 0 ? -1 : 0;',
    expected: [
      'leader-append-only',
      'leader-completeness',
      'state-machine-safety',
      'acknowledged-command-lost',
      'node-failed',
      ...DATA_LOSS_CHECKERS,
    ],
  },
  {
    name: 'a voter change starts before the previous one is committed',
    file: 'raft/dist/leadership.js',
    find: 'if (votersEndOffset > this.#context.log.commitOffset) {',
    replace: 'if (votersEndOffset < 0) {',
    expected: ['voter-change'],
  },
  {
    name: 'observers count towards the majority',
    file: 'raft/dist/leadership.js',
    find: 'return values.sort(',
    replace: `for (const progress of this.#progress.values())
            if (!voters.some((voter) => isSameReplica(voter, progress.key)))
                values.push(valueOf(progress));
        return values.sort(`,
    expected: [
      'leader-completeness',
      'state-machine-safety',
      'acknowledged-command-lost',
      'linearizable-read',
      ...DATA_LOSS_CHECKERS,
    ],
  },
  {
    name: 'a stale snapshot is applied',
    file: 'raft/dist/follower.js',
    find: 'if (snapshot.endOffset <= log.commitOffset || log.termAt(snapshot.endOffset) === snapshot.term) {',
    replace: 'if (snapshot.endOffset < 0) {',
    expected: [
      'leader-append-only',
      'state-machine-safety',
      'leader-completeness',
      'acknowledged-command-lost',
      'node-failed',
      ...DATA_LOSS_CHECKERS,
    ],
  },
  {
    name: 'a leader serves reads without confirmation by a majority',
    file: 'raft/dist/leadership.js',
    find: 'this.#reads.request(id);',
    replace: 'this.#context.outbox.confirmedReads.push({ id, offset: this.#context.log.commitOffset });',
    expected: ['linearizable-read'],
  },
  {
    name: 'entries are acknowledged before they are flushed',
    file: 'quorum/dist/raft/raft-quorum.js',
    find: 'await Promise.all([...entries.map((entry) => appendEntry(log, entry)), log.flush()]);',
    replace: 'await Promise.all(entries.map((entry) => appendEntry(log, entry)));',
    expected: [
      'leader-completeness',
      'state-machine-safety',
      'acknowledged-command-lost',
      ...DATA_LOSS_CHECKERS,
    ],
    // Several voters must lose power soon after an acknowledgement, which takes many faults.
    profile: 'records',
  },
  {
    name: 'a full disk for metadata stops the node',
    file: 'quorum/dist/raft/disk-space-guard.js',
    find: 'if (!isCausedByFullDisk(cause))',
    replace: 'if (cause !== undefined)',
    expected: ['node-failed'],
  },
];

export const mutants: readonly Mutant[] = [
  ...raftMutants,
  ...diskReplacementMutants,
  ...recordMutants,
  ...readMutants,
  ...followerReadMutants,
  ...bufferMutants,
  ...memoryMutants,
  ...overloadMutants,
  ...kafkaMutants,
  ...gatewayReadMutants,
  ...groupMutants,
  ...reachabilityMutants,
  ...slowLinkMutants,
  ...hangingDiskMutants,
  ...fullDiskMutants,
  ...cleanupMutants,
  ...outageMutants,
  ...fileMutants,
  ...clientMutants,
  ...clockMutants,
  ...transactionMutants,
  ...queueMutants,
  ...produceMutants,
  ...applicationMutants,
  ...commitTransactionMutants,
  ...jobEventMutants,
  ...workerMutants,
  ...flowMutants,
  ...routingMutants,
  ...scheduleMutants,
  ...tieringMutants,
  ...restoreMutants,
  ...backupMutants,
  ...repairMutants,
  ...mixedMutants,
  ...stateMutants,
  ...invariantMutants,
];
