// AdminService.RemoveQueue: deletes a queue. The request waits until all brokers have applied the deletion,
// because a lagging broker would tell a client that declares the queue again that it still exists.

import { queueNotFound, type QueueImage } from '@tidemark/controller';
import { deadLetterTopicName, failure, isFailure, jobEventsTopicName, type Failure } from '@tidemark/core';
import { failureDetail, type RemoveQueueRequestOutput, type RemoveQueueResponse } from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { authorizationErrorMessage } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { submitFollowUp, submitToController } from '../controller-submit.ts';
import { catchUp } from '../linearizable-reads.ts';
import { chargeMutations, onQueue } from './queue-requests.ts';

export const removeQueue = defineRequest({
  name: 'RemoveQueue',
  cost: perEntry,
  allow: onQueue('delete'),
  async handle(
    context: NodeContext,
    request: RemoveQueueRequestOutput,
    call: ApiCall,
  ): Promise<RemoveQueueResponse> {
    const failed = (await catchUp(context)) ?? (await remove(context, request, call));
    return failed === undefined ? {} : { error: failureDetail(failed) };
  },
});

async function remove(
  context: NodeContext,
  { queue: name, queueId }: RemoveQueueRequestOutput,
  call: ApiCall,
): Promise<Failure | undefined> {
  const { image } = context.metadata;
  const queue = image.queue(name);
  if (queue === undefined || ![queue.id, ''].includes(queueId)) return queueNotFound(name);
  const response =
    checkNotDenied(context, call.caller, name) ??
    chargeMutations(context, call.caller, image.topicByName(name)!.partitions.length + 2) ??
    (await submitToController(context, call, { type: 'deleteQueue', name, id: queue.id }, 0));
  if (isFailure(response)) return response;
  // Errors of the remaining steps are ignored: the queue is already deleted, so a retry by the client would
  // only fail to find it.
  await waitForBrokersToApply(context, call);
  await removeGroup(context, queue, call);
  return undefined;
}

/**
 * Returns an error if an ACL explicitly denies deleting the queue's dead-letter topic or event log.
 * Otherwise, permission to delete the queue covers both.
 */
function checkNotDenied(
  { authorizer, metadata }: NodeContext,
  caller: Caller,
  queue: string,
): Failure | undefined {
  const denied = [deadLetterTopicName(queue), jobEventsTopicName(queue)].find(
    (topic) =>
      metadata.image.topicByName(topic) !== undefined &&
      authorizer.explain(caller, 'delete', 'topic', topic).reason === 'denied-by-acl',
  );
  if (denied === undefined) return undefined;
  return failure('TOPIC_AUTHORIZATION_FAILED', authorizationErrorMessage(caller, 'delete', 'topic', denied));
}

/**
 * Tries to delete the queue's share group and its bindings. If workers are still running, the group remains
 * but gets no records, and its coordinator deletes it and the bindings after the workers have left. A
 * coordinator that is not available now deletes the group when it has loaded it.
 */
async function removeGroup(context: NodeContext, { name, id }: QueueImage, call: ApiCall): Promise<void> {
  if (!isBrokerContext(context) || (await context.removeQueueGroup({ name, id })) !== undefined) return;
  // The client cannot repeat this step, so it also runs if the client has left.
  if (context.metadata.image.boundTopics(name).length > 0)
    await submitFollowUp(context, call, { type: 'deleteGroupBindings', groupId: name });
}
