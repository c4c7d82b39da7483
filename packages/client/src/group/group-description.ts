// Queries the coordinator of a group for its state.
import { TidemarkError } from '@tidemark/core';
import { groupService } from '@tidemark/grpc';
import type { GroupDescriptionOutput } from '@tidemark/messages';
import type { CoordinatorCaller, CoordinatorCallOptions } from './coordinator-calls.ts';

/**
 * Describes one group. Retriable errors are retried by `CoordinatorCalls.call`; any other error of the group
 * is returned in the `error` field.
 */
export function fetchGroupDescription(
  calls: CoordinatorCaller,
  groupId: string,
  options: CoordinatorCallOptions,
): Promise<GroupDescriptionOutput> {
  const method = {
    ...groupService.DescribeGroups,
    // Unwrap the single group, so that its error counts as the error of the call.
    responseDeserialize: (bytes: Buffer): GroupDescriptionOutput => {
      const [group] = groupService.DescribeGroups.responseDeserialize(bytes).groups;
      if (group === undefined) throw new TidemarkError('UNKNOWN_SERVER_ERROR', 'the response is empty');
      return group;
    },
  };
  return calls.call(method, () => ({ groupIds: [groupId] }), options);
}
