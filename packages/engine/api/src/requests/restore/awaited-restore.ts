// A cluster that waits for its restore creates no topic. The topic would prevent the restore, and
// applications would continue without their data.

import { failure, type Failure } from '@tidemark/core';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';

/** POLICY_VIOLATION while the cluster waits for its restore. */
export function checkNoRestoreAwaited(context: NodeContext): Failure | undefined {
  const cause = isBrokerContext(context) ? context.backups.awaitedRestore.cause : undefined;
  return cause === undefined ? undefined : failure('POLICY_VIOLATION', cause);
}
