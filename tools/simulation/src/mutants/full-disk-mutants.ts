// Mistakes in the handling of full disks. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const fullDiskMutants: readonly Mutant[] = [
  {
    name: 'producers may use the headroom of a full disk',
    file: 'replica/dist/produce/checks/disk-space.js',
    find: 'append.partition.checkRoom()',
    replace: 'undefined',
    expected: ['full-disk'],
  },
  {
    name: 'a broker with a full disk keeps its leaderships',
    file: 'controller/dist/brokers/full-disks.js',
    find: 'freeBytes === 0',
    replace: 'freeBytes < 0',
    expected: ['full-disk'],
  },
  {
    name: 'a follower with a full disk copies although it is not needed',
    file: 'replica/dist/replication/replica-space.js',
    find: 'isNeeded && isAffordable',
    replace: 'isAffordable',
    expected: ['full-disk'],
  },
  {
    name: 'a follower with a full disk copies no commits',
    file: 'replica/dist/replication/replica-space.js',
    find: 'isNeeded && isAffordable',
    replace: 'false',
    expected: ['full-disk'],
  },
  {
    name: 'a leader ignores followers with a full disk',
    file: 'replica/dist/replication/replica-space.js',
    find: 'full === undefined',
    replace: 'true',
    expected: ['full-disk'],
  },
  {
    name: 'a node with a full disk never has room again',
    file: 'log/dist/disk/disk-space.js',
    find: "this.#setLevel('free');",
    replace: '',
    expected: ['full-disk'],
  },
];
