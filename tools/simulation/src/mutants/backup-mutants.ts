// Mistakes in the backups of a cluster and in their restore. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const TAIL = 'replica/dist/restored-tail.js';

const mistakes: readonly Mutant[] = [
  {
    name: 'backups: a cut does not freeze the high watermarks',
    file: 'backup/dist/take/cluster-cut.js',
    find: 'leading.setFrozen(true);',
    replace: '',
    expected: ['inconsistent-cut'],
  },
  {
    name: 'backups: the manifest is written before the uploads',
    file: 'backup/dist/take/take-backup.js',
    find: 'await uploads.upload(cut)',
    replace: '(uploads.upload(cut).catch(() => undefined), new Map(cut.partitions.map((each) => [each])))',
    expected: ['restore-failed'],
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

export const backupMutants = mistakes.map((mutant): Mutant => ({ ...mutant, profile: 'backups' }));
