// ShareGroupDescribe: share groups (KIP-932).

import { requests } from '@tidemark/api';
import type { DescribedMember, GroupDescription } from '@tidemark/messages';
import { shareGroupDescribe } from '../../messages/share-group-describe.ts';
import { errorCode, serve } from '../../server/handler.ts';
import { authorizedOperations, NOT_ASKED } from '../authorized-operations.ts';
import { assignmentAnswer, ofType } from './consumer-group-describe.ts';
import { distinct } from '../repeats.ts';

function memberAnswer({ memberId = '', clientId = '', clientHost = '', consumer }: DescribedMember) {
  const { memberEpoch = 0, rackId, subscribedTopics = [], assigned } = consumer ?? {};
  return {
    // Kafka has a slash before the address, which tools remove.
    memberId,
    memberEpoch,
    clientId,
    clientHost: `/${clientHost}`,
    rackId: rackId || null,
    subscribedTopicNames: subscribedTopics,
    assignment: assignmentAnswer(assigned),
  };
}

function groupAnswer({ groupId = '', error, ...group }: GroupDescription) {
  return {
    groupId,
    errorCode: errorCode(error),
    errorMessage: error?.message ?? null,
    groupState: group.state ?? '',
    groupEpoch: group.generationId ?? 0,
    assignmentEpoch: group.assignmentEpoch ?? 0,
    assignorName: group.protocolName ?? '',
    members: (group.members ?? []).map(memberAnswer),
  };
}

export const shareGroupDescribeHandler = serve(shareGroupDescribe, {
  async handle({ run, context, caller }, { groupIds, includeAuthorizedOperations }) {
    const wanted = distinct(groupIds, String);
    const { groups = [] } = await run(requests.describeGroups, { groupIds: wanted.items });
    return {
      groups: wanted
        .repeat(groups)
        .map(ofType('share'))
        .map((group) => ({
          ...groupAnswer(group),
          authorizedOperations:
            includeAuthorizedOperations && group.error == null
              ? authorizedOperations(context, caller, 'group', group.groupId ?? '')
              : NOT_ASKED,
        })),
    };
  },
  refuse: ({ groupIds }, error) => ({ groups: groupIds.map((groupId) => groupAnswer({ groupId, error })) }),
});
