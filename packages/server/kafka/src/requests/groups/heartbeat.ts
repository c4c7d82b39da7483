// Heartbeat.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { int16, int32, string } = kafkaTypes;

export const heartbeat = defineApi({
  key: 12,
  name: 'Heartbeat',
  versions: [0, 4],
  flexibleSince: 4,
  request: {
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: string.nullable().or(null).since(3),
  },
  response: {
    throttleTimeMs: int32.or(0).since(1),
    errorCode: int16,
  },
});

export const heartbeatHandler = defineHandler(heartbeat, {
  async handle({ run }, { groupId, generationId, memberId, groupInstanceId }) {
    const { error } = await run(requests.heartbeat, {
      groupId,
      generationId,
      memberId,
      groupInstanceId: groupInstanceId ?? '',
    });
    const code = errorCode(error);
    // Clients do not expect COORDINATOR_LOAD_IN_PROGRESS for a heartbeat, so success is reported. This is
    // safe because session timeouts start only when the coordinator has loaded the group.
    return { errorCode: code === errorTable.COORDINATOR_LOAD_IN_PROGRESS.code ? 0 : code };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error) }),
});
