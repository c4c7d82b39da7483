// AdminService.RestoreCluster: restores the cluster from a backup. A restore creates users and ACLs, so it
// requires `alter` on the cluster, as changing them directly does.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type RestoreClusterRequestOutput,
  type RestoreClusterResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { limitWait, NOT_A_BROKER } from './restore-topic.ts';

export const restoreCluster = defineRequest({
  name: 'RestoreCluster',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { requestId, maxWaitMs, ...request }: RestoreClusterRequestOutput,
  ): Promise<RestoreClusterResponse> {
    const outcome = isBrokerContext(context)
      ? await context.backups.restore(requestId, request, limitWait(maxWaitMs))
      : NOT_A_BROKER;
    return isFailure(outcome) ? { error: failureDetail(outcome) } : (outcome ?? { result: 'running' });
  },
});
