// Brokers move the unroutable records of all producers. To choose the target, a client must be allowed to do that itself.

import { UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import { failure, type Failure } from '@tidemark/core';
import type { Caller } from '../../access/caller.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { NodeContext } from '../../node-context.ts';

/** `value`: that of `unroutable.topic.name` in the request. The controller checks the rest. */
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
