// Mistakes in the accounting of the clients' memory. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const mutants: readonly Mutant[] = [
  {
    name: 'memory: data that has been read is charged beyond the limit',
    file: 'async/dist/memory-account.js',
    find: ' || this.shortage(heapBytes, bufferBytes, true) !== undefined)',
    replace: ')',
    expected: ['memory-exceeded'],
  },
  {
    name: 'memory: the account of a stream is held for ever',
    file: 'api/dist/memory/stream-heap.js',
    find: 'this.#parent.unhold();',
    replace: '',
    expected: ['memory-leak'],
  },
  {
    name: 'memory: readers that have stopped reading keep their memory',
    file: 'async/dist/node-memory.js',
    find: 'nowMs - sinceMs < limit.share.patienceMs',
    replace: 'true',
    expected: ['starved-client'],
  },
  {
    name: 'memory: one client can hold all of a share',
    file: 'async/dist/memory-account.js',
    find: 'whole === undefined || usedBytes === 0',
    replace: 'true',
    expected: ['starved-client'],
  },
];

export const memoryMutants: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, clients: 'memory' }));
