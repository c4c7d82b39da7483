// JoinGroup. Responses have no throttle time: kafka-python would take it for a lost connection and join again without end.

import { requests } from '@tidemark/api';
import type { JoinGroupResponse } from '@tidemark/messages';
import { joinGroup } from '../../messages/join-group.ts';
import { errorCode, serve } from '../../server/handler.ts';

export const joinGroupHandler = serve(joinGroup, {
  async handle({ run, caller, version }, request) {
    const join = (memberId: string): Promise<JoinGroupResponse> =>
      run(requests.joinGroup, {
        groupId: request.groupId,
        memberId,
        groupInstanceId: request.groupInstanceId ?? '',
        clientId: caller.clientId,
        sessionTimeoutMs: request.sessionTimeoutMs,
        rebalanceTimeoutMs: version === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
        protocolType: request.protocolType,
        protocols: [...request.protocols],
        reason: request.reason ?? '',
      });
    let joined = await join(request.memberId);
    // Before version 4, clients do not know this error (KIP-394).
    if (version < 4 && joined.error?.name === 'MEMBER_ID_REQUIRED')
      joined = await join(joined.memberId ?? '');
    const { error, members = [], skipAssignment = false } = joined;
    // Before version 9, a leader that must not compute an assignment is not told that it is the leader (KIP-814).
    const isHidden = skipAssignment && version < 9;
    return {
      errorCode: errorCode(error),
      generationId: joined.generationId ?? -1,
      protocolType: joined.protocolType ?? null,
      protocolName: joined.protocolName ?? null,
      leader: isHidden ? '' : (joined.leader ?? ''),
      skipAssignment,
      memberId: joined.memberId ?? request.memberId,
      members: (isHidden ? [] : members).map(({ memberId = '', groupInstanceId, metadata }) => ({
        memberId,
        groupInstanceId: groupInstanceId || null,
        metadata: metadata ?? new Uint8Array(0),
      })),
    };
  },
  refuse: ({ memberId }, error) => ({
    errorCode: errorCode(error),
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  }),
});
