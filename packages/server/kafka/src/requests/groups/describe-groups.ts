// DescribeGroups.

import { longWork, requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type { GroupDescription } from '@tidemark/messages';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { authorizedOperations, AUTHORIZED_OPERATIONS_OMITTED } from '../authorized-operations.ts';
import { dedupeItems } from '../duplicate-items.ts';
import { requireGroupType } from './consumer-group-describe.ts';

const { array, boolean, bytes, int16, int32, string, struct } = kafkaTypes;

export const describeGroups = defineApi({
  key: 15,
  name: 'DescribeGroups',
  versions: [0, 6],
  flexibleSince: 5,
  request: {
    groups: array(string),
    includeAuthorizedOperations: boolean.since(3),
  },
  response: {
    throttleTimeMs: int32.or(0).since(1),
    groups: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable().or(null).since(6),
        groupId: string,
        groupState: string,
        protocolType: string,
        protocolData: string,
        members: array(
          struct({
            memberId: string,
            groupInstanceId: string.nullable().or(null).since(4),
            clientId: string,
            clientHost: string,
            memberMetadata: bytes,
            memberAssignment: bytes,
          }),
        ),
        authorizedOperations: int32.or(-2147483648).since(3),
      }),
    ),
  },
});

const NO_BYTES = new Uint8Array(0);

function descriptionResponse({ groupId = '', error, ...group }: GroupDescription, version: number) {
  const { state = '', protocolType = '', protocolName = '', members = [] } = group;
  // Before version 6, a group that does not exist is described as dead (KIP-1043).
  const isDead = error?.code === errorTable.GROUP_ID_NOT_FOUND.code;
  // As in Kafka, the protocol and the subscriptions of members are only known when all members have an
  // assignment.
  const isStable = state === 'Stable';
  return {
    errorCode: isDead && version < 6 ? 0 : errorCode(error),
    errorMessage: error?.message ?? null,
    groupId,
    groupState: isDead ? 'Dead' : state,
    protocolType,
    protocolData: isStable ? protocolName : '',
    members: members.map(({ memberId = '', groupInstanceId, clientId = '', clientHost = '', ...member }) => ({
      // Kafka prefixes `clientHost` with a slash, which tools strip.
      memberId,
      clientId,
      clientHost: `/${clientHost}`,
      groupInstanceId: groupInstanceId || null,
      memberMetadata: (isStable ? member.metadata : undefined) ?? NO_BYTES,
      memberAssignment: member.assignment ?? NO_BYTES,
    })),
  };
}

export const describeGroupsHandler = defineHandler(describeGroups, {
  async handle({ run, version, context, caller }, request) {
    const wanted = dedupeItems(request.groups, String);
    const { groups = [] } = await run(requests.describeGroups, { groupIds: wanted.items });
    return {
      groups: await longWork(context, caller).map(wanted.repeat(groups), (described) => {
        const group = descriptionResponse(requireGroupType('classic')(described), version);
        return Object.assign(group, {
          authorizedOperations:
            request.includeAuthorizedOperations && group.errorCode === 0
              ? authorizedOperations(context, caller, 'group', group.groupId)
              : AUTHORIZED_OPERATIONS_OMITTED,
        });
      }),
    };
  },
  errorResponse: ({ groups }, error, version) => ({
    groups: groups.map((groupId) => descriptionResponse({ groupId, error }, version)),
  }),
});
