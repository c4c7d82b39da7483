// AdminService.UpdateQueue. It waits for all brokers, also if nothing has changed: an earlier request may not have waited to the end.

import { queueOptionChanges } from '@tidemark/config';
import { queueNotFound } from '@tidemark/controller';
import { isFailure, type Failure } from '@tidemark/core';
import { failureDetail, type UpdateQueueRequestOutput, type UpdateQueueResponse } from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkBacklogLimit } from '../admin/backlog-limit.ts';
import { submitToController } from '../controller-submit.ts';
import { catchUp } from '../linearizable-reads.ts';

export const updateQueue = defineRequest({
  name: 'UpdateQueue',
  allow: { kind: 'resource', operation: 'alter-configs', type: 'group', name: 'queue', error: 'error' },
  async handle(
    context: NodeContext,
    request: UpdateQueueRequestOutput,
    call: ApiCall,
  ): Promise<UpdateQueueResponse> {
    const failed = (await catchUp(context)) ?? (await alter(context, request, call));
    return failed === undefined ? {} : { error: failureDetail(failed) };
  },
});

async function alter(
  context: NodeContext,
  { queue: name, options, validateOnly }: UpdateQueueRequestOutput,
  call: ApiCall,
): Promise<Failure | undefined> {
  if (context.metadata.image.queue(name) === undefined) return queueNotFound(name);
  const changes = queueOptionChanges(options ?? {});
  const command = { type: 'alterQueue', name, changes, validateOnly } as const;
  const response =
    checkBacklogLimit(context, name, changes) ?? (await submitToController(context, call, command, 0));
  if (isFailure(response)) return response;
  return validateOnly ? undefined : waitForBrokersToApply(context, call);
}
