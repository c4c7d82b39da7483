// AdminService.RestoreTopic. It gives access to any topic in the bucket, so it needs the same permission as a
// change of ACLs.

import { failure, isFailure } from '@tidemark/core';
import { failureDetail, type RestoreTopicRequestOutput, type RestoreTopicResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

const MAX_WAIT_MS = 10_000;

export const limitWait = (maxWaitMs: number): number => Math.min(Math.max(maxWaitMs, 1), MAX_WAIT_MS);

export const NOT_A_BROKER = failure(
  'INVALID_REQUEST',
  'Controllers do not read the bucket. Send the request to a broker.',
);

export const restoreTopic = defineRequest({
  name: 'RestoreTopic',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { maxWaitMs, ...request }: RestoreTopicRequestOutput,
  ): Promise<RestoreTopicResponse> {
    if (!isBrokerContext(context)) return { error: failureDetail(NOT_A_BROKER) };
    const outcome = await context.restores.restore(
      request.requestId,
      request,
      limitWait(maxWaitMs),
      context.backups,
    );
    return isFailure(outcome) ? { error: failureDetail(outcome) } : (outcome ?? { result: 'running' });
  },
});
