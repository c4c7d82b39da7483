// Mistakes that trust a missing or damaged file, or lose data with a file descriptor. `find` refers to the
// compiled files.

import type { Mutant } from './mutant.ts';

export const fileMutants: readonly Mutant[] = [
  {
    name: 'a lost index of aborted transactions counts as empty',
    file: 'log/dist/producer/aborted-transaction-search.js',
    find: 'aborted.reset(found);',
    replace: 'aborted.reset([]);',
    expected: ['aborted-record-visible'],
    profile: 'outages',
    seeds: 30,
  },
  {
    name: 'a lost log start offset counts as 0',
    file: 'log/dist/recovery/recovery.js',
    find: 'manifest?.logStartOffset ?? 0',
    replace: '0',
    expected: ['deleted-record-back'],
    profile: 'records',
  },
  {
    name: 'the manifest still lists segments that a truncation removes',
    file: 'log/dist/recovery/manifest.js',
    find: 'await removeIfExists(disk, this.#path);',
    replace: 'this.save = () => Promise.resolve();',
    // The log is not opened again, because it seems to have lost records.
    expected: ['liveness'],
    profile: 'records',
  },
  {
    name: 'a file is not synced when it loses its descriptor',
    file: 'log/dist/disk/cached-file.js',
    find: 'await this.#sync(file);',
    replace: 'this.#syncedChanges = this.#changes;',
    expected: ['flushed-without-sync'],
    profile: 'records',
  },
  {
    name: 'a broker that has lost its journal stays eligible',
    file: 'controller/dist/commands/register-broker.js',
    find: 'if (hasLostJournal === true)',
    replace: 'if (false)',
    expected: ['in-sync-behind', 'high-watermark-cut'],
    profile: 'records',
  },
];
