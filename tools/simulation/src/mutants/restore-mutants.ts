// Mistakes that lose records when metadata is older than the bucket, or when objects vanish. See "Ownership"
// in docs/internals/tiered-storage.md. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const OWNERSHIP = 'tiering/dist/write/ownership.js';
const COLLECTOR = 'tiering/dist/write/object-collector.js';
const EVICTION = 'tiering/dist/write/local-eviction.js';
const REMOVER = 'tiering/dist/write/prefix-remover.js';

/** Objects are deleted on the word of the metadata. */
const ownership: readonly Mutant[] = [
  {
    name: 'restores: a leader ignores the markers of another history',
    file: OWNERSHIP,
    find: 'if (rival !== undefined)',
    replace: 'if (false)',
    expected: ['last-copy-deleted'],
  },
  {
    name: 'restores: a leader ignores a conflict marker',
    file: OWNERSHIP,
    find: 'if (conflict !== undefined)',
    replace: 'if (false)',
    expected: ['last-copy-deleted'],
  },
  {
    name: 'restores: the last round of a lost cluster is taken for orphans',
    file: COLLECTOR,
    find: 'if (offsets === undefined)',
    replace: 'if (true)',
    expected: ['last-copy-deleted'],
  },
  {
    name: 'restores: a deleted topic takes the objects of another history along',
    file: REMOVER,
    find: 'if (foreign !== undefined)',
    replace: 'if (false)',
    expected: ['last-copy-deleted'],
  },
  {
    name: 'restores: the orphans of a deposed leader are a conflict',
    file: COLLECTOR,
    find: 'offsets.endOffset <= end',
    replace: 'offsets.endOffset <= this.#leadership.state.endOffset',
    expected: ['false-conflict'],
  },
];

/** An upload is taken to exist for ever. */
const missingObjects: readonly Mutant[] = [
  {
    name: 'restores: local retention does not look for segments and pages',
    file: EVICTION,
    find: 'return endAt(extent);',
    replace: 'continue;',
    expected: ['deleted-without-object'],
  },
  {
    name: 'restores: local retention does not look for the manifest',
    file: EVICTION,
    find: 'if (!(await isStored(store, manifest)))',
    replace: 'if (false)',
    expected: ['deleted-without-object'],
  },
  {
    name: 'restores: missing objects are not uploaded again',
    file: 'tiering/dist/write/missing-objects.js',
    find: ' || this.isOnDisk(each)',
    replace: '',
    expected: ['liveness'],
  },
];

/** The offsets between the tiers are skipped. */
const gaps: readonly Mutant[] = [
  {
    name: 'restores: a read between the tiers returns later records',
    file: 'replica/dist/unified-log.js',
    find: 'if (this.#mayBeThinned(offset))\n',
    replace: `if (this.#isBelowLocal(offset) && offset >= this.remoteEndOffset && this.#host.isLeader())
            offset = this.#local.logStartOffset;
        if (this.#mayBeThinned(offset))\n`,
    expected: ['poll-skip'],
  },
  {
    name: 'restores: a leader commits its local start before it reads the markers',
    file: 'tiering/dist/write/remote-log-writer.js',
    find: 'if (!log.mayLackUploads',
    replace: 'if (true',
    expected: ['lost-write'],
  },
];

/** A step of a restore destroys records without saying so. */
const operations: readonly Mutant[] = [
  {
    name: 'restores: a take-over does not name the records that it deletes',
    file: 'tiering/dist/restore/take-over-check.js',
    find: "if (unlisted !== '')",
    replace: 'if (false)',
    expected: ['last-copy-deleted'],
  },
  {
    name: 'restores: a detached topic drops its remote records',
    file: 'controller/dist/commands/restore-topic.js',
    find: 'newRemoteTopicRecord(context,',
    replace: "{ type: 'removeRemoteTopic', topicId }, newRemoteTopicRecord(context,",
    also: [{ find: '.name, source)', replace: '.name)' }],
    expected: ['lost-write'],
  },
];

export const restoreMutants = [...ownership, ...missingObjects, ...gaps, ...operations].map(
  (mutant): Mutant => ({ seeds: 300, ...mutant, profile: 'restores' }),
);
