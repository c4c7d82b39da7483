// Mistakes in the ownership of pooled buffers. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const mutants: readonly Mutant[] = [
  {
    name: 'a buffer is released before its fetch response is encoded',
    file: 'api/dist/requests/log/fetch.js',
    find: 'const response = await fetching.response;',
    replace: 'const response = await fetching.response; lease.release();',
    expected: ['unreadable-batch', 'node-failed'],
  },
  {
    name: 'a buffer is released before it is sent to a follower',
    file: 'replica/dist/replication/leader-fetch-session.js',
    find: 'this.#unsent.retain(part);',
    replace: ';',
    expected: ['node-failed', 'liveness'],
  },
  {
    name: 'a buffer is released before it is written',
    file: 'log/dist/append/commit-queue.js',
    find: 'retainBytes(append.bytes);',
    replace: '',
    expected: ['node-failed'],
  },
  {
    name: 'a buffer is not released when it leaves the tail cache',
    file: 'log/dist/read/tail-cache.js',
    find: 'releaseBytes(entry.bytes);',
    replace: '',
    expected: ['buffer-leak'],
  },
];

export const bufferMutants: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  profile: 'kafka',
  seeds: 40,
}));
