// Enforces the topic setting `access.mode` for requests that return the content of records. Fetches do not
// use this check, because they are checked at each read of the partition.

import type { Failure, TopicId } from '@tidemark/core';
import { checkAccessMode } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';

/**
 * Returns an error if the topic's `access.mode` forbids reads. Check the ACLs first, because this error
 * reveals that the topic exists.
 */
export function checkReadableTopic(
  { metadata: { image } }: Pick<NodeContext, 'metadata'>,
  { topic = '', topicId }: { readonly topic?: string | undefined; readonly topicId: TopicId | undefined },
): Failure | undefined {
  return checkAccessMode(topicId === undefined ? image.topicByName(topic) : image.topicById(topicId), 'read');
}
