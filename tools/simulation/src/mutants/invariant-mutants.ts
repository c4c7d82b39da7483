// Mistakes that an invariant of `replica` or `tiering` must stop before a checker sees their effect. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const FOLLOWER = 'replication/dist/partition-follower.js';
const WRITER = 'tiering/dist/write/remote-log-writer.js';

const mistakes: readonly Omit<Mutant, 'expected'>[] = [
  {
    name: 'a leader commits records that it has not synced',
    file: 'replication/dist/partition-leader.js',
    find: 'let end = this.#acknowledgeable;',
    replace: 'let end = this.#logEndOffset;',
    profile: 'records',
  },
  {
    name: 'a read passes the high watermark',
    file: 'replica/dist/fetch/partition-read.js',
    find: 'upTo: endOffset,',
    replace: 'upTo: log.logEndOffset,',
    profile: 'records',
  },
  {
    name: 'a follower fetches while it truncates',
    file: FOLLOWER,
    find: "this.#state = { type: 'truncating', to };",
    replace: '',
    profile: 'records',
  },
  {
    name: 'open transactions are uploaded',
    file: WRITER,
    find: 'this.#uploadedEnd, partition.lastStableOffset)',
    replace: 'this.#uploadedEnd, partition.highWatermark)',
    profile: 'tiering',
  },
  {
    name: 'the segments of a round overlap',
    file: WRITER,
    find: 'putSegment(this.#uploadedEnd,',
    replace: 'putSegment(partition.log.remoteEndOffset,',
    profile: 'tiering',
  },
  {
    name: 'a commit deletes its last segment',
    file: WRITER,
    find: '[...draft.droppedKeys,',
    replace: '[...draft.droppedKeys, ...manifest.extents.slice(-1).map(({ key }) => key),',
    profile: 'tiering',
  },
];

export const invariantMutants = mistakes.map((mutant): Mutant => ({
  ...mutant,
  name: `invariant: ${mutant.name}`,
  expected: ['node-failed'],
}));
