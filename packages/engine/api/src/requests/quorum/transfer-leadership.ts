// QuorumService.TransferLeadership: transfers leadership to the given voter, or to the most caught-up one
// (Raft thesis 3.10).

import { failure, isFailure, type NodeId } from '@tidemark/core';
import type { TransferLeadershipRequestOutput, TransferLeadershipResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { requestTimeoutOf } from '../request-timeout.ts';
import { quorumError } from './controller-hint.ts';
import type { QuorumContext } from './quorum-context.ts';

export const transferLeadership = defineRequest({
  name: 'TransferLeadership',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: TransferLeadershipRequestOutput,
    call: ApiCall,
  ): Promise<TransferLeadershipResponse> {
    const { nodeId } = request;
    if (nodeId !== undefined && nodeId < 0) {
      const reason = failure('INVALID_REQUEST', `node ID ${nodeId} is negative`);
      return { error: quorumError(context, reason), leaderId: leaderOf(context) };
    }
    const done = await context.metadata.transferLeadership(
      nodeId as NodeId | undefined,
      requestTimeoutOf(request),
      call,
    );
    const leaderId = leaderOf(context);
    return isFailure(done) ? { error: quorumError(context, done), leaderId } : { leaderId };
  },
});

function leaderOf({ metadata }: QuorumContext): number {
  return metadata.quorum.leader?.nodeId ?? -1;
}
