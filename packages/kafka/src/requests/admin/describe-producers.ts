// DescribeProducers (KIP-664).

import { requests } from '@tidemark/api';
import { describeProducers } from '../../messages/describe-producers.ts';
import { byTopic, serve } from '../../server/handler.ts';
import { errorOf } from './partition-errors.ts';
import { partitionError } from '../partition-error.ts';
import { distinct, partitionKey } from '../repeats.ts';

export const describeProducersHandler = serve(describeProducers, {
  async handle({ run }, { topics }) {
    const partitions = topics.flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic: name, partition })),
    );
    const wanted = distinct(partitions, partitionKey);
    const { results = [] } = await run(requests.describeProducers, { partitions: wanted.items });
    return {
      topics: byTopic(
        wanted.repeat(results),
        ({ topic = '' }) => topic,
        ({ topic = '', partition = 0, error, producers = [] }) => ({
          partitionIndex: partition,
          // Only here, Kafka tells invalid names from unknown ones.
          ...errorOf(partition < 0 ? partitionError({ topic, partition, error }) : error),
          activeProducers: producers.map((producer) => ({
            producerId: producer.producerId ?? -1,
            producerEpoch: producer.producerEpoch ?? -1,
            lastSequence: producer.lastSequence ?? -1,
            lastTimestamp: producer.lastTimestampMs ?? -1,
            coordinatorEpoch: producer.coordinatorEpoch ?? -1,
            currentTxnStartOffset: producer.transactionStartOffset ?? -1,
          })),
        }),
      ).map(({ topic, partitions: answers }) => ({ name: topic, partitions: answers })),
    };
  },
  refuse: ({ topics }, error) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        ...errorOf(error),
        activeProducers: [],
      })),
    })),
  }),
});
