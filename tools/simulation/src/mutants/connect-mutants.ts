// Mistakes in the queue as an object of the broker, which the applications of `connect()` must find. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const mutants: readonly Omit<Mutant, 'clients'>[] = [
  {
    name: 'connect: every declaration counts as a change',
    file: 'controller/dist/queues/queue-changes.js',
    find: 'declared === historyOf(queue, option).declared ?',
    replace: 'false ?',
    expected: ['queue-option-undone'],
  },
  {
    name: 'connect: a queue has no order of keys',
    file: 'config/dist/group/queue-options.js',
    find: "['share.order', 'key']",
    replace: "['share.order', 'none']",
    expected: ['key-order'],
  },
];

export const connectMutants: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, clients: 'connect' }));
