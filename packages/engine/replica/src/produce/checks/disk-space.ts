// Producers must leave the last part of a disk to the writes that finish work and free space.

import { isRetryOfStored, type AppendCheck } from '../pending-append.ts';

export const diskSpaceCheck: AppendCheck = (append) => {
  const full = append.partition.checkRoom();
  return full === undefined || isRetryOfStored(append) ? undefined : full;
};
