// TransactionService.DescribeTransactions: the state of transactional IDs and the partitions of their open
// transactions.

import {
  failureDetail,
  type DescribeTransactionsRequestOutput,
  type DescribeTransactionsResponse,
  type TransactionDescription,
} from '@tidemark/messages';
import { listPartitions, type TransactionalId } from '@tidemark/transaction';
import { onTransactionalIds } from '../../access/access-rule.ts';
import { charged, perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkDuplicateIds } from '../duplicate-ids.ts';
import { preparedTimestampField } from './transaction-requests.ts';

export const describeTransactions = defineRequest({
  name: 'DescribeTransactions',
  cost: perEntry,
  allow: onTransactionalIds('transactions', 'describe'),
  handle(
    { transactions, authorizer }: BrokerContext,
    { transactionalIds }: DescribeTransactionsRequestOutput,
    { caller, memory }: ApiCall,
  ): DescribeTransactionsResponse {
    const error = checkDuplicateIds(transactionalIds, 'transactional IDs');
    return {
      transactions: transactionalIds.map((transactionalId): TransactionDescription => {
        const described = error ?? transactions.describe(transactionalId as TransactionalId);
        if (!described.ok) return { transactionalId, error: failureDetail(described) };
        const { transaction } = described;
        const { state, producerId, producerEpoch, timeoutMs, startTimestampMs, partitions } = transaction;
        return charged(memory, {
          transactionalId,
          state,
          producerId,
          producerEpoch,
          timeoutMs,
          startTimestampMs,
          ...preparedTimestampField(transaction),
          partitions: listPartitions(partitions).filter(({ topic }) =>
            authorizer.allows(caller, 'describe', 'topic', topic),
          ),
        });
      }),
    };
  },
});
