// TransactionService.ListTransactions: lists the transactional IDs that this broker coordinates.

import { failure } from '@tidemark/core';
import {
  failureDetail,
  type ListTransactionsRequestOutput,
  type ListTransactionsResponse,
} from '@tidemark/messages';
import { isDecided, isOpen, transactionStates, type Transaction } from '@tidemark/transaction';
import { listingOf } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { preparedTimestampField } from './transaction-requests.ts';

const STATES: readonly string[] = [...transactionStates, 'Prepared'];

const isUnfinished = (transaction: Transaction): boolean => isOpen(transaction) || isDecided(transaction);

export const listTransactions = defineRequest({
  name: 'ListTransactions',
  cost: listingOf('transactions'),
  allow: { kind: 'filter', response: 'transactions', type: 'transactional-id', name: 'transactionalId' },
  handle(
    { transactions, clock }: BrokerContext,
    { states, producerIds, minDurationMs }: ListTransactionsRequestOutput,
  ): ListTransactionsResponse {
    const unknown = states.find((state) => !STATES.includes(state));
    if (unknown !== undefined) {
      const message = `${JSON.stringify(unknown.slice(0, 64))} is not a state of transactions: use ${STATES.join(', ')}`;
      return { error: failureDetail(failure('INVALID_REQUEST', message)) };
    }
    const startedBeforeMs = clock.wallMs() - minDurationMs;
    const isOpenLongEnough = (transaction: Transaction): boolean =>
      minDurationMs <= 0 || (isUnfinished(transaction) && transaction.startTimestampMs < startedBeforeMs);
    const [wantedStates, wantedIds] = [new Set(states), new Set(producerIds)];
    const matches = (transaction: Transaction): boolean =>
      (states.length === 0 || wantedStates.has(transaction.state)) &&
      (producerIds.length === 0 || wantedIds.has(transaction.producerId)) &&
      isOpenLongEnough(transaction);
    const listed = transactions.list();
    const failed = listed.failure ?? transactions.offlineFailure();
    return {
      error: failed === undefined ? null : failureDetail(failed),
      transactions: listed.transactions
        .filter(({ transaction }) => matches(transaction))
        .map(({ transactionalId, transaction }) => ({
          transactionalId,
          producerId: transaction.producerId,
          state: transaction.state,
          ...preparedTimestampField(transaction),
          ...(isUnfinished(transaction) ? { startTimestampMs: transaction.startTimestampMs } : {}),
        })),
    };
  },
});
