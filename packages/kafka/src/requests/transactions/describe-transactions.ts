// DescribeTransactions.

import { requests } from '@tidemark/api';
import { describeTransactions } from '../../messages/describe-transactions.ts';
import { kafkaState } from './list-transactions.ts';
import { byTopic, errorCode, serve } from '../../server/handler.ts';

const UNKNOWN = {
  transactionState: '',
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
};

export const describeTransactionsHandler = serve(describeTransactions, {
  async handle({ run }, { transactionalIds }) {
    const { transactions = [] } = await run(requests.describeTransactions, {
      transactionalIds: [...transactionalIds],
    });
    return {
      transactionStates: transactions.map((described) => {
        const { transactionalId = '', error, partitions = [] } = described;
        if (error != null) return { ...UNKNOWN, transactionalId, errorCode: errorCode(error) };
        const topics = byTopic(
          partitions,
          ({ topic = '' }) => topic,
          ({ partition = 0 }) => partition,
        );
        return {
          transactionalId,
          errorCode: 0,
          transactionState: kafkaState(described.state ?? ''),
          transactionTimeoutMs: described.timeoutMs ?? 0,
          transactionStartTimeMs: described.startTimestampMs ?? -1,
          producerId: described.producerId ?? -1,
          producerEpoch: described.producerEpoch ?? -1,
          topics: topics.map(({ topic, partitions: indexes }) => ({ topic, partitions: indexes })),
        };
      }),
    };
  },
  refuse: ({ transactionalIds }, error) => ({
    transactionStates: transactionalIds.map((transactionalId) => ({
      ...UNKNOWN,
      transactionalId,
      errorCode: errorCode(error),
    })),
  }),
});
