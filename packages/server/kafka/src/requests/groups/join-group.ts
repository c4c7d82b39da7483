// JoinGroup. Responses have no throttle time: kafka-python would take it for a lost connection and join again
// without end.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import type { JoinGroupResponse } from '@tidemark/messages';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, bytes, freeText, int16, int32, string, struct } = kafkaTypes;

export const joinGroup = defineApi({
  key: 11,
  name: 'JoinGroup',
  versions: [0, 9],
  flexibleSince: 6,
  request: {
    groupId: string,
    sessionTimeoutMs: int32,
    rebalanceTimeoutMs: int32.or(-1).since(1),
    memberId: string,
    groupInstanceId: string.nullable().or(null).since(5),
    protocolType: string,
    protocols: array(struct({ name: string, metadata: bytes })),
    reason: freeText.nullable().or(null).since(8),
  },
  response: {
    throttleTimeMs: int32.or(0).since(2),
    errorCode: int16,
    generationId: int32.or(-1),
    protocolType: string.nullable().or(null).since(7),
    protocolName: string.nullable(7),
    leader: string,
    skipAssignment: boolean.since(9),
    memberId: string,
    members: array(
      struct({ memberId: string, groupInstanceId: string.nullable().or(null).since(5), metadata: bytes }),
    ),
  },
});

export const joinGroupHandler = defineHandler(joinGroup, {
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
    // Before version 4, clients do not understand MEMBER_ID_REQUIRED (KIP-394), so the broker repeats the
    // join for them with the assigned member ID.
    if (version < 4 && joined.error?.name === 'MEMBER_ID_REQUIRED')
      joined = await join(joined.memberId ?? '');
    const { error, members = [], skipAssignment = false } = joined;
    // Before version 9, a leader that must not compute an assignment is not told that it is the leader
    // (KIP-814).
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
  errorResponse: ({ memberId }, error) => ({
    errorCode: errorCode(error),
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  }),
});
