// Heartbeat.

import { requests } from '@tidemark/api';
import { errorTable } from '@tidemark/core';
import { heartbeat } from '../../messages/heartbeat.ts';
import { errorCode, serve } from '../../server/handler.ts';

export const heartbeatHandler = serve(heartbeat, {
  async handle({ run }, { groupId, generationId, memberId, groupInstanceId }) {
    const { error } = await run(requests.heartbeat, {
      groupId,
      generationId,
      memberId,
      groupInstanceId: groupInstanceId ?? '',
    });
    const code = errorCode(error);
    // Clients do not expect this error here. Sessions start when the coordinator has loaded the group.
    return { errorCode: code === errorTable.COORDINATOR_LOAD_IN_PROGRESS.code ? 0 : code };
  },
  refuse: (_request, error) => ({ errorCode: errorCode(error) }),
});
