// Describes the controller quorum, also without a leader, and finds the observer that is to become a voter.
import type { Admin, NewVoter, QuorumDescription } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { OperationError } from '../operation-error.ts';

/** Returns the leader's view. If no leader responds, returns the view of any node with the error. */
export async function quorumOverview(
  admin: Admin,
  timeoutMs: number,
): Promise<{ readonly quorum: QuorumDescription; readonly stale: TidemarkError | undefined }> {
  try {
    return { quorum: await admin.cluster.describeQuorum({ timeoutMs }), stale: undefined };
  } catch (error) {
    if (!(error instanceof TidemarkError) || !error.retriable) throw error;
    return { quorum: await admin.cluster.describeQuorum({ timeoutMs, allowStale: true }), stale: error };
  }
}

/** Returns the observer with this node id, including the data that is needed to add it as a voter. */
export async function observerToAdd(admin: Admin, nodeId: number): Promise<NewVoter> {
  const { voters, observers } = await admin.cluster.describeQuorum();
  const found = observers.filter((observer) => observer.nodeId === nodeId);
  const [observer] = found;
  if (observer === undefined) {
    if (voters.some((voter) => voter.nodeId === nodeId)) {
      throw new OperationError({ type: 'already-voter', nodeId }, `node ${nodeId} is already a voter`);
    }
    throw new OperationError({ type: 'unknown-observer' }, `node ${nodeId} does not follow the quorum`);
  }
  if (found.length > 1 || observer.host === '') {
    throw new OperationError(
      { type: 'ambiguous-observer' },
      found.length > 1
        ? `node ${nodeId} follows the quorum from ${found.length} directories`
        : `the address of node ${nodeId} is not known`,
    );
  }
  const { directoryId, host, port } = observer;
  return { nodeId, directoryId, host, port };
}
