// Typical mistakes in replicated logs, each with the anomalies that reveal it. `find` refers to the compiled
// files.

import { type CheckerName } from '../cluster/checkers/violations.ts';
import { type Mutant } from './mutant.ts';

/** What a client may observe when a record was committed by too few replicas or not at all. */
export const DATA_LOSS_CHECKERS: readonly CheckerName[] = [
  'lost-write',
  'precommitted-read',
  'in-sync-behind',
  'inconsistent-offsets',
  'replica-mismatch',
  'high-watermark-cut',
];

export const recordMutants: readonly Mutant[] = [
  {
    name: 'a record is acknowledged before it is replicated',
    file: 'replication/dist/partition-leader.js',
    find: 'if (isInSync || this.#isWaitedFor(follower, nowMs))',
    replace: 'if (isInSync && false)',
    expected: DATA_LOSS_CHECKERS,
  },
  {
    name: 'a follower truncates to its high watermark instead of using leader epochs',
    file: 'replication/dist/partition-follower.js',
    find: 'const { nextOffset, latestEpoch } = log;',
    replace: `const { nextOffset, latestEpoch } = log;
        if (nextOffset > this.#highWatermark)
            return this.#truncate(this.#highWatermark);`,
    expected: DATA_LOSS_CHECKERS,
  },
  {
    name: 'a lagging follower joins the in-sync replicas',
    file: 'replication/dist/partition-leader.js',
    find: `acknowledgedOffset >= this.#highWatermark &&
            acknowledgedOffset >= this.epochStartOffset &&`,
    replace: 'acknowledgedOffset >= 0 &&',
    expected: DATA_LOSS_CHECKERS,
  },
  {
    name: 'a deletion is acknowledged before the followers have applied it',
    file: 'replication/dist/partition-leader.js',
    find: 'return this.#followers.every(({ id, logStartOffset }) => logStartOffset >= offset || ',
    replace: 'return this.#followers.every(({ id }) => true || ',
    expected: ['deleted-record-back'],
  },
  {
    name: 'a deletion is acknowledged with fewer than min.insync.replicas',
    file: 'replication/dist/partition-leader.js',
    find: `isDeletedBefore(offset) {
        if (!this.#hasEnough())
            return false;`,
    replace: 'isDeletedBefore(offset) {',
    expected: ['deleted-record-back'],
  },
  {
    name: 'a follower that still has deleted records joins the in-sync replicas',
    file: 'replication/dist/partition-leader.js',
    find: '            logStartOffset >= this.#deletedBefore);',
    replace: '            logStartOffset >= 0);',
    expected: ['deleted-record-back'],
    profile: 'records',
  },
  {
    name: 'a new leader uses its log end offset as the high watermark',
    file: 'replication/dist/partition-leader.js',
    find: 'this.#highWatermark = Math.min(highWatermark, acknowledgeableEndOffset);',
    replace: 'this.#highWatermark = acknowledgeableEndOffset;',
    expected: DATA_LOSS_CHECKERS,
  },
  {
    name: 'a new leader starts with a high watermark of 0',
    file: 'replication/dist/partition-leader.js',
    find: 'this.#highWatermark = Math.min(highWatermark, acknowledgeableEndOffset);',
    replace: 'this.#highWatermark = 0;',
    expected: ['high-watermark-regressed', ...DATA_LOSS_CHECKERS],
  },
  {
    name: 'the producer state is lost on a restart',
    file: 'log/dist/recovery/recovery.js',
    find: 'producersFrom: from,',
    replace: 'producersFrom: Infinity,',
    expected: ['duplicate', 'lost-write', 'inconsistent-offsets'],
  },
  {
    name: 'followers do not track the producer state',
    file: 'log/dist/append/appender.js',
    find: `if (batch.producerId >= 0)
                producers.add(batch, batchBase, lastOffset, state.writtenOffset);`,
    replace: `if (isLeader && batch.producerId >= 0)
                producers.add(batch, batchBase, lastOffset, state.writtenOffset);`,
    expected: ['duplicate', 'lost-write', 'inconsistent-offsets'],
  },
  {
    name: 'a short write counts as complete',
    file: 'log/dist/disk/write-fully.js',
    find: 'while (written < total) {',
    replace: 'while (written < 0) {',
    expected: [
      ...DATA_LOSS_CHECKERS,
      'node-failed',
      'liveness',
      'log-matching',
      'leader-completeness',
      'state-machine-safety',
    ],
  },
  {
    name: 'a failed sync is retried',
    file: 'log/dist/disk/cached-file.js',
    find: 'await file.sync();',
    replace: 'await file.sync().catch(() => file.sync());',
    expected: [
      ...DATA_LOSS_CHECKERS,
      'sync-after-failure',
      'node-failed',
      'leader-completeness',
      'state-machine-safety',
      'acknowledged-command-lost',
    ],
  },
  {
    name: 'the progress of a follower is kept across its restart',
    file: 'replication/dist/follower-progress.js',
    find: 'return this.isActive && this.brokerEpoch === this.registeredEpoch;',
    replace: 'return this.isActive;',
    // Deleted records may return as well.
    expected: [...DATA_LOSS_CHECKERS, 'deleted-record-back'],
    profile: 'records',
  },
  {
    name: 'a follower that is ahead of the leader is not truncated',
    file: 'replication/dist/fetch-decision.js',
    find: 'if (epoch < lastFetchedEpoch || endOffset < fetchOffset)',
    replace: 'if (epoch < lastFetchedEpoch)',
    expected: [...DATA_LOSS_CHECKERS, 'liveness', 'node-failed'],
  },
  {
    name: 'min.insync.replicas is ignored',
    file: 'replication/dist/partition-leader.js',
    find: 'return this.#isr.committed.length >= this.#settings.minInsyncReplicas;',
    replace: 'return true;',
    expected: DATA_LOSS_CHECKERS,
  },
];
