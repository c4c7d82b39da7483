// Mistakes that let a replica keep what a tombstone or a transaction marker has ended while it was away.
// `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const STALE_REPLICA = {
  expected: ['deleted-record-back', 'aborted-record-visible', 'transaction-never-ends', 'replica-mismatch'],
  profile: 'outages',
} as const;

export const outageMutants: readonly Mutant[] = [
  {
    ...STALE_REPLICA,
    name: 'a follower continues across purged records',
    file: 'replica/dist/replication/follower-read.js',
    find: 'log.firstGap(read.parts, offset) < log.purgeOffset',
    replace: 'false',
  },
  {
    name: 'only markers are purged, and that is not noted',
    file: 'log/dist/compaction/cleaning-pass.js',
    find: 'this.#purgedEnd = header.lastOffset + 1;\n            return this.#withoutRecords',
    replace: 'return this.#withoutRecords',
    also: [{ find: 'if (!isTombstone || !mayPurge)', replace: 'if (true)' }],
    expected: ['aborted-record-visible', 'transaction-never-ends'],
    profile: 'outages',
  },
  {
    ...STALE_REPLICA,
    name: 'a restart forgets what was purged',
    file: 'log/dist/partition-log.js',
    find: 'new PurgeTracker(endOffset)',
    replace: 'new PurgeTracker(0)',
  },
];
