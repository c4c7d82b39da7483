// TransactionService.PollPreparedTransactions: the coordinator's questions about the outcome of prepared transactions.

import { failure } from '@tidemark/core';
import {
  failureDetail,
  type PollPreparedTransactionsRequestOutput,
  type PollPreparedTransactionsResponse,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';

/** A client finds out the outcomes one after the other, so more would wait too long. */
const MAX_QUESTIONS = 100;

export const pollPreparedTransactions = defineRequest({
  name: 'PollPreparedTransactions',
  allow: checkedByHandler,
  handle(
    { transactions, authorizer }: BrokerContext,
    { transactionalIdPrefix }: PollPreparedTransactionsRequestOutput,
    { caller }: Call,
  ): PollPreparedTransactionsResponse {
    if (transactionalIdPrefix === '') {
      return {
        error: failureDetail(failure('INVALID_REQUEST', 'the prefix of the transactional IDs is empty')),
      };
    }
    // Checked before the question is taken, because other clients do not get it for a while.
    const asked = transactions.askOutcomes(
      MAX_QUESTIONS,
      (transactionalId) =>
        transactionalId.startsWith(transactionalIdPrefix) &&
        authorizer.allows(caller, 'write', 'transactional-id', transactionalId),
    );
    return {
      transactions: asked.map(({ transactionalId, transaction }) => ({
        transactionalId,
        producerId: transaction.producerId,
        producerEpoch: transaction.producerEpoch,
        preparedTimestampMs: transaction.updateTimestampMs,
      })),
    };
  },
});
