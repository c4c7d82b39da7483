// GroupService.RefreshOffsets: prevents the expiry of offsets while a consumer reads partitions without being
// a member of the group.

import {
  failureDetail,
  type RefreshOffsetsRequestOutput,
  type RefreshOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callGroupCoordinator, groupIdOf, toOffsetPartition, partitionResult } from './group-requests.ts';

export const refreshOffsets = defineRequest({
  name: 'RefreshOffsets',
  cost: perEntry,
  allow: allOf(onGroup('read'), onTopics('partitions', 'read')),
  async handle(
    context: BrokerContext,
    request: RefreshOffsetsRequestOutput,
    call: ApiCall,
  ): Promise<RefreshOffsetsResponse> {
    const response = await callGroupCoordinator<'refreshOffsets'>(context, call, {
      type: 'refreshOffsets',
      groupId: groupIdOf(request.groupId),
      partitions: request.partitions.map(toOffsetPartition),
    });
    if (!response.ok) return { error: failureDetail(response) };
    call.caller.connection?.addStandaloneUse(request.groupId, context.clock.monotonicMs());
    return {
      results: response.partitions.map((each) => partitionResult(each, each.outcome)),
      refreshAfterMs: context.groups.offsetRefreshIntervalMs,
    };
  },
});
