// Mistakes in flows. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const PARENTS = 'queue/dist/events/flow-parents.js';

const mutants: readonly Omit<Mutant, 'clients'>[] = [
  {
    name: 'flows: a parent does not wait for its last child',
    file: PARENTS,
    find: 'parent.openCount > 0 &&',
    replace: 'parent.openCount > 1 &&',
    expected: ['parent-ready-early'],
  },
  {
    name: 'flows: a dead child that is not optional counts as ended',
    file: PARENTS,
    find: "type !== 'dead' ||",
    replace: 'true ||',
    expected: ['parent-ready-early'],
  },
  {
    name: 'flows: a dead child does not fail its parent',
    file: PARENTS,
    find: '(flags & FAILS_PARENT) !== 0',
    replace: 'false',
    expected: ['parent-ready-early'],
  },
  {
    name: 'flows: a failed parent is resent before its children have ended',
    file: PARENTS,
    find: '(flags & FAILS_PARENT) === 0',
    replace: 'true',
    expected: ['parent-ready-early'],
  },
  {
    name: 'flows: an outcome that a new leader repeats counts again',
    file: PARENTS,
    find: 'if ((flags & ENDED) !== 0)',
    replace: 'if (false)',
    also: [{ find: 'DEAD | ENDED : ENDED)) === 0', replace: 'DEAD | ENDED : 0)) === 0' }],
    expected: ['parent-ready-early'],
  },
  {
    name: 'flows: a new leader does not read the events of its predecessor',
    file: 'delivery/dist/job-events/led-event-log.js',
    find: 'reader.skipTo(from);',
    replace: 'reader.skipTo(Infinity);',
    expected: ['liveness'],
  },
  {
    name: 'flows: a released parent stays in __schedules',
    file: 'schedule/dist/schedule-state.js',
    find: '(offset) => waiting.remove(offset) ?? []',
    replace: '(offset) => waiting.get(offset) ?? []',
    // The tombstone at the end of the delivery would remove the parent, too.
    also: [{ find: 'before = waiting.remove(offset);', replace: 'before = waiting.get(offset);' }],
    expected: ['parent-ready-twice'],
  },
  {
    name: 'flows: a repeated add stores the children',
    file: 'client/dist/connect/add-flow.js',
    find: 'if (receipt.isDuplicateJob === true)',
    replace: 'if (false)',
    expected: ['flow-added-twice'],
  },
];

export const flowMutants: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, clients: 'flows' }));
