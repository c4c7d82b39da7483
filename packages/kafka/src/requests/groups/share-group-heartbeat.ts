// ShareGroupHeartbeat (KIP-932).

import { requests } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { WireError } from '@tidemark/messages';
import { shareGroupHeartbeat } from '../../messages/share-group-heartbeat.ts';
import { serve } from '../../server/handler.ts';
import { chosenIntervalMs, heartbeatAnswer, heartbeatRefusal, patienceOf } from './heartbeat-answers.ts';

export const shareGroupHeartbeatHandler = serve(shareGroupHeartbeat, {
  async handle({ run, caller, context, software }, request) {
    const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request;
    if (groupId === '') throw new TidemarkError('INVALID_REQUEST', "GroupId can't be empty.");
    const patience = patienceOf(software.name, chosenIntervalMs(context, groupId, 'share'));
    const response = await run(requests.shareGroupHeartbeat, {
      groupId,
      memberId,
      memberEpoch,
      clientId: caller.clientId,
      maxWaitMs: patience.maxWaitMs,
      subscribedTopics: subscribedTopicNames && { names: [...subscribedTopicNames] },
      ...(rackId === null ? {} : { rackId }),
    });
    return heartbeatAnswer(memberId, response, patience);
  },
  refuse: (_request, error: WireError) => heartbeatRefusal(error),
});
