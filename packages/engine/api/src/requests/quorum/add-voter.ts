// QuorumService.AddVoter: makes an observer a voter. This handler only validates the request. The leader
// checks whether the observer has caught up and whether another voter change is in progress.

import { failure, type Failure, isFailure, isTopicId, type NodeId } from '@tidemark/core';
import type { AddVoterRequestOutput, AddVoterResponse } from '@tidemark/messages';
import type { Voter } from '@tidemark/raft';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { requestTimeoutOf } from '../request-timeout.ts';
import { quorumError } from './controller-hint.ts';
import type { QuorumContext } from './quorum-context.ts';

const MAX_HOST_LENGTH = 255;

/** Directory ids have the same format as topic ids. */
export function checkDirectoryId(text: string): string | Failure {
  if (isTopicId(text)) return text;
  return failure(
    'INVALID_REQUEST',
    'the directory ID must have 22 characters of base64url; `tidemark quorum status -o wide` shows it',
  );
}

function checked({ nodeId, directoryId, host, port }: AddVoterRequestOutput): Voter | Failure {
  if (nodeId < 0) return failure('INVALID_REQUEST', `node ID ${nodeId} is negative`);
  const directory = checkDirectoryId(directoryId);
  if (typeof directory !== 'string') return directory;
  if (host === '' || host.length > MAX_HOST_LENGTH || /[\s@/]/.test(host)) {
    return failure('INVALID_REQUEST', 'specify the host of the voter’s PEER listener');
  }
  if (port < 1 || port > 65535) {
    return failure(
      'INVALID_REQUEST',
      `port ${port} is out of range: use the port of the voter’s PEER listener`,
    );
  }
  return { nodeId: nodeId as NodeId, directoryId: directory, endpoint: { host, port } };
}

/**
 * Rejects a voter whose host already runs another voter, because the failure of that one host could cost the
 * quorum its majority.
 */
function checkHost({ metadata: { image, quorum } }: QuorumContext, id: number): Failure | undefined {
  const hostId = image.broker(id)?.hostId;
  if (hostId === undefined) return undefined;
  const other = quorum.voters.find(({ nodeId }) => nodeId !== id && image.broker(nodeId)?.hostId === hostId);
  if (other === undefined) return undefined;
  return failure(
    'INVALID_REQUEST',
    `node ${id} is on host ${hostId}, which already has voter ${other.nodeId}: choose a node of another host`,
  );
}

export const addVoter = defineRequest({
  name: 'AddVoter',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: AddVoterRequestOutput,
    call: ApiCall,
  ): Promise<AddVoterResponse> {
    const voter = checked(request);
    if (isFailure(voter)) return { error: quorumError(context, voter) };
    const conflict = checkHost(context, voter.nodeId);
    if (conflict !== undefined) return { error: quorumError(context, conflict) };
    const changed = await context.metadata.changeVoters(
      { type: 'add', voter },
      requestTimeoutOf(request),
      call,
    );
    return isFailure(changed) ? { error: quorumError(context, changed) } : {};
  },
});
