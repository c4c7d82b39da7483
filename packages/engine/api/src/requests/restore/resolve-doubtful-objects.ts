// AdminService.ResolveDoubtfulObjects: handles objects in the bucket that another cluster may still need.
// Like a restore, it requires `alter` on the cluster, because no ACL covers objects without a topic.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type ResolveDoubtfulObjectsRequestOutput,
  type ResolveDoubtfulObjectsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { limitWait, NOT_A_BROKER } from './restore-topic.ts';

export const resolveDoubtfulObjects = defineRequest({
  name: 'ResolveDoubtfulObjects',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { requestId, maxWaitMs, ...request }: ResolveDoubtfulObjectsRequestOutput,
  ): Promise<ResolveDoubtfulObjectsResponse> {
    const outcome = isBrokerContext(context)
      ? await context.restores.resolveDoubtfulObjects(requestId, request, limitWait(maxWaitMs))
      : NOT_A_BROKER;
    return isFailure(outcome) ? { error: failureDetail(outcome) } : (outcome ?? { isRunning: true });
  },
});
