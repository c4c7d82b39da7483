// Typical mistakes in bindings. A lost record shows as `liveness`, and a surplus one as `record-misrouted`.
// `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const ROUTE = 'replica/dist/routing/partition-route.js';

const mutants: readonly Omit<Mutant, 'clients'>[] = [
  {
    name: 'a new binding applies to earlier records',
    file: ROUTE,
    find: 'offset >= this.#offsetOf(from) &&',
    replace: '',
    expected: ['record-misrouted'],
  },
  {
    name: 'the removal of a binding drops its backlog',
    file: ROUTE,
    find: '|| offset < this.#offsetOf(until)',
    replace: '',
    expected: ['liveness'],
  },
  {
    name: 'a removed binding applies to later records',
    file: ROUTE,
    find: 'matches(record, hasNoEnd)',
    replace: 'matches(record)',
    expected: ['record-misrouted'],
  },
  {
    name: 'a group starts at the end instead of its first binding',
    file: ROUTE,
    find: 'Math.min(resetOffset, this.#boundOffset)',
    replace: 'resetOffset',
    expected: ['liveness'],
  },
  {
    name: 'a leader accepts records for a binding that is being removed',
    file: 'controller/dist/bindings/binding-table.js',
    find: '({ removedBy }) => removedBy === undefined',
    replace: '({ until }) => until === undefined',
    expected: ['liveness'],
  },
  {
    name: 'a change of bindings returns before the leaders have applied it',
    file: 'coordinators/dist/bindings/binding-coordinator.js',
    find: 'await waitForBrokersToApply(this.#options, origin)',
    replace: 'await this.#catchUp()',
    expected: ['liveness', 'record-misrouted'],
  },
];

export const routingMutants: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, clients: 'routing' }));
