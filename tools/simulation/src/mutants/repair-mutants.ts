// Mistakes in the moves that the controller starts by itself, and at the end of all moves. `find` refers to
// the compiled files.

import type { Mutant } from './mutant.ts';

export const repairMutants: readonly Mutant[] = [
  {
    name: 'the replica repair does not wait for a broker that restarts',
    file: 'controller/dist/repair/replica-repair.js',
    find: 'awayFor(delayMs)',
    replace: 'awayFor(0)',
    expected: ['needless-move'],
    profile: 'repair',
  },
  {
    name: 'the replica repair starts its wait again in every round',
    file: 'controller/dist/repair/absences.js',
    find: 'before.awaySinceMs.get(id)',
    replace: 'undefined',
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
  {
    name: 'the replica repair keeps copying to a broker that has died',
    file: 'controller/dist/repair/replica-repair.js',
    // Two rules end such a move, and with the short delay of the simulator, either one hides the other.
    find: 'endAbandonedMoves(round, unusable);',
    replace: `endAbandonedMoves(round, unusable);
      for (const { partition } of round.ongoing)
        if (partition.addingReplicas.some((id) => absent.includes(id))) round.moves.delete(partition);`,
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
  {
    name: 'the replica repair moves a partition that has no leader',
    file: 'controller/dist/repair/missing-replicas.js',
    find: 'round.sourceObstacle(place) ?? outage',
    replace: 'outage',
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
  {
    name: 'the replica repair does not raise internal topics',
    file: 'controller/dist/repair/missing-replicas.js',
    find: 'partition.replicas.length < replicaCount',
    replace: 'false',
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
  {
    name: 'the replica repair regards an empty broker as filled',
    file: 'controller/dist/repair/replica-repair.js',
    find: 'fillBrokers(round, receivers)',
    replace: 'true',
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
  {
    name: 'the replica repair moves replicas back and forth',
    file: 'controller/dist/placement/replica-planner.js',
    find: 'each.weight < difference',
    replace: 'each.weight <= difference',
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
  {
    name: 'a move drops a running copy while a replica of its target is away',
    file: 'controller/dist/partitions/durable-copies.js',
    find: 'isComplete(id) && leavesHost(id)',
    replace: 'false',
    expected: ['running-copy-dropped'],
    profile: 'repair',
  },
  {
    name: 'a move ends before its new copy is synced',
    file: 'replica/dist/partition.js',
    find: 'this.#image.addingReplicas.includes(this.#context.self)',
    replace: 'false',
    also: [{ find: 'this.localLog.requestSync()', replace: '' }],
    expected: ['synced-record-lost'],
    profile: 'repair',
  },
  {
    name: 'a move waits for a dead replica for ever',
    file: 'controller/dist/repair/abandoned-moves.js',
    find: 'awaitedReplicas(partition, round.hostOf)',
    replace: '[]',
    expected: ['repair-incomplete'],
    profile: 'repair',
  },
];
