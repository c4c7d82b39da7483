// ShareAcknowledge. The last request of a session also releases the records that the member still holds.

import { errorTable } from '@tidemark/core';
import { shareAcknowledge } from '../../messages/share-acknowledge.ts';
import { byTopic, errorCode, serve } from '../../server/handler.ts';
import { leaderEndpoints } from '../leaders.ts';
import { acknowledge, acknowledgedIn, leaderOf, memberOf } from './acknowledgements.ts';
import { partitionError } from '../partition-error.ts';

const NOTHING = { errorCode: 0, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] };

export const shareAcknowledgeHandler = serve(shareAcknowledge, {
  async handle(call, request) {
    const { context, connection, caller, shareSessions } = call;
    const member = await memberOf(call, request);
    const { principal } = caller;
    const session = { ...member, principal, epoch: request.shareSessionEpoch };
    const begun = shareSessions.acknowledge(connection, session);
    if (typeof begun === 'string') return { ...NOTHING, errorCode: errorTable[begun].code };
    const results = await acknowledge(call, member, acknowledgedIn(request));
    if (begun.isFinal) context.sharePartitions.memberGone(member.groupId, member.memberId, 'closed');
    const topics = byTopic(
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
  refuse: (_request, error) => ({
    ...NOTHING,
    errorCode: errorCode(error),
    errorMessage: error.message,
  }),
});
