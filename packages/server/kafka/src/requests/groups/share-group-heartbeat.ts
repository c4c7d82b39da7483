// ShareGroupHeartbeat (KIP-932).

import { requests, configuredHeartbeatMs } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { heartbeatResponse, heartbeatErrorResponse, heartbeatTimingFor } from './heartbeat-responses.ts';

const { array, int16, int32, string, struct, uuid } = kafkaTypes;

export const shareGroupHeartbeat = defineApi({
  key: 76,
  name: 'ShareGroupHeartbeat',
  versions: [1, 1],
  flexibleSince: 1,
  request: {
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    rackId: string.nullable(),
    subscribedTopicNames: array(string).nullable(),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable().or(null),
    memberId: string.nullable().or(null),
    memberEpoch: int32,
    heartbeatIntervalMs: int32,
    assignment: struct({ topicPartitions: array(struct({ topicId: uuid, partitions: array(int32) })) })
      .nullable()
      .or(null),
  },
});

export const shareGroupHeartbeatHandler = defineHandler(shareGroupHeartbeat, {
  async handle({ run, caller, context }, request) {
    const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request;
    if (groupId === '') throw new TidemarkError('INVALID_REQUEST', "GroupId can't be empty.");
    const timing = heartbeatTimingFor(
      caller.connection?.software.name,
      configuredHeartbeatMs(context, groupId, 'share'),
    );
    const response = await run(requests.shareGroupHeartbeat, {
      groupId,
      memberId,
      memberEpoch,
      clientId: caller.clientId,
      maxWaitMs: timing.maxWaitMs,
      knownBoundTopics: null,
      subscribedTopics: subscribedTopicNames && { names: [...subscribedTopicNames] },
      ...(rackId === null ? {} : { rackId }),
    });
    return heartbeatResponse(memberId, response, timing);
  },
  errorResponse: (_request, error: ResponseError) => heartbeatErrorResponse(error),
});
