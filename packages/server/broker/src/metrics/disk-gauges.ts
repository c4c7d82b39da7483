// Gauges for the disk of `log.dirs`. Contract: a scrape waits for the disk only briefly, because it has to
// report a disk that hangs.

import { setTimeout } from 'node:timers/promises';
import type { LogDirSpace } from '@tidemark/api';
import type { DiskStatus } from '@tidemark/node';
import { logDirSpace } from '../disk/node-disk.ts';
import { singleSample, type AddGauge } from './gauge.ts';

/** After this time a scrape reports the previous size and free space, in ms. */
const SPACE_TIMEOUT_MS = 500;

/** `folder` is the absolute path of `log.dirs`. */
export function addDiskGauges(add: AddGauge, disk: DiskStatus, folder: string): void {
  add(
    'tidemark_disk_hanging',
    '1 from when an operation exceeds disk.hang.timeout.ms until the disk works again, otherwise 0.',
    [],
    () => singleSample(disk.problem === undefined ? 0 : 1),
  );
  add('tidemark_disk_stall_seconds', 'Time without progress of the oldest disk operation.', [], () =>
    singleSample(disk.stalledMs / 1000),
  );
  const latestSpace = spaceReader(folder);
  for (const [name, help, field] of [
    ['tidemark_disk_free_bytes', 'Available space on the disk of log.dirs.', 'usableBytes'],
    ['tidemark_disk_size_bytes', 'Size of the disk of log.dirs.', 'totalBytes'],
  ] as const) {
    add(name, help, [], async () => {
      const space = await latestSpace();
      return space === undefined ? [] : singleSample(space[field]);
    });
  }
}

/**
 * Returns a function that reads the disk's size and free space. At most one system call is in flight, so that
 * repeated scrapes of a hanging disk do not fill the thread pool.
 */
function spaceReader(folder: string): () => Promise<LogDirSpace | undefined> {
  let latest: LogDirSpace | undefined;
  let waiting: Promise<unknown> | undefined;
  const read = async (): Promise<void> => {
    try {
      latest = await logDirSpace(folder);
    } finally {
      waiting = undefined;
    }
  };
  return async () => {
    waiting ??= Promise.race([read(), setTimeout(SPACE_TIMEOUT_MS, undefined, { ref: false })]);
    await waiting;
    return latest;
  };
}
