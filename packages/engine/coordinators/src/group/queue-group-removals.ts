// Lets any broker delete the share group of a deleted queue. Until then, the group only takes memory: the
// next queue with its name can use it.

import { struct, text } from '@tidemark/codec';
import { failure, OFFSETS_TOPIC, type Failure } from '@tidemark/core';
import type { GroupId } from '@tidemark/group';
import { requestKinds } from '@tidemark/quorum';
import { batchedCalls, type CallContext } from '@tidemark/replica';
import type { GroupCoordinator } from './group-coordinator.ts';

interface Options extends CallContext {
  readonly groups: Pick<GroupCoordinator, 'describe' | 'send'>;
}

interface DeletedQueue {
  readonly name: string;
  readonly id: string;
}

/** Resolves with undefined if no group has the name any more. NON_EMPTY_GROUP while workers run. */
export type RemoveQueueGroup = (queue: DeletedQueue) => Promise<Failure | undefined>;

const TIMEOUT_MS = 5_000;

export function queueGroupRemovals(options: Options): RemoveQueueGroup {
  const calls = batchedCalls(options, {
    kind: requestKinds.queueGroupRemovals,
    timeoutMs: TIMEOUT_MS,
    request: struct<DeletedQueue>({ name: text, id: text }),
    handle: (queues) => Promise.all(queues.map((queue) => removeHere(options, queue))),
  });
  return async (queue) =>
    options.image().topicByName(OFFSETS_TOPIC) && calls.callCoordinator(OFFSETS_TOPIC, queue.name, queue);
}

async function removeHere(
  { groups, image }: Options,
  { name, id }: DeletedQueue,
): Promise<Failure | undefined> {
  const groupId = name as GroupId;
  const described = groups.describe(groupId);
  if (!described.ok) return described.error === 'GROUP_ID_NOT_FOUND' ? undefined : described;
  // Keep the group if it is not a share group, or if a new queue has the same name. Deleting the new queue's
  // group would make its finished jobs run again.
  if (described.group.type !== 'share' || (image().queue(name)?.id ?? id) !== id)
    return failure('NON_EMPTY_GROUP', `group ${name} does not belong to the deleted queue`);
  const response = await groups.send<'deleteGroup'>({ type: 'deleteGroup', groupId }).response;
  return response.ok ? undefined : response;
}
