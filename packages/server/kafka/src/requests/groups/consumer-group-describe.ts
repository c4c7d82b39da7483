// ConsumerGroupDescribe: groups with the consumer protocol (KIP-848).

import { longWork, requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import {
  errorDetail,
  type DescribedMember,
  type GroupDescription,
  type GroupPartition,
  type ResponseError,
} from '@tidemark/messages';
import { defineHandler, errorCode, groupByTopic, type KafkaCall } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { authorizedOperations, AUTHORIZED_OPERATIONS_OMITTED } from '../authorized-operations.ts';
import { dedupeItems } from '../duplicate-items.ts';

const { array, boolean, int16, int32, int8, string, struct, uuid } = kafkaTypes;

export const consumerGroupDescribe = defineApi({
  key: 69,
  name: 'ConsumerGroupDescribe',
  versions: [0, 1],
  flexibleSince: 0,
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
            instanceId: string.nullable().or(null),
            rackId: string.nullable().or(null),
            memberEpoch: int32,
            clientId: string,
            clientHost: string,
            subscribedTopicNames: array(string),
            subscribedTopicRegex: string.nullable().or(null),
            assignment: struct({
              topicPartitions: array(struct({ topicId: uuid, topicName: string, partitions: array(int32) })),
            }),
            targetAssignment: struct({
              topicPartitions: array(struct({ topicId: uuid, topicName: string, partitions: array(int32) })),
            }),
            memberType: int8.or(-1).since(1),
          }),
        ),
        authorizedOperations: int32.or(-2147483648),
      }),
    ),
  },
});

const CLASSIC_MEMBER = 0;
const CONSUMER_MEMBER = 1;

export function assignmentResponse(partitions: readonly GroupPartition[] = []) {
  const topics = groupByTopic(
    partitions,
    ({ topicId = '' }) => topicId,
    ({ partition = 0 }) => partition,
  );
  return {
    topicPartitions: topics.map(({ topic, first, partitions: indexes }) => ({
      topicId: topic,
      topicName: first.topic ?? '',
      partitions: indexes,
    })),
  };
}

function memberResponse({ memberId = '', clientId = '', clientHost = '', ...member }: DescribedMember) {
  const { memberEpoch = 0, rackId, subscribedTopics, subscribedPattern, classic } = member.consumer ?? {};
  return {
    // Kafka prefixes `clientHost` with a slash, which tools strip.
    memberId,
    memberEpoch,
    clientId,
    clientHost: `/${clientHost}`,
    instanceId: member.groupInstanceId || null,
    rackId: rackId || null,
    subscribedTopicNames: subscribedTopics ?? [],
    subscribedTopicRegex: subscribedPattern ?? '',
    assignment: assignmentResponse(member.consumer?.assigned),
    targetAssignment: assignmentResponse(member.consumer?.target),
    memberType: classic === true ? CLASSIC_MEMBER : CONSUMER_MEMBER,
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
    // The protocol has no order, but Kafka's test of this request expects the newer of two members first.
    members: (group.members ?? []).map(memberResponse).reverse(),
  };
}

/**
 * Replaces the description of a group that is not of the `wanted` type with GROUP_ID_NOT_FOUND. Each group
 * type has its own describe request, and after this error clients try the request for the next type.
 */
export const requireGroupType =
  (wanted: 'classic' | 'consumer' | 'share') =>
  (group: GroupDescription): GroupDescription => {
    const { groupId = '', error, type } = group;
    if (groupId === '' && wanted !== 'classic' && error?.name !== 'GROUP_AUTHORIZATION_FAILED') {
      return { groupId, error: errorDetail('INVALID_GROUP_ID', 'only classic groups can have an empty ID') };
    }
    if (error != null || type === wanted) return group;
    return {
      groupId,
      error: errorDetail('GROUP_ID_NOT_FOUND', `Group ${groupId} is not a ${wanted} group.`),
    };
  };

interface DescribeRequest {
  readonly groupIds: readonly string[];
  readonly includeAuthorizedOperations: boolean;
}

/**
 * Returns the handler that ConsumerGroupDescribe and ShareGroupDescribe have in common. `toResponse` converts
 * one group.
 */
export const describeGroupsOfType = <Group>(
  type: 'consumer' | 'share',
  toResponse: (group: GroupDescription) => Group,
) => ({
  async handle(
    { run, context, caller }: KafkaCall,
    { groupIds, includeAuthorizedOperations }: DescribeRequest,
  ) {
    const wanted = dedupeItems(groupIds, String);
    const { groups = [] } = await run(requests.describeGroups, { groupIds: wanted.items });
    const work = longWork(context, caller);
    const responses: (Group & { readonly authorizedOperations: number })[] = [];
    for (const group of wanted.repeat(groups).map(requireGroupType(type))) {
      // One group can have thousands of members and partitions.
      const wait = responses.length === 0 ? undefined : work.pause();
      if (wait !== undefined) await wait;
      responses.push({
        authorizedOperations:
          includeAuthorizedOperations && group.error == null
            ? authorizedOperations(context, caller, 'group', group.groupId ?? '')
            : AUTHORIZED_OPERATIONS_OMITTED,
        ...toResponse(group),
      });
    }
    return { groups: responses };
  },
  errorResponse: ({ groupIds }: DescribeRequest, error: ResponseError) => ({
    groups: groupIds.map((groupId) => toResponse({ groupId, error })),
  }),
});

export const consumerGroupDescribeHandler = defineHandler(
  consumerGroupDescribe,
  describeGroupsOfType('consumer', groupResponse),
);
