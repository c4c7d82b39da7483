// A worker writes its reply with its own permissions, to the topic that the request names. Only the broker knows the requester, so it checks that
// topic when the request is written: the requester must be allowed to write there itself, or to read a topic that is meant for replies.

import { decodeUtf8, encodeUtf8, REPLY_TOPIC_HEADER } from '@tidemark/core';
import type { HeaderRule } from '@tidemark/record';
import type { NodeContext } from '../node.ts';
import { openToAll } from './authorizer.ts';
import type { Caller } from './caller.ts';
import { refusalText } from './refusal-text.ts';

const KEY = encodeUtf8(REPLY_TOPIC_HEADER);

/** Undefined without an authorizer. */
export function replyPermission(
  { authorizer, config, metrics }: Pick<NodeContext, 'authorizer' | 'config' | 'metrics'>,
  caller: Caller,
): HeaderRule | undefined {
  if (authorizer === openToAll) return undefined;
  const keywords = config.get('reply.topic.keywords');
  return {
    keyPrefix: KEY,
    check: ({ key, value }) => {
      if (key !== REPLY_TOPIC_HEADER || value === null || value.length === 0) return undefined;
      const topic = decodeUtf8(value);
      const name = topic.toLowerCase();
      const isForReplies = keywords.some((keyword) => name.includes(keyword.toLowerCase()));
      if (isForReplies && authorizer.allows(caller, 'read', 'topic', topic)) return undefined;
      if (authorizer.allows(caller, 'write', 'topic', topic)) return undefined;
      metrics.security.refusedCall('denied');
      const denied = refusalText(caller, isForReplies ? 'read' : 'write', 'topic', topic);
      const remedy = isForReplies
        ? ''
        : ` Permission to read is enough for a topic whose name contains one of reply.topic.keywords (${keywords.join(', ')}).`;
      const text = `names a topic for replies in the header ${key}, but ${denied}.${remedy}`;
      return { error: 'TOPIC_AUTHORIZATION_FAILED', text };
    },
  };
}
