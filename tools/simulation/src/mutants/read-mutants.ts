// Mistakes that keep records from readers: in compressed batches, and in the order in which partitions are
// served. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const mutants: readonly Mutant[] = [
  {
    name: 'compaction does not compress a batch again',
    file: 'record/dist/batch-compaction.js',
    find: "compression === 'none' ? plain : rules.codecs[compression].compress(plain)",
    replace: 'plain',
    expected: ['unreadable-batch'],
  },
  {
    name: 'compaction keeps compressed batches as they are',
    file: 'record/dist/batch-compaction.js',
    find: 'if (kept.length === 2 * seen.count && !setsHorizon)',
    replace: "if (header.compression !== 'none' || (kept.length === 2 * seen.count && !setsHorizon))",
    expected: ['removed-record-kept'],
  },
  {
    name: 'a partition of a stream loses its turn if its batch does not fit',
    file: 'replica/dist/fetch/fetch-session.js',
    find: 'this.#ready = new Set([entry, ...this.#ready]);',
    replace: 'this.#markReady(entry, Infinity); continue;',
    expected: ['starved-partition'],
  },
];

export const readMutants: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  profile: 'records',
  seeds: 40,
}));
