// Mistakes in queues and in the gateway, which the loads that behave like applications must find. `find`
// refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const applicationMutants: readonly Mutant[] = [
  {
    name: 'connect: every declaration counts as a change',
    file: 'controller/dist/queues/queue-changes.js',
    find: 'declared === historyOf(queue, option).declared ?',
    replace: 'false ?',
    clients: 'connect',
    expected: ['queue-option-undone'],
  },
  {
    name: 'connect: a queue has no order of keys',
    file: 'config/dist/group/queue-options.js',
    find: "['share.order', 'key']",
    replace: "['share.order', 'none']",
    clients: 'connect',
    expected: ['key-order'],
  },
  {
    name: 'gateway: a job that its worker gives back counts as completed',
    file: 'gateway/dist/queues/worker-results.js',
    find: 'RELEASED = { released: { delayMs: 0 } }',
    replace: 'RELEASED = { completed: { jobs: [], records: [], value: [] } }',
    clients: 'gateway',
    expected: ['key-order', 'liveness'],
  },
];
