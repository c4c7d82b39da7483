// ConsumerGroupHeartbeat, for the consumer protocol (KIP-848).
//
// Responses wait for a new assignment, as long as the client has no other request on the same connection. So
// members learn of changes at once.

import { requests, configuredHeartbeatMs } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { heartbeatResponse, heartbeatErrorResponse, heartbeatTimingFor } from './heartbeat-responses.ts';

const { array, int16, int32, string, struct, uuid } = kafkaTypes;

export const consumerGroupHeartbeat = defineApi({
  key: 68,
  name: 'ConsumerGroupHeartbeat',
  versions: [0, 1],
  flexibleSince: 0,
  request: {
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    instanceId: string.nullable(),
    rackId: string.nullable(),
    rebalanceTimeoutMs: int32,
    subscribedTopicNames: array(string).nullable(),
    subscribedTopicRegex: string.nullable().or(null).since(1),
    serverAssignor: string.nullable(),
    topicPartitions: array(struct({ topicId: uuid, partitions: array(int32) })).nullable(),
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

export const consumerGroupHeartbeatHandler = defineHandler(consumerGroupHeartbeat, {
  async handle({ run, caller, context, version }, request) {
    const { groupId, memberEpoch, subscribedTopicNames, subscribedTopicRegex, topicPartitions } = request;
    if (groupId === '') throw new TidemarkError('INVALID_REQUEST', "GroupId can't be empty.");
    // Before version 1, the coordinator creates the ID of a new member.
    const memberId =
      version > 0 ? request.memberId : request.memberId || context.groups.newMemberId(caller.clientId);
    const owned = topicPartitions?.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => ({ topic: '', topicId, partition })),
    );
    const timing = heartbeatTimingFor(
      caller.connection?.software.name,
      configuredHeartbeatMs(context, groupId, 'consumer'),
    );
    const response = await run(requests.consumerGroupHeartbeat, {
      groupId,
      memberId,
      memberEpoch,
      clientId: caller.clientId,
      maxWaitMs: timing.maxWaitMs,
      takesOver: false,
      declinedPartitions: null,
      groupInstanceId: request.instanceId ?? '',
      subscribedTopics: subscribedTopicNames && { names: [...subscribedTopicNames] },
      ownedPartitions: owned === undefined ? null : { partitions: owned },
      ...(request.rackId === null ? {} : { rackId: request.rackId }),
      ...(request.rebalanceTimeoutMs < 0 ? {} : { rebalanceTimeoutMs: request.rebalanceTimeoutMs }),
      ...(subscribedTopicRegex === null ? {} : { subscribedPattern: subscribedTopicRegex }),
      ...(request.serverAssignor === null ? {} : { serverAssignor: request.serverAssignor }),
    });
    return heartbeatResponse(memberId, response, timing);
  },
  errorResponse: (_request, error: ResponseError) => heartbeatErrorResponse(error),
});
