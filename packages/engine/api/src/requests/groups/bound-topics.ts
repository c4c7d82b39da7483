// Tells the members of a share group to which topics the group is bound, with the heartbeats that they send
// anyway.

import type { BoundTopicsOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import type { NodeContext } from '../../node-context.ts';

/**
 * Returns the topics to which the group is bound, or undefined if they equal the list that the member already
 * knows.
 */
export function changedBoundTopics(
  { authorizer, metadata }: Pick<NodeContext, 'authorizer' | 'metadata'>,
  caller: Caller,
  groupId: string,
  known: BoundTopicsOutput,
): BoundTopicsOutput | undefined {
  const bound = metadata.image.boundTopics(groupId);
  const topics = bound
    .filter(({ name }) => authorizer.allows(caller, 'describe', 'topic', name))
    .map(({ name, id }) => ({ topic: name, topicId: id }));
  const unauthorizedCount = bound.length - topics.length;
  const isKnown =
    unauthorizedCount === known.unauthorizedCount &&
    topics.length === known.topics.length &&
    topics.every(({ topicId }, at) => topicId === known.topics[at]!.topicId);
  return isKnown ? undefined : { topics, unauthorizedCount };
}
