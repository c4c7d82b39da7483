// TransactionService.PollPreparedTransactions: returns the prepared transactions for which the coordinator
// needs the application to decide between commit and abort.

import { failure } from '@tidemark/core';
import {
  failureDetail,
  type PollPreparedTransactionsRequestOutput,
  type PollPreparedTransactionsResponse,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';

/**
 * Maximum number of transactions per response. A client resolves them one by one, so further transactions
 * would wait too long.
 */
const MAX_CHECK_BACKS = 100;

export const pollPreparedTransactions = defineRequest({
  name: 'PollPreparedTransactions',
  cost: perEntry,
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
    // Authorize inside the poll instead of filtering its result, because a polled transaction is hidden from
    // other clients for a while.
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
