// LeaveGroup. Since version 3, a request names several members (KIP-345).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, freeText, int16, int32, string, struct } = kafkaTypes;

export const leaveGroup = defineApi({
  key: 13,
  name: 'LeaveGroup',
  versions: [0, 5],
  flexibleSince: 4,
  request: {
    groupId: string,
    memberId: string.until(2),
    members: array(
      struct({
        memberId: string,
        groupInstanceId: string.nullable(),
        reason: freeText.nullable().or(null).since(5),
      }),
    ).since(3),
  },
  response: {
    throttleTimeMs: int32.or(0).since(1),
    errorCode: int16,
    members: array(struct({ memberId: string, groupInstanceId: string.nullable(), errorCode: int16 })).since(
      3,
    ),
  },
});

export const leaveGroupHandler = defineHandler(leaveGroup, {
  async handle({ run, version }, { groupId, memberId, members }) {
    const leaving = version < 3 ? [{ memberId, groupInstanceId: null, reason: null }] : members;
    const { error, members: left = [] } = await run(requests.leaveGroup, {
      groupId,
      members: leaving.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId ?? '',
        reason: member.reason ?? '',
      })),
    });
    return {
      errorCode: errorCode(error ?? (version < 3 ? left[0]?.error : null)),
      members: left.map((member) => ({
        memberId: member.memberId ?? '',
        groupInstanceId: member.groupInstanceId || null,
        errorCode: errorCode(member.error),
      })),
    };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), members: [] }),
});
