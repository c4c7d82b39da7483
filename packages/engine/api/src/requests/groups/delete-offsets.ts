// GroupService.DeleteOffsets: deletes a group's offsets for topics that it is not subscribed to.

import {
  failureDetail,
  type DeleteOffsetsRequestOutput,
  type DeleteOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callGroupCoordinator, groupIdOf, toOffsetPartition, partitionResult } from './group-requests.ts';

export const deleteOffsets = defineRequest({
  name: 'DeleteOffsets',
  cost: perEntry,
  allow: allOf(onGroup('delete'), onTopics('partitions', 'read')),
  async handle(
    context: BrokerContext,
    request: DeleteOffsetsRequestOutput,
    call: ApiCall,
  ): Promise<DeleteOffsetsResponse> {
    const response = await callGroupCoordinator<'deleteOffsets'>(context, call, {
      type: 'deleteOffsets',
      groupId: groupIdOf(request.groupId),
      partitions: request.partitions.map(toOffsetPartition),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return { results: response.partitions.map((each) => partitionResult(each, each.outcome)) };
  },
});
