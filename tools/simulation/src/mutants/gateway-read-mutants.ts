// Mistakes in ReadRecords and ConsumeRecords, mostly in how they resume. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const gatewayReadMutants: readonly Mutant[] = [
  {
    name: 'gateway reads: a group commits past a record that is not acknowledged',
    file: 'gateway/dist/records/delivery-ledger.js',
    find: 'open < 0 ? undefined :',
    replace: 'true ? undefined :',
    clients: 'gateway',
    expected: ['input-skipped'],
  },
  {
    name: 'gateway reads: a resume counts records in progress as processed',
    file: 'gateway/dist/records/group-consumer.js',
    find: 'earlier.add(id, false)',
    replace: 'earlier.add(id, true)',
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
    name: 'gateway reads: a reader resumes at its last record',
    file: 'gateway/dist/records/read-records.js',
    find: '{ ...range, topic,',
    replace: '{ ...range, offset: Math.max(0, range.offset - 1), topic,',
    clients: 'gateway',
    expected: ['client-order'],
  },
  {
    name: 'gateway reads: a reader joins a fetch at another offset',
    file: 'gateway/dist/records/shared-fetches.js',
    find: '`${offset}@${source}`',
    replace: 'source',
    clients: 'gateway',
    expected: ['client-order', 'input-skipped'],
  },
  {
    name: 'gateway reads: a reader takes over a shared fetch one offset late',
    file: 'gateway/dist/records/shared-fetches.js',
    find: 'firstMember(fetch).startFetching(fetch.offset)',
    replace: 'firstMember(fetch).startFetching(fetch.offset + 1)',
    clients: 'gateway',
    expected: ['client-order', 'input-skipped'],
  },
];
