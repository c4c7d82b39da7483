// Decides which errors of features belong in the process log.

import type { MetadataImage } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import type { NodeLogger } from '../node-ports.ts';

/**
 * Returns the callback that logs an error from which a feature recovers. `doing` describes the failed work.
 *
 * Work that waits for a coordinator to load has not failed, so it gets only a warning. During a restore, it
 * is not logged at all, because coordinators refuse all requests until the restore ends, which can take
 * hours. The health check reports a restore that has not finished.
 */
export function featureErrorLogger(
  log: Pick<NodeLogger, 'error' | 'warn'>,
  image: () => Pick<MetadataImage, 'clusterRestore'>,
): (cause: unknown, doing: string) => void {
  return (cause, doing) => {
    const isLoading = isFailure(cause) && cause.error === 'COORDINATOR_LOAD_IN_PROGRESS';
    if (!isLoading) log.error({ err: cause }, doing);
    else if (image().clusterRestore?.isRunning !== true) log.warn({ err: cause }, doing);
  };
}
