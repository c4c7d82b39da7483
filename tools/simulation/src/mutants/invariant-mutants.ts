// Mistakes that an invariant of an engine package must stop before a checker sees their effect. `find` refers
// to the compiled files.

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
  {
    name: 'committed writes of a coordinator stay charged',
    file: 'coordinators/dist/coordinator/uncommitted-writes.js',
    find: 'this.#uncommittedBytes -= write.sizeBytes;',
    replace: '',
    clients: 'copies',
  },
  {
    name: 'a new coordinator writes markers for open transactions',
    file: 'transaction/dist/transaction-shard.js',
    find: 'if (isDecided(listed.transaction))',
    replace: 'if (true)',
    clients: 'copies',
  },
  {
    name: 'a job ID releases more memory than it took',
    file: 'delivery/dist/job-ids/job-index.js',
    find: '-jobIdSizeBytes(id)',
    replace: '-2 * jobIdSizeBytes(id)',
    clients: 'queue',
  },
  {
    name: 'a member gets locks without their records',
    file: 'delivery/dist/share-partition/deliveries.js',
    find: 'acquiredBatchBytes(batches, acquired)',
    replace: 'acquiredBatchBytes(batches.slice(1), acquired)',
    clients: 'queue',
  },
];

export const invariantMutants = mistakes.map((mutant): Mutant => ({
  ...mutant,
  name: `invariant: ${mutant.name}`,
  expected: ['node-failed'],
}));
