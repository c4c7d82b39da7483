// Mistakes that keep records in a log or in memory after compaction or retention should have removed them,
// and mistakes that change records that must stay. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const cleanupMutants: readonly Mutant[] = [
  {
    name: 'compacted records are served from memory',
    file: 'log/dist/compaction/segment-swap.js',
    find: 'state.tail.dropRewritten(endOffset);',
    replace: '',
    expected: ['removed-record-kept'],
  },
  {
    name: 'dirty records do not replace each other',
    file: 'log/dist/compaction/replaced-records.js',
    find: 'previous !== NEW_KEY && previous < window.records',
    replace: 'false',
    expected: ['removed-record-kept'],
  },
  {
    name: 'records without a timestamp never expire',
    file: 'log/dist/read/time-lookup.js',
    find: 'return Math.max(largest, segment.writtenMs);',
    replace: 'return largest < 0 ? Infinity : largest;',
    expected: ['removed-record-kept'],
  },
  {
    name: 'an idle compacted log never rolls its active segment',
    file: 'log/dist/log-cleanup.js',
    find: 'active.ageMs(nowMs) > maxSegmentMs(config)',
    replace: 'false',
    expected: ['removed-record-kept'],
  },
  {
    name: 'an unlimited setting is treated as a large number',
    file: 'config/dist/value.js',
    find: 'isNoLimit ? NO_LIMIT : value',
    replace: 'isNoLimit ? Number.MAX_SAFE_INTEGER : value',
    expected: ['timestamp-changed'],
  },
];
