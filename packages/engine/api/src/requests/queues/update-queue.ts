// AdminService.UpdateQueue: changes a queue's options. The request waits until all brokers have applied them,
// even if nothing has changed, because an earlier request may have made the same change without finishing
// that wait.

import { sleep } from '@tidemark/async';
import { queueOptionChanges } from '@tidemark/config';
import { queueNotFound } from '@tidemark/controller';
import { isFailure, MAX_PREFETCHED_MS, type Failure } from '@tidemark/core';
import { failureDetail, type UpdateQueueRequestOutput, type UpdateQueueResponse } from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkBacklogLimit } from '../admin/backlog-limit.ts';
import { submitToController } from '../controller-submit.ts';
import { catchUp } from '../linearizable-reads.ts';

export const updateQueue = defineRequest({
  name: 'UpdateQueue',
  cost: perEntry,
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
  if (validateOnly) return undefined;
  const unapplied = await waitForBrokersToApply(context, call);
  // After a pause, wait until prefetched jobs have expired. A disconnected worker is not notified of the
  // pause, and could otherwise start them after this request has returned.
  if (unapplied === undefined && options?.paused === true) await sleep(context.clock, MAX_PREFETCHED_MS);
  return unapplied;
}
