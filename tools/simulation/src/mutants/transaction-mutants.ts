// Typical mistakes in transactions, which the copy job of the production clients must find. `find` refers to
// the compiled files.

import type { CheckerName } from '../cluster/checkers/violations.ts';
import type { Mutant } from './mutant.ts';

/** A torn transaction appears as a copy without its counterpart, or as a lost or repeated one. */
const TORN: readonly CheckerName[] = ['copied-twice', 'aborted-record-visible', 'liveness'];

const mutants: readonly Mutant[] = [
  {
    name: 'markers are written before the decision is replicated',
    file: 'transaction/dist/transaction-shard.js',
    find: 'this.#decided.push({ transactionalId, offset });',
    replace: 'this.#events.onDecided({ transactionalId, transaction: value });',
    expected: TORN,
    // A coordinator must lose the decision after some of its markers were written, which is the aim of
    // `InterruptedCommits`. The runs of this profile have more faults.
    profile: 'clients',
    seeds: 120,
    clients: 'copies',
  },
  {
    name: 'readers of committed records read beyond an open transaction',
    file: 'log/dist/log-state.js',
    find: 'return first >= highWatermark ? highWatermark : Math.max(first, logStartOffset);',
    replace: 'return highWatermark;',
    expected: TORN,
  },
  {
    name: 'a new producer does not raise the epoch of its transactional ID',
    file: 'transaction/dist/handlers/init-producer-id.js',
    find: 'producerEpoch: (current.producerEpoch + 1),',
    replace: 'producerEpoch: current.producerEpoch,',
    expected: TORN,
    seeds: 170,
  },
  {
    name: 'offsets of an open transaction are visible',
    file: 'group/dist/handlers/offsets.js',
    find: 'if (producer === undefined) {',
    replace: 'if (true) {',
    expected: TORN,
  },
  {
    name: 'a transaction that has timed out is committed',
    file: 'transaction/dist/outcome.js',
    find: '{ commit: false, clientVersion: 2, nextProducerId }',
    replace: '{ commit: true, clientVersion: 2, nextProducerId }',
    expected: TORN,
  },
  {
    name: 'a prepared transaction is aborted after the timeout of its producer',
    file: 'transaction/dist/transaction-shard.js',
    find: 'const waitMs = isPrepared',
    replace: 'const waitMs = isPrepared && timeoutMs < 0',
    expected: TORN,
    seeds: 15,
  },
  {
    name: 'a new coordinator does not write the markers that its predecessor has left',
    file: 'transaction/dist/transaction-shard.js',
    find: `if (isDecided(listed.transaction))
                this.#events.onDecided(listed);
            else`,
    replace: 'if (!isDecided(listed.transaction))',
    expected: TORN,
    seeds: 45,
  },
  {
    name: 'a marker is not repeated after its partition has changed its leader',
    file: 'coordinators/dist/transaction/marker-writer.js',
    find: "if (failed === undefined || failed.error === 'INVALID_PRODUCER_EPOCH')",
    replace: 'if (failed === undefined || failed.error.length > 0)',
    expected: TORN,
    // A leader must fail between the last record and the marker.
    seeds: 190,
  },
];

export const transactionMutants: readonly Mutant[] = mutants.map((mutant) => ({
  clients: 'copies',
  ...mutant,
}));
