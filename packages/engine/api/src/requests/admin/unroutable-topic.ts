// Authorizes the setting `unroutable.topic.name`. Brokers move every producer's unroutable records to that
// topic, so the client that sets it must be allowed to read the source topic and to write to the target.

import { UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import { failure, type Failure } from '@tidemark/core';
import type { Caller } from '../../access/caller.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { NodeContext } from '../../node-context.ts';

/**
 * Checks the caller's permissions for the target topic `value`, as given in the request. The controller does
 * the remaining validation.
 */
export function checkUnroutableTopic(
  context: NodeContext,
  caller: Caller,
  topic: string,
  value: string | undefined,
): Failure | undefined {
  const target = value?.trim() ?? '';
  if (target === '') return undefined;
  const denied =
    topicPermission(context, caller, 'write')({ topic: target, topicId: '' }) ??
    topicPermission(context, caller, 'read')({ topic, topicId: '' });
  return (
    denied && failure(denied.error, `${denied.message}, which is required to set ${UNROUTABLE_TOPIC_CONFIG}`)
  );
}
