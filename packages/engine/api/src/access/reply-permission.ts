// A worker writes its reply with its own permissions, to the topic that the request names. Only the broker knows the requester, so it checks that
// topic when the request is written: the requester must be allowed to write there itself, or to read a topic that is meant for replies.

import { decodeUtf8, encodeUtf8, REPLY_TOPIC_HEADER } from '@tidemark/core';
import type { HeaderRule, RecordHeader } from '@tidemark/record';
import type { NodeContext } from '../node-context.ts';
import { authorizationErrorMessage } from './authorization-messages.ts';
import type { Caller } from './caller.ts';

const KEY = encodeUtf8(REPLY_TOPIC_HEADER);

/** Undefined if the caller may do everything. */
export function replyPermission(
  context: Pick<NodeContext, 'authorizer' | 'config' | 'metrics'>,
  caller: Caller,
): HeaderRule | undefined {
  if (!context.authorizer.restricts(caller)) return undefined;
  return {
    keyPrefix: KEY,
    check: (header) => {
      const text = checkReplyTopicAccess(context, caller, header);
      if (text === undefined) return undefined;
      context.metrics.security.rejectedCall('denied');
      return { error: 'TOPIC_AUTHORIZATION_FAILED', text };
    },
  };
}

/** Why the requester may not use this header, as the rest of a sentence about its record. Undefined if it may. */
export function checkReplyTopicAccess(
  { authorizer, config }: Pick<NodeContext, 'authorizer' | 'config'>,
  requester: Caller,
  { key, value }: RecordHeader,
): string | undefined {
  if (key !== REPLY_TOPIC_HEADER || value === null || value.length === 0) return undefined;
  const keywords = config.get('reply.topic.keywords');
  const topic = decodeUtf8(value);
  // Only whole words at either end: a topic such as `auto-reply-rules` holds data.
  const words = topic.split(/[-._]|(?<=[a-z\d])(?=[A-Z])/).map((word) => word.toLowerCase());
  const isForReplies = keywords.some((keyword) => [words[0], words.at(-1)].includes(keyword.toLowerCase()));
  if (isForReplies && authorizer.allows(requester, 'read', 'topic', topic)) return undefined;
  if (authorizer.allows(requester, 'write', 'topic', topic)) return undefined;
  const denied = authorizationErrorMessage(requester, isForReplies ? 'read' : 'write', 'topic', topic);
  const remedy = isForReplies
    ? ''
    : ` Permission to read is enough for a topic whose first or last word is one of reply.topic.keywords (${keywords.join(', ')}).`;
  return `names a topic for replies in the header ${key}, but ${denied}.${remedy}`;
}
