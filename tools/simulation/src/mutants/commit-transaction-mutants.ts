// Mistakes in CommitTransaction and in the coordinators on which it relies. `find` refers to the compiled
// files.

import type { Mutant } from './mutant.ts';

const load = { clients: 'commits', expected: ['commit-not-once'] } as const;

export const commitTransactionMutants: readonly Mutant[] = [
  {
    name: 'commits: a group accepts records that it has already acknowledged',
    file: 'group/dist/consumer/conditional-commit.js',
    find: 'committed > expected.max',
    replace: 'false',
    ...load,
  },
  {
    name: 'commits: a group accepts records that skip earlier ones',
    file: 'group/dist/consumer/conditional-commit.js',
    find: 'committed < expected.min',
    replace: 'false',
    ...load,
  },
  {
    name: 'commits: a late attempt of an earlier number is committed',
    file: 'gateway/dist/transactions/commit-history.js',
    find: 'number > last',
    replace: 'number !== last',
    ...load,
  },
];
