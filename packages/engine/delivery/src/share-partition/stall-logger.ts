// Tells operators that a share group gets no later records of a partition, because too many earlier ones are
// unfinished.

import { failure, partitionName } from '@tidemark/core';
import type { SharePartitionStatus } from '@tidemark/queue';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';

const LOG_INTERVAL_MS = 60_000;

export type StallLogger = (status: SharePartitionStatus) => void;

export function stallLogger({ id, partition, clock, onError }: SharePartitionLeaderOptions): StallLogger {
  let loggedAtMs = -Infinity;
  return ({ waiting, blocked, dead }) => {
    if (clock.monotonicMs() - loggedAtMs < LOG_INTERVAL_MS) return;
    loggedAtMs = clock.monotonicMs();
    const message = `${waiting} records wait for a retry, ${blocked} for their key and ${dead} for their dead letters, which is the limit: later ones are delivered when some of these are finished`;
    const name = partitionName(partition.topic, partition.index);
    onError(failure('POLICY_VIOLATION', message), `delivering ${name} to share group ${id.groupId}`);
  };
}
