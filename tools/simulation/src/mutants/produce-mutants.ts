// Mistakes in ProduceRecords and ProduceRecordStream. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const RECORDS = 'api/dist/requests/records';

export const produceMutants: readonly Mutant[] = [
  {
    name: 'plain produce: a resent batch counts as stored if its first record is',
    file: 'replica/dist/produce/resent-batch.js',
    find: 'Math.min(distance + 1, batchRecordCount(bytes))',
    replace: 'batchRecordCount(bytes)',
    clients: 'gateway',
    expected: ['client-refused', 'liveness'],
  },
  {
    name: 'plain produce: the partition of a record without a key depends on the writes in flight',
    file: `${RECORDS}/producer-session.js`,
    find: 'addSequence(this.#writeCount, pendingCount)',
    replace: 'this.#writeCount',
    clients: 'gateway',
    expected: ['client-refused', 'duplicate', 'record-misrouted', 'liveness'],
  },
  {
    name: 'plain produce: a broker retries a batch as if it were new',
    file: `${RECORDS}/partition-writer.js`,
    find: 'if (verdict.mayBeStored)',
    replace: 'if (false)',
    clients: 'gateway',
    expected: ['client-refused', 'duplicate'],
  },
  {
    name: 'plain produce: the ID does not decide the partition of a record without a key',
    file: `${RECORDS}/new-records.js`,
    find: "record.id === '' ?",
    replace: 'true ?',
    clients: 'gateway',
    expected: ['duplicate', 'record-misrouted'],
  },
];
