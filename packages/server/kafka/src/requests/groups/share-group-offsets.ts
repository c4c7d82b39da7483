// DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932).

import { requests, type BrokerContext, visibleTopicId, longWork } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import type { PartitionIndex, TopicId } from '@tidemark/core';
import type { ShareGroupOffset, ResponseError } from '@tidemark/messages';
import { groupByTopic, errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';
import { dedupeKeepingLast, partitionKey } from '../duplicate-items.ts';

const { array, int16, int32, int64, string, struct, uuid } = kafkaTypes;

export const alterShareGroupOffsets = defineApi({
  key: 91,
  name: 'AlterShareGroupOffsets',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    groupId: string,
    topics: array(
      struct({ topicName: string, partitions: array(struct({ partitionIndex: int32, startOffset: int64 })) }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable().or(null),
    responses: array(
      struct({
        topicName: string,
        topicId: uuid,
        partitions: array(
          struct({ partitionIndex: int32, errorCode: int16, errorMessage: string.nullable().or(null) }),
        ),
      }),
    ),
  },
});

export const deleteShareGroupOffsets = defineApi({
  key: 92,
  name: 'DeleteShareGroupOffsets',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    groupId: string,
    topics: array(struct({ topicName: string })),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable().or(null),
    responses: array(
      struct({
        topicName: string,
        topicId: uuid,
        errorCode: int16,
        errorMessage: string.nullable().or(null),
      }),
    ),
  },
});

export const describeShareGroupOffsets = defineApi({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  versions: [0, 1],
  flexibleSince: 0,
  request: {
    groups: array(
      struct({
        groupId: string,
        topics: array(struct({ topicName: string, partitions: array(int32) })).nullable(),
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    groups: array(
      struct({
        groupId: string,
        topics: array(
          struct({
            topicName: string,
            topicId: uuid,
            partitions: array(
              struct({
                partitionIndex: int32,
                startOffset: int64,
                leaderEpoch: int32,
                lag: int64.or(-1).since(1),
                errorCode: int16,
                errorMessage: string.nullable().or(null),
              }),
            ),
          }),
        ),
        errorCode: int16,
        errorMessage: string.nullable().or(null),
      }),
    ),
  },
});

type DescribedGroup = RequestOf<typeof describeShareGroupOffsets>['groups'][number];

const status = (error: Partial<ResponseError> | null | undefined) => ({
  errorCode: errorCode(error),
  errorMessage: error?.message ?? null,
});

/** Kafka describes partitions that the group does not read with the offset -1. */
const NO_OFFSET: ShareGroupOffset = { startOffset: -1, leaderEpoch: -1, lag: -1 };

/** As in Kafka, a partition that never had a record is described without an offset. */
async function withoutEmpty({ groups }: BrokerContext, offset: ShareGroupOffset): Promise<ShareGroupOffset> {
  if (offset.startOffset !== 0 || offset.lag !== 0) return offset;
  // With `read_committed`, the lag is also 0 while a transaction is open at offset 0.
  const isEmpty = await groups.isPartitionEmpty({
    topicId: offset.topicId as TopicId,
    partition: offset.partition as PartitionIndex,
  });
  return isEmpty ? { ...offset, ...NO_OFFSET } : offset;
}

function wantedOffsets(
  { topics }: DescribedGroup,
  offsets: readonly ShareGroupOffset[],
  topicIdOf: (topic: string) => string,
): readonly ShareGroupOffset[] {
  if (topics === null) return offsets;
  const known = new Map(offsets.map((each) => [`${each.topic}:${each.partition ?? 0}`, each]));
  return topics.flatMap(({ topicName, partitions }) =>
    partitions.map((partition) => ({
      ...(known.get(`${topicName}:${partition}`) ?? NO_OFFSET),
      topic: topicName,
      topicId: topicIdOf(topicName),
      partition,
    })),
  );
}

const topicResponses = (offsets: readonly ShareGroupOffset[]) =>
  groupByTopic(
    offsets,
    ({ topic = '' }) => topic,
    ({ partition = 0, startOffset = 0, leaderEpoch = 0, lag = 0, error }) => ({
      partitionIndex: partition,
      startOffset,
      leaderEpoch,
      lag,
      ...status(error),
    }),
  ).map(({ topic, first, partitions }) => ({
    topicName: topic,
    topicId: first.topicId ?? '',
    partitions,
  }));

/** Each group is a request of its own, whose price covers all partitions of the cluster. */
const MAX_IN_FLIGHT = 4;

export const describeShareGroupOffsetsHandler = defineHandler(describeShareGroupOffsets, {
  async handle({ run, context, caller }, { groups }) {
    const topicIdOf = (topic: string): string => visibleTopicId(context, caller, topic);
    const describe = async (group: DescribedGroup) => {
      const { groupId } = group;
      const { offsets = [], ...described } = await run(requests.describeShareGroupOffsets, { groupId });
      // As with OffsetFetch, a group that does not exist has no offsets.
      const error = described.error?.name === 'GROUP_ID_NOT_FOUND' ? null : described.error;
      const known = await Promise.all(offsets.map((offset) => withoutEmpty(context, offset)));
      const found = error == null ? wantedOffsets(group, known, topicIdOf) : [];
      return { groupId, topics: topicResponses(found), ...status(error) };
    };
    const work = longWork(context, caller);
    const results = [];
    for (let at = 0; at < groups.length; at += MAX_IN_FLIGHT) {
      if (at > 0) await work.pause();
      results.push(...(await Promise.all(groups.slice(at, at + MAX_IN_FLIGHT).map(describe))));
    }
    return { groups: results };
  },
  errorResponse: ({ groups }, error) => ({
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], ...status(error) })),
  }),
});

export const alterShareGroupOffsetsHandler = defineHandler(alterShareGroupOffsets, {
  async handle({ run, context, caller }, { groupId, topics }) {
    const named = topics.flatMap(({ topicName, partitions }) =>
      partitions.map(({ partitionIndex, startOffset }) => ({
        topic: topicName,
        partition: partitionIndex,
        startOffset,
      })),
    );
    const { error, results = [] } = await run(requests.alterShareGroupOffsets, {
      groupId,
      partitions: dedupeKeepingLast(named, partitionKey),
    });
    const responses = groupByTopic(
      results,
      ({ topic = '' }) => topic,
      (result) => ({ partitionIndex: result.partition ?? 0, ...status(result.error) }),
    );
    return {
      ...status(error),
      responses: responses.map(({ topic, partitions }) => ({
        topicName: topic,
        topicId: visibleTopicId(context, caller, topic),
        partitions,
      })),
    };
  },
  errorResponse: (_request, error) => ({ ...status(error), responses: [] }),
});

export const deleteShareGroupOffsetsHandler = defineHandler(deleteShareGroupOffsets, {
  async handle({ run, context, caller }, { groupId, topics }) {
    const { error, results = [] } = await run(requests.deleteShareGroupOffsets, {
      groupId,
      topics: [...new Set(topics.map(({ topicName }) => topicName))].map((topic) => ({ topic })),
    });
    return {
      ...status(error),
      responses: results.map(({ topic = '', error: failed }) => ({
        topicName: topic,
        topicId: visibleTopicId(context, caller, topic),
        ...status(failed),
      })),
    };
  },
  errorResponse: (_request, error) => ({ ...status(error), responses: [] }),
});
