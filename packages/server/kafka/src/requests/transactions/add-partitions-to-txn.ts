// AddPartitionsToTxn. Clients use versions up to 3. Versions 4 and later name several transactions; in Kafka,
// only brokers send them.

import { requests, type AddedPartitions } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { transactionError } from './transaction-errors.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, int16, int32, int64, string, struct } = kafkaTypes;

export const addPartitionsToTxn = defineApi({
  key: 24,
  name: 'AddPartitionsToTxn',
  versions: [0, 5],
  flexibleSince: 3,
  request: {
    transactions: array(
      struct({
        transactionalId: string,
        producerId: int64,
        producerEpoch: int16,
        verifyOnly: boolean,
        topics: array(struct({ name: string, partitions: array(int32) })),
      }),
    ).since(4),
    v3AndBelowTransactionalId: string.until(3),
    v3AndBelowProducerId: int64.until(3),
    v3AndBelowProducerEpoch: int16.until(3),
    v3AndBelowTopics: array(struct({ name: string, partitions: array(int32) })).until(3),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16.or(0).since(4),
    resultsByTransaction: array(
      struct({
        transactionalId: string,
        topicResults: array(
          struct({
            name: string,
            resultsByPartition: array(struct({ partitionIndex: int32, partitionErrorCode: int16 })),
          }),
        ),
      }),
    )
      .or([])
      .since(4),
    resultsByTopicV3AndBelow: array(
      struct({
        name: string,
        resultsByPartition: array(struct({ partitionIndex: int32, partitionErrorCode: int16 })),
      }),
    )
      .or([])
      .until(3),
  },
});

type Request = RequestOf<typeof addPartitionsToTxn>;
type Topics = Request['v3AndBelowTopics'];

const partitionsOf = (topics: Topics) =>
  topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ topic: name, partition })));

function topicResults(topics: Topics, { error, results = [] }: AddedPartitions, version: number) {
  let next = 0;
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: transactionError(error ?? results[next++]?.error, version, 2),
    })),
  }));
}

export const addPartitionsToTxnHandler = defineHandler(addPartitionsToTxn, {
  async handle({ run, version }, request) {
    if (version >= 4) {
      const { transactions } = await run(requests.addPartitionsAsBroker, {
        transactions: request.transactions.map((each) => ({
          ...each,
          partitions: partitionsOf(each.topics),
        })),
      });
      return {
        resultsByTransaction: request.transactions.map(({ transactionalId, topics }, at) => ({
          transactionalId,
          topicResults: topicResults(topics, transactions[at]!, version),
        })),
      };
    }
    const response = await run(requests.addPartitionsToTxn, {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      partitions: partitionsOf(request.v3AndBelowTopics),
    });
    return { resultsByTopicV3AndBelow: topicResults(request.v3AndBelowTopics, response, version) };
  },
  errorResponse: (request, error, version) =>
    version >= 4
      ? { errorCode: errorCode(error) }
      : { resultsByTopicV3AndBelow: topicResults(request.v3AndBelowTopics, { error }, version) },
});
