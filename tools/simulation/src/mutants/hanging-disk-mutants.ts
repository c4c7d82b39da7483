// Mistakes in the handling of a disk that hangs. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const hangingDiskMutants: readonly Mutant[] = [
  {
    name: 'a controller whose disk hangs stays active',
    file: 'node/dist/disk/disk-failover.js',
    find: 'this.isWithdrawn ? this.#successor() : undefined',
    replace: 'undefined',
    expected: ['hanging-disk'],
    seeds: 600,
  },
  {
    name: 'a node withdraws although all disks hang',
    file: 'node/dist/disk/disk-failover.js',
    find: 'state.stallMs * WORKING_FACTOR < Math.max(stalledMs, suspectMs)',
    replace: 'true',
    expected: ['healthy-broker-fenced'],
    seeds: 600,
  },
  {
    name: 'a withdrawn node never returns',
    file: 'node/dist/disk/disk-failover.js',
    find: 'nowMs - this.#lastHangMs >= this.#holdMs',
    replace: 'false',
    expected: ['hanging-disk', 'liveness'],
    seeds: 600,
  },
  {
    name: 'the metadata store is not watched for hangs',
    file: 'node/dist/disk-health.js',
    find: 'watchedStore(store, METADATA_STORE_NAME, this.#watchdog)',
    replace: 'store',
    expected: ['hanging-disk'],
    seeds: 600,
  },
];
