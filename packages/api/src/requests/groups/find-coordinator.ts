// GroupService.FindCoordinator. Any broker can respond. The first call in a cluster creates `__consumer_offsets`.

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
import type { BrokerContext } from '../../node.ts';
import { defineRequest } from '../../request.ts';
import { clientEndpoint } from '../cluster/metadata-answers.ts';

/** Time to wait for the creation of the topic, in ms. The client retries after that. */
const CREATION_MS = 5_000;

export const findCoordinator = defineRequest({
  name: 'FindCoordinator',
  allow: onGroups('coordinators', 'describe'),
  async handle(
    context: BrokerContext,
    { groupIds }: FindCoordinatorRequestOutput,
  ): Promise<FindCoordinatorResponse> {
    const topic = await context.offsetsTopic.ensure(CREATION_MS);
    return { coordinators: groupIds.map((groupId) => answerFor(context, topic, groupId)) };
  },
});

function answerFor(context: BrokerContext, topic: TopicImage | Failure, groupId: string): Coordinator {
  const refuse = (refused: Failure): Coordinator => ({
    groupId,
    error: failureDetail(refused),
    nodeId: -1,
    host: '',
    port: -1,
  });
  if (isFailure(topic)) return refuse(topic);
  const broker = coordinatorOf(context.metadata.image, topic, groupId);
  if (isFailure(broker)) return refuse(broker);
  const endpoint = clientEndpoint(broker, context.listenerName);
  return { groupId, nodeId: broker.id, host: endpoint?.host ?? '', port: endpoint?.port ?? 0 };
}
