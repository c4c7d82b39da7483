// AddPartitionsToTxn. Clients use versions up to 3. Versions 4 and later name several transactions; in Kafka, only brokers send them.

import { requests, type BrokerContext, type RequestDefinition } from '@tidemark/api';
import {
  errorTable,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { failureDetail, type WireError } from '@tidemark/messages';
import type { TransactionalId } from '@tidemark/transaction';
import { errorCode, serve } from '../../server/handler.ts';
import { transactionError } from './transaction-errors.ts';
import { api, type RequestOf } from '../../wire/api.ts';
import { array, boolean, int16, int32, int64, string, struct } from '../../wire/schema.ts';

export const addPartitionsToTxn = api({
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
type Transaction = Request['transactions'][number];
type Topics = Request['v3AndBelowTopics'];

interface Results {
  /** Applies to all partitions. */
  readonly error?: Partial<WireError> | null;
  readonly results?: readonly { readonly error?: Partial<WireError> | null }[];
}

const partitionsOf = (topics: Topics) =>
  topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ topic: name, partition })));

function topicResults(topics: Topics, { error, results = [] }: Results, version: number) {
  let next = 0;
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: transactionError(error ?? results[next++]?.error, version, 2),
    })),
  }));
}

type ByTransaction = { readonly transactions: readonly Results[] };

const addAsBroker: RequestDefinition<BrokerContext, Pick<Request, 'transactions'>, ByTransaction> = {
  name: 'AddPartitionsToTxn',
  allow: { kind: 'cluster', operation: 'cluster-action' },
  handle: async (context, { transactions }) => ({
    transactions: await Promise.all(transactions.map((each) => resultsOf(context, each))),
  }),
};

async function resultsOf({ transactions, metadata }: BrokerContext, request: Transaction): Promise<Results> {
  const partitions = partitionsOf(request.topics).map(({ topic, partition }) => ({
    topic,
    partition: partition as PartitionIndex,
  }));
  // The coordinator could never write the marker for a partition that does not exist.
  const exist = partitions.map(
    ({ topic, partition }) => metadata.image.topicByName(topic)?.partitions[partition] !== undefined,
  );
  if (exist.includes(false)) {
    return {
      results: exist.map((exists) => ({
        error: exists ? errorTable.OPERATION_NOT_ATTEMPTED : errorTable.UNKNOWN_TOPIC_OR_PARTITION,
      })),
    };
  }
  const producer = {
    transactionalId: request.transactionalId as TransactionalId,
    producerId: request.producerId as ProducerId,
    producerEpoch: request.producerEpoch as ProducerEpoch,
  };
  const errorOf = (answer: { readonly ok: true } | Failure) => (answer.ok ? null : failureDetail(answer));
  if (!request.verifyOnly) {
    const added = { type: 'addPartitions', ...producer, partitions, clientVersion: 2 } as const;
    return { error: errorOf(await transactions.ask<'addPartitions'>(added).answer) };
  }
  const verified = partitions.map(async (partition) => {
    const verify = { type: 'verifyPartitions', ...producer, partitions: [partition] } as const;
    return { error: errorOf(await transactions.ask<'verifyPartitions'>(verify).answer) };
  });
  return { results: await Promise.all(verified) };
}

export const addPartitionsToTxnHandler = serve(addPartitionsToTxn, {
  async handle({ run, version }, request) {
    if (version >= 4) {
      const { transactions } = await run(addAsBroker, request);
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
  refuse: (request, error, version) =>
    version >= 4
      ? { errorCode: errorCode(error) }
      : { resultsByTopicV3AndBelow: topicResults(request.v3AndBelowTopics, { error }, version) },
});
