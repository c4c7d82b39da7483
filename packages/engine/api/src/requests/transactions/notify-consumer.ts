// TransactionService.NotifyConsumer: tells a consumer stream on this broker which offsets a transaction has
// committed for it. The stream can trust these offsets, because a caller with the required permissions could
// commit them itself.

import type { NotifyConsumerRequestOutput, NotifyConsumerResponse } from '@tidemark/messages';
import { allOf, onGroup, onEveryTopic } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

export const notifyConsumer = defineRequest({
  name: 'NotifyConsumer',
  cost: perEntry,
  allow: allOf(onGroup('read'), onEveryTopic('offsets', 'read')),
  handle(
    { metadata, publicCalls }: BrokerContext,
    { groupId, memberId, offsets }: NotifyConsumerRequestOutput,
  ): NotifyConsumerResponse {
    // Ignore offsets whose topic name and ID do not match. The ACLs were checked for the name, but the stream
    // uses the ID.
    const valid = offsets.filter(
      ({ topic, topicId, offset }) =>
        metadata.image.topicByName(topic)?.id === topicId && Number.isSafeInteger(offset),
    );
    publicCalls.consumers.onCommitted(groupId, memberId, valid);
    return {};
  },
});
