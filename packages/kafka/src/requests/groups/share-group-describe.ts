// ShareGroupDescribe: share groups (KIP-932).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import type { DescribedMember, GroupDescription } from '@tidemark/messages';
import { errorCode, serve } from '../../server/handler.ts';
import { authorizedOperations, NOT_ASKED } from '../authorized-operations.ts';
import { assignmentAnswer, ofType } from './consumer-group-describe.ts';
import { distinct } from '../repeats.ts';
import { api } from '../../wire/api.ts';

const { array, boolean, int16, int32, string, struct, uuid } = kafkaTypes;

export const shareGroupDescribe = api({
  key: 77,
  name: 'ShareGroupDescribe',
  versions: [1, 1],
  flexibleSince: 1,
  request: {
    groupIds: array(string),
    includeAuthorizedOperations: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    groups: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable().or(null),
        groupId: string,
        groupState: string,
        groupEpoch: int32,
        assignmentEpoch: int32,
        assignorName: string,
        members: array(
          struct({
            memberId: string,
            rackId: string.nullable().or(null),
            memberEpoch: int32,
            clientId: string,
            clientHost: string,
            subscribedTopicNames: array(string),
            assignment: struct({
              topicPartitions: array(struct({ topicId: uuid, topicName: string, partitions: array(int32) })),
            }),
          }),
        ),
        authorizedOperations: int32.or(-2147483648),
      }),
    ),
  },
});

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
