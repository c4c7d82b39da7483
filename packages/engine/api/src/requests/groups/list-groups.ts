// GroupService.ListGroups: lists the groups that this broker coordinates.

import { failure } from '@tidemark/core';
import type { ConsumerGroupState, ClassicGroupStateName } from '@tidemark/group';
import { failureDetail, type ListGroupsRequestOutput, type ListGroupsResponse } from '@tidemark/messages';
import { listingOf } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

const STATES: readonly (ClassicGroupStateName | ConsumerGroupState)[] = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Assigning',
  'Reconciling',
  'Stable',
  'Dead',
];

export const listGroups = defineRequest({
  name: 'ListGroups',
  cost: listingOf('groups'),
  allow: { kind: 'filter', response: 'groups', type: 'group', name: 'groupId', orCluster: 'describe' },
  handle({ groups }: BrokerContext, { states }: ListGroupsRequestOutput): ListGroupsResponse {
    const unknown = states.find((state) => !(STATES as readonly string[]).includes(state));
    if (unknown !== undefined) {
      const message = `${JSON.stringify(unknown.slice(0, 64))} is not a group state: use ${STATES.join(', ')}`;
      return { error: failureDetail(failure('INVALID_REQUEST', message)) };
    }
    const wanted = new Set(states);
    const listed = groups.list();
    const failed = listed.failure ?? groups.offlineFailure();
    return {
      error: failed === undefined ? null : failureDetail(failed),
      groups: listed.groups.filter(({ state }) => wanted.size === 0 || wanted.has(state)),
    };
  },
});
