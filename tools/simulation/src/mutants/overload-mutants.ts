// Mistakes in the division of a node's time. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const SCHEDULER = { file: 'async/dist/work-scheduler.js', profile: 'overload', seeds: 10 } as const;

export const overloadMutants: readonly Mutant[] = [
  {
    ...SCHEDULER,
    name: 'overload: a turn of the event loop starts all work that has arrived',
    find: 'const TURN_MS = ',
    replace: 'const TURN_MS = Infinity * ',
    expected: ['busy-node-accused'],
  },
  {
    ...SCHEDULER,
    name: 'overload: calls wait until they expire',
    find: 'const QUEUE_PART = ',
    replace: 'const QUEUE_PART = Infinity * ',
    also: [{ find: 'const WAIT_PART = ', replace: 'const WAIT_PART = Infinity * ' }],
    expected: ['overload-collapse'],
  },
  {
    ...SCHEDULER,
    name: 'overload: all clients wait in one queue',
    file: 'grpc/dist/server/call-gate.js',
    find: '?? this.#flowOf(call);',
    replace: "?? { owner: 'all', lane: 0 };",
    expected: ['starved-client'],
  },
];
