// DescribeTransactions.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { kafkaTransactionState } from './list-transactions.ts';
import { groupByTopic, errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int64, string, struct } = kafkaTypes;

export const describeTransactions = defineApi({
  key: 65,
  name: 'DescribeTransactions',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    transactionalIds: array(string),
  },
  response: {
    throttleTimeMs: int32.or(0),
    transactionStates: array(
      struct({
        errorCode: int16,
        transactionalId: string,
        transactionState: string,
        transactionTimeoutMs: int32,
        transactionStartTimeMs: int64,
        producerId: int64,
        producerEpoch: int16,
        topics: array(struct({ topic: string, partitions: array(int32) })),
      }),
    ),
  },
});

const UNKNOWN = {
  transactionState: '',
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
};

export const describeTransactionsHandler = defineHandler(describeTransactions, {
  async handle({ run }, { transactionalIds }) {
    const { transactions = [] } = await run(requests.describeTransactions, {
      transactionalIds: [...transactionalIds],
    });
    return {
      transactionStates: transactions.map((described) => {
        const { transactionalId = '', error, partitions = [] } = described;
        if (error != null) return { transactionalId, errorCode: errorCode(error), ...UNKNOWN };
        const topics = groupByTopic(
          partitions,
          ({ topic = '' }) => topic,
          ({ partition = 0 }) => partition,
        );
        return {
          transactionalId,
          errorCode: 0,
          transactionState: kafkaTransactionState(described.state ?? ''),
          transactionTimeoutMs: described.timeoutMs ?? 0,
          transactionStartTimeMs: described.startTimestampMs ?? -1,
          producerId: described.producerId ?? -1,
          producerEpoch: described.producerEpoch ?? -1,
          topics: topics.map(({ topic, partitions: indexes }) => ({ topic, partitions: indexes })),
        };
      }),
    };
  },
  errorResponse: ({ transactionalIds }, error) => ({
    transactionStates: transactionalIds.map((transactionalId) => ({
      ...UNKNOWN,
      transactionalId,
      errorCode: errorCode(error),
    })),
  }),
});
