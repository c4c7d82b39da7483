// Mistakes that break the numbered rules in docs/internals/tiered-storage.md. `find` refers to the compiled
// files.

import type { Mutant } from './mutant.ts';

const WRITER = 'tiering/dist/write/remote-log-writer.js';
const COLLECTOR = 'tiering/dist/write/object-collector.js';
const CONTROLLER = 'controller/dist/commands/alter-remote-logs.js';
const UNIFIED_LOG = 'replica/dist/unified-log.js';
const LOCAL_RETENTION = 'replica/dist/local-retention.js';

const mistakes: readonly Mutant[] = [
  {
    name: 'tiering 1: open transactions are uploaded',
    withoutInvariants: true,
    file: WRITER,
    find: 'this.#uploadedEnd, partition.lastStableOffset)',
    replace: 'this.#uploadedEnd, partition.highWatermark)',
    expected: ['aborted-record-visible'],
  },
  {
    name: 'tiering 1: blocks lack their aborted transactions',
    file: 'tiering/dist/write/segment-builder.js',
    find: 'crc32cOfParts(stored), aborted',
    replace: 'crc32cOfParts(stored), aborted: []',
    expected: ['aborted-record-visible'],
  },
  {
    name: 'tiering 2: a leader deletes records before their upload',
    file: LOCAL_RETENTION,
    find: 'Math.min(storedEnd, log.remoteEndOffset)',
    replace: 'Infinity',
    expected: ['deleted-before-upload'],
  },
  {
    name: 'tiering 2: a leader deletes records before the commit',
    file: LOCAL_RETENTION,
    find: 'Math.min(storedEnd, log.remoteEndOffset)',
    replace: 'log.proposed?.endOffset ?? Math.min(storedEnd, log.remoteEndOffset)',
    expected: ['deleted-before-upload'],
  },
  {
    name: 'tiering 2: a follower applies the local limits',
    file: LOCAL_RETENTION,
    find: 'return localLog.logStartOffset;',
    replace: 'return Infinity;',
    expected: ['deleted-before-upload'],
  },
  {
    name: 'tiering 3: a deposed leader can commit',
    file: CONTROLLER,
    find: 'current?.leaderEpoch !== leaderEpoch',
    replace: 'current === undefined',
    expected: ['stale-remote-commit'],
  },
  {
    name: 'tiering 3: any version can be committed',
    file: CONTROLLER,
    find: 'after.version === before.version + 1 &&',
    replace: '',
    expected: ['stale-remote-commit'],
  },
  {
    name: 'tiering 3: a retired prefix can be committed',
    file: CONTROLLER,
    find: 'image.remoteTopic(topicId)?.prefix === prefix',
    replace: 'image.remoteTopic(topicId) !== undefined',
    expected: ['stale-remote-commit'],
  },
  {
    name: 'tiering 3: a retry reuses its key',
    file: 'tiering/dist/write/object-uploader.js',
    find: 'name, context.prng);',
    replace:
      "kind === 'manifests' ? { ...name, sequence: 0 } : name, { bytes: (length) => new Uint8Array(length) });",
    expected: ['object-key-reused'],
  },
  {
    name: 'tiering 4: the segments of a round overlap',
    withoutInvariants: true,
    file: WRITER,
    find: 'putSegment(this.#uploadedEnd,',
    replace: 'putSegment(partition.log.remoteEndOffset,',
    expected: ['remote-log-gap'],
  },
  {
    name: 'tiering 4: a retry skips the first segment of its round',
    withoutInvariants: true,
    file: WRITER,
    find: 'this.#checked = undefined;',
    replace: 'this.#checked = undefined; this.#uploaded.shift();',
    expected: ['remote-log-gap', 'lost-write'],
  },
  {
    name: 'tiering 5: a sweep deletes objects of the next version',
    withoutInvariants: true,
    file: COLLECTOR,
    find: '.version <= state.version ||',
    replace: '.version <= state.version + 1 ||',
    expected: ['remote-object-missing'],
  },
  {
    name: 'tiering 5: a sweep does not open pages',
    file: COLLECTOR,
    find: 'each.level > 0 ? () => catalog.page(each) : undefined',
    replace: 'undefined',
    expected: ['remote-object-missing'],
  },
  {
    name: 'tiering 5: dropped objects are deleted before the commit',
    withoutInvariants: true,
    file: WRITER,
    find: 'async #commit({ change, droppedKeys }) {',
    replace: 'async #commit({ change, droppedKeys }) { this.collector.deleteLater(droppedKeys);',
    expected: ['remote-object-missing'],
  },
  {
    name: 'tiering 6: an upload undoes DeleteRecords',
    file: CONTROLLER,
    find: 'Math.max(startOffset, before.startOffset)',
    replace: 'startOffset',
    expected: ['deleted-record-back'],
  },
  {
    name: 'tiering 6: DeleteRecords is not committed',
    file: 'tiering/dist/remote-log-manager.js',
    find: 'if (prefix === undefined ||',
    replace: 'if (true ||',
    expected: ['deleted-record-back'],
  },
  {
    name: 'tiering 6: a lookup by time ignores the committed start',
    file: UNIFIED_LOG,
    find: 'timestampMs, upTo, this.logStartOffset',
    replace: 'timestampMs, upTo',
    expected: ['removed-record-kept'],
  },
  {
    name: 'tiering 6: the last stable offset ignores the committed start',
    file: UNIFIED_LOG,
    find: 'Math.min(this.remote.state.startOffset, highWatermark)',
    replace: '0',
    expected: ['removed-record-kept'],
  },
  {
    name: 'tiering 7: a leader keeps a log that is too short',
    file: UNIFIED_LOG,
    find: 'if (this.#local.nextOffset < this.minEndOffset)\n            return true;',
    replace: 'if (this.#local.nextOffset < this.minEndOffset) return false;',
    expected: ['inconsistent-offsets', 'duplicate', 'poll-skip', 'removed-record-kept'],
  },
  {
    name: 'tiering 8: blocks are not checked',
    file: 'tiering/dist/read/block-cache.js',
    find: 'crc32c(bytes, 0, sizeBytes) !== crc',
    replace: 'false',
    expected: ['inconsistent-offsets', 'poll-skip'],
  },
  {
    name: 'tiering 8: manifests, pages and indexes are not checked',
    file: 'tiering/dist/format/object-formats.js',
    find: 'viewOf(bytes).getUint32(end) !== crc32c(bytes, 0, end)',
    replace: 'false',
    expected: [
      'remote-object-missing',
      'remote-log-gap',
      'aborted-record-visible',
      'node-failed',
      'liveness',
    ],
  },
  {
    name: 'tiering 8: a failed download stays in the cache',
    file: 'tiering/dist/read/download-cache.js',
    find: 'this.#remove(key, entry);\n            throw cause;',
    replace: 'throw cause;',
    expected: ['liveness'],
  },
  {
    name: 'tiering 9: a new leader does not sweep',
    file: COLLECTOR,
    find: 'this.#missing = missing;\n        this.sweepLater();',
    replace: 'this.#missing = missing;',
    expected: ['removed-record-kept'],
  },
  {
    name: 'tiering 9: a prefix is forgotten without a delay',
    file: 'tiering/dist/write/prefix-remover.js',
    find: 'clock.monotonicMs() + settings.cleanupDelayMs',
    replace: 'clock.monotonicMs()',
    expected: ['removed-record-kept'],
  },
  {
    name: 'tiering: records expire after half of retention.ms',
    file: 'replica/dist/topic-settings.js',
    find: 'tiering: {\n            retentionMs,',
    replace: 'tiering: {\n            retentionMs: retentionMs / 2,',
    expected: ['deleted-before-upload', 'lost-write'],
  },
];

export const tieringMutants = mistakes.map((mutant): Mutant => ({ ...mutant, profile: 'tiering' }));
