// TransactionService.PollPreparedTransactions: the coordinator's questions about the outcome of prepared transactions.

import { failure } from '@tidemark/core';
import {
  failureDetail,
  type PollPreparedTransactionsRequestOutput,
  type PollPreparedTransactionsResponse,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';

/** A client finds out the outcomes one after the other, so more would wait too long. */
const MAX_CHECK_BACKS = 100;

export const pollPreparedTransactions = defineRequest({
  name: 'PollPreparedTransactions',
  allow: checkedByHandler,
  handle(
    { transactions, authorizer }: BrokerContext,
    { transactionalIdPrefix }: PollPreparedTransactionsRequestOutput,
    { caller }: ApiCall,
  ): PollPreparedTransactionsResponse {
    if (transactionalIdPrefix === '') {
      return {
        error: failureDetail(failure('INVALID_REQUEST', 'the prefix of the transactional IDs is empty')),
      };
    }
    // Checked before the question is taken, because other clients do not get it for a while.
    const requested = transactions.pollCheckBacks(
      MAX_CHECK_BACKS,
      (transactionalId) =>
        transactionalId.startsWith(transactionalIdPrefix) &&
        authorizer.allows(caller, 'write', 'transactional-id', transactionalId),
    );
    return {
      transactions: requested.map(({ transactionalId, transaction }) => ({
        transactionalId,
        producerId: transaction.producerId,
        producerEpoch: transaction.producerEpoch,
        preparedTimestampMs: transaction.updateTimestampMs,
      })),
    };
  },
});
