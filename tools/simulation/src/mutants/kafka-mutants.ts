// Mistakes in the Kafka adapter, and in what only Kafka's clients rely on. `find` refers to the compiled
// files.

import type { Mutant } from './mutant.ts';
import { DATA_LOSS_CHECKERS } from './record-mutants.ts';

const mutants: readonly Mutant[] = [
  {
    name: 'Kafka: responses leave as soon as they are ready',
    file: 'kafka/dist/server/response-queue.js',
    find: 'const ready = [];',
    replace: 'const ready = []; this.#slots.sort((a, b) => Number(!a.parts) - Number(!b.parts));',
    expected: ['protocol-error'],
  },
  {
    name: 'Kafka: acks=-1 waits only for the leader',
    file: 'kafka/dist/requests/produce.js',
    find: "[-1, 'ACKS_ALL'],",
    replace: "[-1, 'ACKS_LEADER'],",
    expected: DATA_LOSS_CHECKERS,
  },
  {
    name: 'Kafka: a new producer may start with any sequence',
    file: 'replica/dist/produce/first-sequence-validator.js',
    find: 'isForgotten ? this.#awaited(address, batch) : 0',
    replace: 'undefined',
    expected: ['lost-write', 'reordered'],
    // A broker must reject the first batch of a producer, and accept its second batch.
    seeds: 150,
  },
  {
    name: 'Kafka: Fetch does not list aborted transactions',
    file: 'kafka/dist/requests/fetch.js',
    find: 'isCommitted ? abortedResponse(result) : null',
    replace: 'isCommitted ? [] : null',
    expected: ['aborted-record-visible'],
  },
  {
    name: 'Kafka: Fetch always reads its partitions in the same order',
    file: 'replica/dist/fetch/fetch.js',
    find: 'this.#order.sorted(found)',
    replace: 'found.toSorted((a, b) => a.partition.index - b.partition.index)',
    expected: ['starved-partition'],
  },
  {
    name: 'Kafka: Fetch waits for minBytes although it has a backlog',
    file: 'replica/dist/fetch/fetch.js',
    find: 'missing <= 0 || hasBacklog ||',
    replace: 'missing <= 0 ||',
    expected: ['delayed-backlog'],
  },
  {
    name: 'Kafka: OffsetCommit drops an error that applies to all partitions',
    file: 'kafka/dist/requests/groups/offset-results.js',
    find: 'errorCode(error ?? results',
    replace: 'errorCode(results',
    expected: ['group-offset-lost', 'stale-generation'],
  },
];

export const kafkaMutants: readonly Mutant[] = mutants.map((mutant) => ({
  profile: 'kafka',
  seeds: 40,
  ...mutant,
}));
