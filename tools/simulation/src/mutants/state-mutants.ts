// Mistakes that let a cluster accept more stored state than its brokers can load. `find` refers to the
// compiled files.

import type { Mutant } from './mutant.ts';

const FULL_STATE = { expected: ['state-unbounded'], profile: 'records' } as const;

export const stateMutants: readonly Mutant[] = [
  {
    ...FULL_STATE,
    name: 'a coordinator writes records whose state does not fit',
    file: 'coordinators/dist/coordinator/coordinator-event-loop.js',
    find: 'if (full === undefined)',
    replace: 'if (true)',
  },
  {
    ...FULL_STATE,
    name: 'a broker is charged only for the state of the partitions that it leads',
    file: 'coordinators/dist/state/state-memory.js',
    find: '?.leader === from)',
    replace: '?.leader === from && this.#learn({ ...size, sizeBytes: 0 }) === undefined)',
  },
];
