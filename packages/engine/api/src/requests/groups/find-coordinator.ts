// GroupService.FindCoordinator. Any broker can respond. The first call in a cluster creates
// `__consumer_offsets`.

import type { TopicImage } from '@tidemark/controller';
import { coordinatorOf } from '@tidemark/coordinators';
import { isFailure, type Failure } from '@tidemark/core';
import {
  failureDetail,
  type Coordinator,
  type FindCoordinatorRequestOutput,
  type FindCoordinatorResponse,
} from '@tidemark/messages';
import { onGroups } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { clientEndpoint } from '../cluster/metadata-responses.ts';

/** Time to wait for the creation of the topic, in ms. The client retries after that. */
const CREATION_MS = 5_000;

export const findCoordinator = defineRequest({
  name: 'FindCoordinator',
  cost: perEntry,
  allow: onGroups('coordinators', 'describe'),
  async handle(
    context: BrokerContext,
    { groupIds }: FindCoordinatorRequestOutput,
  ): Promise<FindCoordinatorResponse> {
    const topic = await context.offsetsTopic.ensure(CREATION_MS);
    return { coordinators: groupIds.map((groupId) => responseFor(context, topic, groupId)) };
  },
});

function responseFor(context: BrokerContext, topic: TopicImage | Failure, groupId: string): Coordinator {
  const reject = (error: Failure): Coordinator => ({
    groupId,
    error: failureDetail(error),
    nodeId: -1,
    host: '',
    port: -1,
  });
  if (isFailure(topic)) return reject(topic);
  const broker = coordinatorOf(context.metadata.image, topic, groupId);
  if (isFailure(broker)) return reject(broker);
  const endpoint = clientEndpoint(broker, context.listenerName);
  return { groupId, nodeId: broker.id, host: endpoint?.host ?? '', port: endpoint?.port ?? 0 };
}
