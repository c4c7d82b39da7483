// GroupService.DeleteOffsets: deletes a group's offsets for topics that it is not subscribed to.

import {
  failureDetail,
  type DeleteOffsetsRequestOutput,
  type DeleteOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { asked, groupIdOf, offsetPlace, partitionResult } from './group-requests.ts';

export const deleteOffsets = defineRequest({
  name: 'DeleteOffsets',
  allow: allOf(onGroup('delete'), onTopics('partitions', 'read')),
  async handle(
    context: BrokerContext,
    request: DeleteOffsetsRequestOutput,
    call: Call,
  ): Promise<DeleteOffsetsResponse> {
    const response = await asked<'deleteOffsets'>(context, call, {
      type: 'deleteOffsets',
      groupId: groupIdOf(request.groupId),
      partitions: request.partitions.map(offsetPlace),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return { results: response.partitions.map((each) => partitionResult(each, each.outcome)) };
  },
});
