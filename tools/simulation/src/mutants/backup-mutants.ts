// Mistakes in the backups of a cluster and in their restore. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const TAIL = 'replica/dist/restored-tail.js';

const cuts: readonly Mutant[] = [
  {
    name: 'backups: a cut does not freeze the high watermarks',
    file: 'backup/dist/take/cluster-cut.js',
    find: 'leading.setFrozen(true);',
    replace: '',
    withoutInvariants: true,
    expected: ['inconsistent-cut'],
  },
  {
    name: 'backups: the manifest is written before the uploads',
    file: 'backup/dist/take/take-backup.js',
    find: 'await uploads.upload(cut)',
    replace: '(uploads.upload(cut).catch(() => undefined), new Map(cut.partitions.map((each) => [each])))',
    expected: ['restore-failed', 'verification-wrong'],
  },
  {
    name: 'backups: undecided transactions are not rolled back',
    file: TAIL,
    find: 'return isUndecided(tail, producerId, baseOffset);',
    replace: 'return false;',
    expected: ['effect-repeated', 'partial-transaction'],
  },
  {
    name: 'backups: the offsets of decided transactions are dropped',
    file: 'group/dist/settled-offsets.js',
    find: "if (outcome === 'committing')",
    replace: 'if (false)',
    expected: ['effect-repeated', 'finished-record-delivered'],
  },
  {
    name: 'backups: the event log keeps its events after the cut',
    file: 'backup/dist/restore/restored-topics.js',
    find: "!== 'jobs'",
    replace: "=== 'dead-letters'",
    expected: ['input-skipped', 'parent-ready-early'],
  },
  {
    name: 'backups: scheduled records after the cut are not forwarded',
    file: 'backup/dist/restore/restored-topics.js',
    find: 'fromOffset < scheduledEndOffset ? scheduledEndOffset : 0',
    replace: '0',
    expected: ['lost-write', 'partial-transaction'],
  },
  {
    name: 'backups: deliveries and resends after the cut are kept',
    file: TAIL,
    find: 'producerId >= FIRST_INTERNAL_PRODUCER_ID',
    replace: 'false',
    expected: ['effect-repeated', 'parent-ready-early', 'partial-transaction'],
  },
  {
    name: 'backups: a delivery that was in flight at the cut is repeated',
    file: 'replica/dist/produce/internal-append.js',
    find: 'partition.log.hasRestored(batch)',
    replace: 'false',
    expected: ['effect-repeated', 'finished-record-delivered'],
  },
];

/** A backup has less than its operator expects, or a restore brings back more. */
const contents: readonly Mutant[] = [
  {
    name: 'backups: compacted topics are not copied',
    file: 'backup/dist/copy/backup-scope.js',
    find: 'if (isInternalTopic(topic.name)',
    replace: "if (isInternalTopic(topic.name) || topic.configs.get('cleanup.policy') === 'compact'",
    expected: ['lost-write'],
  },
  {
    name: 'backups: a default queue is not copied',
    file: 'backup/dist/copy/backup-scope.js',
    find: 'if (isInternalTopic(topic.name)',
    replace: "if (isInternalTopic(topic.name) || topic.name.startsWith('mails')",
    expected: ['lost-write'],
  },
  {
    name: 'backups: dead letters are not copied',
    file: 'backup/dist/copy/backup-scope.js',
    find: 'if (isInternalTopic(topic.name)',
    replace: "if (isInternalTopic(topic.name) || topic.name === 'mails-dead'",
    expected: ['lost-write'],
  },
  {
    name: 'backups: compaction passes the cut before the copy',
    file: 'backup/dist/copy/copy-holds.js',
    find: 'return hold.compactionFloor;',
    replace: 'return Infinity;',
    expected: ['lost-write', 'partial-transaction'],
    seeds: 200,
  },
  {
    name: 'backups: chunks from before a compaction are kept',
    file: 'backup/dist/copy/chunk-list.js',
    find: 'if (isEqual)\n',
    replace: 'if (true)\n',
    expected: ['deleted-record-back', 'aborted-record-visible', 'removed-record-kept'],
  },
  {
    name: 'backups: prepared transactions are rolled back',
    file: 'backup/dist/restore/restored-copies.js',
    find: "outcome === 'prepared' && isSingleTopic",
    replace: "outcome === 'prepared'",
    expected: ['lost-write', 'deleted-record-back', 'partial-transaction'],
  },
  {
    name: 'backups: a generated job ID has no leader epoch',
    file: 'record/dist/job-id.js',
    find: ':${offset}:${leaderEpoch}',
    replace: ':${offset}:0',
    expected: ['generated-id-reused'],
  },
];

const offlinePartitions: readonly Mutant[] = [
  {
    name: 'backups: an offline partition stops all backups',
    file: 'backup/dist/take/backup-plan.js',
    find: 'previous === undefined && hasOlderBackup',
    replace: 'true',
    expected: ['backup-held-back'],
  },
  {
    name: 'backups: transactions hold nothing back',
    file: 'backup/dist/take/held-parts.js',
    find: '[transactions, queues,',
    replace: '[queues,',
    expected: ['partial-transaction', 'effect-repeated', 'input-skipped'],
  },
];

const objects: readonly Mutant[] = [
  {
    name: 'backups: unused chunks are never deleted',
    file: 'backup/dist/copy/partition-copier.js',
    find: 'if (keys.length > 0)',
    replace: 'if (false)',
    expected: ['removed-record-kept'],
  },
  {
    name: 'backups: the copies of a deleted topic are never deleted',
    file: 'backup/dist/copy/abandoned-copies.js',
    find: 'if (abandoned.length === 0)',
    replace: 'if (true)',
    expected: ['removed-record-kept'],
  },
  {
    name: 'backups: a verification does not read the copies',
    file: 'backup/dist/check/verify-backup.js',
    find: 'copy, { readsRecords: true })',
    replace: 'copy, { readsRecords: false })',
    expected: ['verification-wrong'],
  },
];

export const backupMutants = [...cuts, ...contents, ...offlinePartitions, ...objects].map(
  (mutant): Mutant => ({ ...mutant, profile: 'backups' }),
);
