// TransactionService.NotifyConsumer, at the broker of a consumer's stream. A caller with these permissions could
// commit the offsets itself, so the stream can believe them.

import type { NotifyConsumerRequestOutput, NotifyConsumerResponse } from '@tidemark/messages';
import { allOf, onGroup, onEveryTopic } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

export const notifyConsumer = defineRequest({
  name: 'NotifyConsumer',
  allow: allOf(onGroup('read'), onEveryTopic('offsets', 'read')),
  handle(
    { metadata, publicCalls }: BrokerContext,
    { groupId, memberId, offsets }: NotifyConsumerRequestOutput,
  ): NotifyConsumerResponse {
    // ACLs apply to the name of a topic, but the stream uses its ID.
    const valid = offsets.filter(
      ({ topic, topicId, offset }) =>
        metadata.image.topicByName(topic)?.id === topicId && Number.isSafeInteger(offset),
    );
    publicCalls.consumers.onCommitted(groupId, memberId, valid);
    return {};
  },
});
