// Mistakes in resuming the workers of QueueService. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const mutants: readonly Omit<Mutant, 'clients' | 'expected'>[] = [
  {
    name: 'resumed workers: the locks of running jobs are not moved',
    file: 'delivery/dist/share-partition/lock-transfers.js',
    find: 'records.transfer(others, member, offset, deliveryCount)',
    replace: 'void 0',
  },
  {
    name: 'resumed workers: jobs that were on their way use an attempt',
    file: 'delivery/dist/share-partition/share-partition-leader.js',
    find: "(member) => this.memberGone(member, 'closed')",
    replace: "(member) => this.memberGone(member, 'lost')",
  },
  {
    name: 'resumed workers: a broken stream gives up its locks',
    file: 'client/dist/queue/share-consumer.js',
    find: 'if (!this.#keepsLocks)',
    replace: 'if (true)',
  },
];

export const workerMutants: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  clients: 'gateway',
  expected: ['resumed-job-repeated'],
}));
