// DescribeProducers (KIP-664).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { groupByTopic, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { dedupeItems, partitionKey } from '../duplicate-items.ts';
import { errorFields, partitionError } from '../partition-error.ts';

const { array, int16, int32, int64, string, struct } = kafkaTypes;

export const describeProducers = defineApi({
  key: 61,
  name: 'DescribeProducers',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    topics: array(struct({ name: string, partitionIndexes: array(int32) })),
  },
  response: {
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: string.nullable().or(null),
            activeProducers: array(
              struct({
                producerId: int64,
                producerEpoch: int32,
                lastSequence: int32.or(-1),
                lastTimestamp: int64.or(-1),
                coordinatorEpoch: int32,
                currentTxnStartOffset: int64.or(-1),
              }),
            ),
          }),
        ),
      }),
    ),
  },
});

export const describeProducersHandler = defineHandler(describeProducers, {
  async handle({ run }, { topics }) {
    const partitions = topics.flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic: name, partition })),
    );
    const wanted = dedupeItems(partitions, partitionKey);
    const { results = [] } = await run(requests.describeProducers, { partitions: wanted.items });
    return {
      topics: groupByTopic(
        wanted.repeat(results),
        ({ topic = '' }) => topic,
        ({ topic = '', partition = 0, error, producers = [] }) => ({
          partitionIndex: partition,
          // Unlike in its other APIs, Kafka reports an invalid topic name here as invalid and not as unknown.
          // So only the error for a negative partition is translated.
          ...errorFields(partition < 0 ? partitionError({ topic, partition, error }) : error),
          activeProducers: producers.map((producer) => ({
            producerId: producer.producerId ?? -1,
            producerEpoch: producer.producerEpoch ?? -1,
            lastSequence: producer.lastSequence ?? -1,
            lastTimestamp: producer.lastTimestampMs ?? -1,
            coordinatorEpoch: producer.coordinatorEpoch ?? -1,
            currentTxnStartOffset: producer.transactionStartOffset ?? -1,
          })),
        }),
      ).map(({ topic, partitions: responses }) => ({ name: topic, partitions: responses })),
    };
  },
  errorResponse: ({ topics }, error) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        ...errorFields(error),
        activeProducers: [],
      })),
    })),
  }),
});
