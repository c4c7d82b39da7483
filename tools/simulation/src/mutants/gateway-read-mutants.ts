// Mistakes in ReadRecords and ConsumeRecords, mostly in how they resume. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const gatewayReadMutants: readonly Mutant[] = [
  {
    name: 'gateway reads: a group commits past a record that is not acknowledged',
    file: 'gateway/dist/records/delivery-ledger.js',
    find: 'if (openOffset < endOffset)',
    replace: 'if (openOffset < endOffset && due === undefined)',
    withoutInvariants: true,
    clients: 'gateway',
    expected: ['input-skipped'],
  },
  {
    name: 'gateway reads: a resume counts records in progress as processed',
    file: 'gateway/dist/records/open-deliveries.js',
    find: 'recordIn(range, offset), false,',
    replace: 'recordIn(range, offset), true,',
    clients: 'gateway',
    expected: ['input-skipped'],
  },
  {
    name: 'gateway reads: a resume forgets the records that the consumer has processed',
    file: 'gateway/dist/records/consume-records.js',
    find: 'request.processedDeliveryIds',
    replace: '[]',
    clients: 'gateway',
    expected: ['duplicate'],
  },
  {
    name: 'gateway reads: a partition continues after its released records',
    file: 'gateway/dist/records/open-deliveries.js',
    find: 'ledger.rewind(first);',
    replace: '',
    clients: 'gateway',
    expected: ['client-order', 'input-skipped', 'commit-not-once'],
  },
  {
    name: 'gateway reads: a reader resumes at its last record',
    file: 'gateway/dist/records/read-records.js',
    find: 'partition, offset, leaderEpoch }, endOffset',
    replace: 'partition, offset: Math.max(0, offset - 1), leaderEpoch }, endOffset',
    clients: 'gateway',
    expected: ['client-order'],
  },
  {
    name: 'gateway reads: a reader joins a fetch at another offset',
    file: 'gateway/dist/records/partition-source.js',
    find: '`${offset}:${lastFetchedEpoch}:${groupId}`',
    replace: 'groupId',
    clients: 'gateway',
    expected: ['client-order', 'input-skipped'],
  },
  {
    name: 'gateway reads: a follower serves records that are not committed',
    file: 'replica/dist/fetch/partition-read.js',
    find: 'const { highWatermark, log, leaderEpoch, isLeader } = partition;',
    replace:
      'const { log, leaderEpoch, isLeader } = partition; const highWatermark = isLeader ? partition.highWatermark : log.logEndOffset;',
    clients: 'gateway',
    expected: ['precommitted-read'],
  },
];
