// OffsetForLeaderEpoch: the end offset of a leader epoch. Consumers use it to detect log truncation after a
// failover.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { groupByTopic, errorCode, defineHandler } from '../server/handler.ts';
import { defineApi } from '../wire/api.ts';
import { dedupeItems, partitionKey } from './duplicate-items.ts';
import { partitionError } from './partition-error.ts';

const { array, int16, int32, int64, string, struct } = kafkaTypes;

export const offsetForLeaderEpoch = defineApi({
  key: 23,
  name: 'OffsetForLeaderEpoch',
  versions: [2, 4],
  flexibleSince: 4,
  request: {
    replicaId: int32.or(-2).since(3),
    topics: array(
      struct({
        topic: string,
        partitions: array(struct({ partition: int32, currentLeaderEpoch: int32, leaderEpoch: int32 })),
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({
        topic: string,
        partitions: array(
          struct({ errorCode: int16, partition: int32, leaderEpoch: int32.or(-1), endOffset: int64.or(-1) }),
        ),
      }),
    ),
  },
});

export const offsetForLeaderEpochHandler = defineHandler(offsetForLeaderEpoch, {
  async handle({ run }, { topics }) {
    const wanted = dedupeItems(
      topics.flatMap(({ topic, partitions }) => partitions.map((each) => ({ topic, topicId: '', ...each }))),
      (each) => `${partitionKey(each)} ${each.currentLeaderEpoch} ${each.leaderEpoch}`,
    );
    const { results = [] } = await run(requests.offsetForLeaderEpoch, {
      partitions: wanted.items.map((each) => ({
        ...each,
        currentLeaderEpoch: Math.max(-1, each.currentLeaderEpoch),
        // A negative (undefined) epoch has no end offset. Epoch 0 is queried instead so that the partition
        // and its leader are still checked, and the resulting offset is discarded below.
        leaderEpoch: Math.max(0, each.leaderEpoch),
      })),
    });
    const found = results.map((result, at) =>
      wanted.items[at]!.leaderEpoch < 0 ? { ...result, leaderEpoch: -1, endOffset: -1 } : result,
    );
    return {
      topics: groupByTopic(
        wanted.repeat(found),
        ({ topic = '' }) => topic,
        (result) => ({
          partition: result.partition ?? 0,
          errorCode: errorCode(partitionError(result)),
          leaderEpoch: result.leaderEpoch ?? -1,
          endOffset: result.endOffset ?? -1,
        }),
      ),
    };
  },
  errorResponse: ({ topics }, error) => ({
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({ partition, errorCode: errorCode(error) })),
    })),
  }),
});
