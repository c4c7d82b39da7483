// GroupService.DescribeBindings. It leaves out the groups and topics that the caller may not describe.

import type { GroupBindings } from '@tidemark/controller';
import type { Binding, DescribeBindingsRequestOutput, DescribeBindingsResponse } from '@tidemark/messages';
import { allOf, allowAuthenticated, onGroup } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';

export const describeBindings = defineRequest({
  name: 'DescribeBindings',
  cost: perEntry,
  allow: allOf(
    { ...onGroup('describe'), ifUnnamed: allowAuthenticated },
    { kind: 'filter', type: 'group', response: 'groups', name: 'groupId' },
    { kind: 'filter', type: 'topic', response: 'groups', name: 'topic' },
  ),
  async handle(
    context: BrokerContext,
    request: DescribeBindingsRequestOutput,
  ): Promise<DescribeBindingsResponse> {
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const { image } = context.metadata;
    const groupIds = request.groupId === '' ? image.boundGroups().toSorted() : [request.groupId];
    const groups = groupIds.flatMap((groupId) =>
      image
        .boundTopics(groupId)
        .filter(({ name }) => request.topic === '' || name === request.topic)
        .sort((one, other) => (one.name < other.name ? -1 : 1))
        .map(({ id, name }) => ({
          groupId,
          topic: name,
          bindings: described(image.bindings(id)!.get(groupId)!),
        })),
    );
    return { groups };
  },
});

/**
 * Returns the active bindings in creation order. Sorting by ID gives that order, because a binding's ID is
 * its offset in the metadata log.
 */
const described = (bindings: GroupBindings): Binding[] =>
  [...bindings.entries()]
    .filter(([, { removedBy }]) => removedBy === undefined)
    .sort(([one], [other]) => Number(one) - Number(other))
    .map(([, { type, expression }]) => ({ type, expression }));
