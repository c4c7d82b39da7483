// ShareAcknowledge. The last request of a session also releases the records that the member still holds.

import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { groupByTopic, errorCode, defineHandler } from '../../server/handler.ts';
import { leaderEndpoints } from '../leaders.ts';
import { acknowledge, acknowledgedPartitions, leaderOf, memberOf } from './acknowledgements.ts';
import { partitionError } from '../partition-error.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, int16, int32, int64, int8, string, struct, uuid } = kafkaTypes;

export const shareAcknowledge = defineApi({
  key: 79,
  name: 'ShareAcknowledge',
  versions: [1, 2],
  flexibleSince: 1,
  request: {
    groupId: string.nullable(),
    memberId: string.nullable(),
    shareSessionEpoch: int32,
    isRenewAck: boolean.since(2),
    topics: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            acknowledgementBatches: array(
              struct({ firstOffset: int64, lastOffset: int64, acknowledgeTypes: array(int8) }),
            ),
          }),
        ),
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable().or(null),
    acquisitionLockTimeoutMs: int32.since(2),
    responses: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: string.nullable().or(null),
            currentLeader: struct({ leaderId: int32, leaderEpoch: int32 }),
          }),
        ),
      }),
    ),
    nodeEndpoints: array(
      struct({ nodeId: int32, host: string, port: int32, rack: string.nullable().or(null) }),
    ),
  },
});

const NOTHING = { errorCode: 0, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] };

export const shareAcknowledgeHandler = defineHandler(shareAcknowledge, {
  async handle(call, request) {
    const { context, connection, caller, shareSessions } = call;
    const member = await memberOf(call, request);
    const { principal } = caller;
    const session = { ...member, principal, epoch: request.shareSessionEpoch };
    const begun = shareSessions.acknowledge(connection, session);
    if (typeof begun === 'string') return { ...NOTHING, errorCode: errorTable[begun].code };
    const results = await acknowledge(call, member, acknowledgedPartitions(request));
    if (begun.isFinal) context.sharePartitions.memberGone(member.groupId, member.memberId, 'closed');
    const topics = groupByTopic(
      results,
      ({ topicId }) => topicId,
      (result) => ({
        partitionIndex: result.partition,
        errorCode: errorCode(partitionError(result, true)),
        errorMessage: result.error?.message ?? null,
        currentLeader: leaderOf(result),
      }),
    );
    return {
      ...NOTHING,
      acquisitionLockTimeoutMs: context.sharePartitions.lockMs(member.groupId),
      responses: topics.map(({ topic, partitions }) => ({ topicId: topic, partitions })),
      nodeEndpoints: leaderEndpoints(context, results),
    };
  },
  errorResponse: (_request, error) => ({
    ...NOTHING,
    errorCode: errorCode(error),
    errorMessage: error.message,
  }),
});
