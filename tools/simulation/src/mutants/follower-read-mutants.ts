// Mistakes in reads from followers. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const mutants: readonly Mutant[] = [
  {
    name: 'a follower serves consumers up to its log end offset',
    file: 'replica/dist/fetch/partition-read.js',
    find: 'const endOffset = isCommitted ? lastStableOffset : highWatermark;',
    replace:
      'const endOffset = isLeader ? (isCommitted ? lastStableOffset : highWatermark) : log.logEndOffset;',
    expected: ['precommitted-read'],
  },
  {
    name: 'a follower serves consumers from its newest batch on',
    file: 'replica/dist/fetch/partition-read.js',
    find: 'log.read(range.offset, options)',
    replace: 'log.read(isLeader ? range.offset : endOffset - 1, options)',
    expected: ['poll-skip'],
  },
  {
    name: 'a follower serves consumers without the aborted transactions',
    file: 'replica/dist/fetch/partition-read.js',
    find: "'aborted' in read ?",
    replace: "isLeader && 'aborted' in read ?",
    expected: ['aborted-record-visible', 'copied-twice'],
  },
];

export const followerReadMutants: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  profile: 'kafka-racks',
  seeds: 60,
}));
