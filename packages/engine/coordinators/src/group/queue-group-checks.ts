// Keeps a new queue from taking over a group that reads other topics, whose members would then get no more
// records. The controller cannot check this, because only the coordinator of a group knows what the group
// reads.

import { text } from '@tidemark/codec';
import { adoptionRequired, hasOnlyPlaceholder } from '@tidemark/controller';
import { OFFSETS_TOPIC, type Failure } from '@tidemark/core';
import type { GroupId } from '@tidemark/group';
import { requestKinds } from '@tidemark/quorum';
import { batchedCalls, type CallContext } from '@tidemark/replica';
import type { GroupCoordinator } from './group-coordinator.ts';

interface Options extends CallContext {
  readonly groups: Pick<GroupCoordinator, 'describe' | 'membersByTopic'>;
}

/** Resolves with INVALID_CONFIG if the group with this name is in use. All other errors are transient. */
export type CheckQueueGroup = (name: string) => Promise<Failure | undefined>;

const TIMEOUT_MS = 2_000;

export function queueGroupChecks(options: Options): CheckQueueGroup {
  const calls = batchedCalls(options, {
    kind: requestKinds.queueGroupChecks,
    timeoutMs: TIMEOUT_MS,
    request: text,
    handle: (names) => Promise.resolve(names.map((name) => checkHere(options, name as GroupId))),
  });
  return async (name) =>
    options.image().topicByName(OFFSETS_TOPIC) && calls.callCoordinator(OFFSETS_TOPIC, name, name);
}

function checkHere({ groups, image }: Options, groupId: GroupId): Failure | undefined {
  // If the queue already exists, its group may read other topics: another process may have just created the
  // queue and bound it to them.
  if (image().queue(groupId) !== undefined) return undefined;
  const described = groups.describe(groupId);
  if (!described.ok) return described.error === 'GROUP_ID_NOT_FOUND' ? undefined : described;
  // Two kinds of topics do not count. The queue's own topic is ignored, because workers can start before
  // their queue exists. Topics with only a placeholder binding are ignored, because a deleted queue leaves
  // such bindings, and its workers can still be running.
  const readsOthers = [...(groups.membersByTopic(groupId)?.keys() ?? [])].some((name) => {
    const topic = image().topicByName(name);
    return name !== groupId && topic !== undefined && !hasOnlyPlaceholder(image(), topic.id, groupId);
  });
  return readsOthers
    ? adoptionRequired(groupId, `the group ${groupId} already reads other topics`)
    : undefined;
}
