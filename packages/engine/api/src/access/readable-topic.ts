// `access.mode` for requests that return the content of records. Fetches are checked at each read of the partition instead.

import type { Failure, TopicId } from '@tidemark/core';
import { checkAccessMode } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';

/** Call this after the ACLs, because the error shows that the topic exists. */
export function checkReadableTopic(
  { metadata: { image } }: Pick<NodeContext, 'metadata'>,
  { topic = '', topicId }: { readonly topic?: string | undefined; readonly topicId: TopicId | undefined },
): Failure | undefined {
  return checkAccessMode(topicId === undefined ? image.topicByName(topic) : image.topicById(topicId), 'read');
}
