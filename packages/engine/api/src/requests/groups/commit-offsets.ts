// GroupService.CommitOffsets.

import type { PartitionIndex } from '@tidemark/core';
import type { Generation } from '@tidemark/group';
import {
  errorDetail,
  failureDetail,
  type CommitOffsetsRequestOutput,
  type CommitOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import {
  checkNotQueue,
  callGroupCoordinator,
  groupIdOf,
  instanceIdOf,
  memberIdOf,
  partitionResult,
  topicIdOf,
} from './group-requests.ts';

interface Request extends CommitOffsetsRequestOutput {
  /**
   * Rejects members with the consumer protocol (KIP-848), because the client would not understand their
   * errors.
   */
  readonly isClassicOnly?: boolean;
}

export const commitOffsets = defineRequest({
  name: 'CommitOffsets',
  cost: perEntry,
  allow: allOf(onGroup('read'), onTopics('offsets', 'read')),
  async handle(context: BrokerContext, request: Request, call: ApiCall): Promise<CommitOffsetsResponse> {
    if (request.isClassicOnly === true && context.groups.hasEpoch(request.groupId, request.memberId)) {
      return {
        error: errorDetail('UNSUPPORTED_VERSION', 'members with the new group protocol need OffsetCommit 9'),
      };
    }
    const taken = checkNotQueue(context, request.groupId, 'INVALID_GROUP_ID');
    if (taken !== undefined) return { error: failureDetail(taken) };
    const response = await callGroupCoordinator<'commitOffsets'>(context, call, {
      type: 'commitOffsets',
      groupId: groupIdOf(request.groupId),
      memberId: memberIdOf(request.memberId),
      instanceId: instanceIdOf(request.groupInstanceId),
      generation: request.generationId as Generation,
      isForwardOnly: request.forwardOnly,
      ifAbsent: request.ifAbsent,
      retentionMs: request.retentionMs,
      offsets: request.offsets.map(({ topic, topicId, partition, offset, leaderEpoch, metadata }) => ({
        topic,
        topicId: topicIdOf(topicId),
        partition: partition as PartitionIndex,
        offset,
        leaderEpoch: leaderEpoch ?? -1,
        metadata,
      })),
    });
    if (!response.ok) return { error: failureDetail(response) };
    const { connection } = call.caller;
    // Treat a Kafka client that commits without a member ID as a standalone consumer. It could also be an
    // admin client, but Kafka's protocol lacks the RefreshOffsets request by which the two are otherwise told
    // apart.
    if (request.memberId === '' && connection?.endpoint.protocol === 'kafka')
      connection.addStandaloneUse(request.groupId, context.clock.monotonicMs());
    return {
      results: request.offsets.map((offset, at) => partitionResult(offset, response.partitions[at]!.outcome)),
    };
  },
});
