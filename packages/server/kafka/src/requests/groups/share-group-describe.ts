// ShareGroupDescribe: share groups (KIP-932).

import { kafkaTypes } from '@tidemark/codec';
import type { DescribedMember, GroupDescription } from '@tidemark/messages';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { assignmentResponse, describeGroupsOfType } from './consumer-group-describe.ts';

const { array, boolean, int16, int32, string, struct, uuid } = kafkaTypes;

export const shareGroupDescribe = defineApi({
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

function memberResponse({ memberId = '', clientId = '', clientHost = '', consumer }: DescribedMember) {
  const { memberEpoch = 0, rackId, subscribedTopics = [], assigned } = consumer ?? {};
  return {
    // Kafka prefixes `clientHost` with a slash, which tools strip.
    memberId,
    memberEpoch,
    clientId,
    clientHost: `/${clientHost}`,
    rackId: rackId || null,
    subscribedTopicNames: subscribedTopics,
    assignment: assignmentResponse(assigned),
  };
}

function groupResponse({ groupId = '', error, ...group }: GroupDescription) {
  return {
    groupId,
    errorCode: errorCode(error),
    errorMessage: error?.message ?? null,
    groupState: group.state ?? '',
    groupEpoch: group.generationId ?? 0,
    assignmentEpoch: group.assignmentEpoch ?? 0,
    assignorName: group.protocolName ?? '',
    members: (group.members ?? []).map(memberResponse),
  };
}

export const shareGroupDescribeHandler = defineHandler(
  shareGroupDescribe,
  describeGroupsOfType('share', groupResponse),
);
