// Waits until the brokers have applied a change of a topic. Any broker may serve the next read, so it could
// otherwise show the previous state.
import { setTimeout as sleep } from 'node:timers/promises';
import { undefinedOnError, type OperationContext } from '../operation-context.ts';

const POLL_MS = 50;

/**
 * `partitionCount` is 0 for a deleted topic. Resolves after about `brokerTimeoutMs` in any case, because the
 * change itself has succeeded.
 */
export async function awaitPartitionCount(
  { admin, brokerTimeoutMs: timeoutMs }: OperationContext,
  name: string,
  partitionCount: number,
): Promise<void> {
  const deadline = AbortSignal.timeout(timeoutMs);
  while (!deadline.aborted) {
    const { replicas = [] } =
      (await undefinedOnError(admin.topics.describeReplicas([name], { timeoutMs }))) ?? {};
    const isAgreed = replicas.every(({ error }) => (error === undefined) === partitionCount > 0);
    if (isAgreed && replicas.filter(({ isLeader }) => isLeader).length === partitionCount) return;
    await sleep(POLL_MS);
  }
}
