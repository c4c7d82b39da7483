// QuorumService.RemoveVoter: removes a voter from the quorum, for example after a disk failure. Without a
// directory id, it removes the current voter with the given node id.

import { failure, type Failure, isFailure, type NodeId } from '@tidemark/core';
import type { RemoveVoterRequestOutput, RemoveVoterResponse, ResponseError } from '@tidemark/messages';
import type { ReplicaKey } from '@tidemark/raft';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { requestTimeoutOf } from '../request-timeout.ts';
import { checkDirectoryId } from './add-voter.ts';
import { quorumError } from './controller-hint.ts';
import type { QuorumContext } from './quorum-context.ts';

export const removeVoter = defineRequest({
  name: 'RemoveVoter',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: RemoveVoterRequestOutput,
    call: ApiCall,
  ): Promise<RemoveVoterResponse> {
    const startedMs = context.clock.monotonicMs();
    const named = await replicaOf(context, request);
    if ('error' in named) return named;
    const leftMs = requestTimeoutOf(request) - (context.clock.monotonicMs() - startedMs);
    const change = { type: 'remove', replica: named.replica } as const;
    const changed = await context.metadata.changeVoters(change, Math.max(1, leftMs), call);
    return isFailure(changed) ? { error: quorumError(context, changed) } : {};
  },
});

async function replicaOf(
  context: QuorumContext,
  { nodeId, directoryId, timeoutMs }: RemoveVoterRequestOutput,
): Promise<{ readonly replica: ReplicaKey } | { readonly error: ResponseError }> {
  const reject = (reason: Failure) => ({ error: quorumError(context, reason) });
  if (directoryId !== '') {
    const directory = checkDirectoryId(directoryId);
    if (typeof directory !== 'string') return reject(directory);
    return { replica: { nodeId: nodeId as NodeId, directoryId: directory } };
  }
  const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs });
  if (error !== undefined) return { error };
  const { voters } = context.metadata.quorum;
  const voter = voters.find((each) => each.nodeId === nodeId);
  if (voter !== undefined) return { replica: { nodeId: voter.nodeId, directoryId: voter.directoryId } };
  const ids = voters.map((each) => each.nodeId).join(', ');
  return reject(failure('INVALID_REQUEST', `node ${nodeId} is not a voter; the voters are ${ids}`));
}
