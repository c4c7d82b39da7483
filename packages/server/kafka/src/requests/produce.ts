// Produce. The connection passes these requests to the same stream as gRPC producers.

import { type BrokerContext, mayRepeatPartition } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type {
  ProducePartitionResponse,
  ProducePartitionOutput,
  ProduceRequestOutput,
  ProduceResponseData,
} from '@tidemark/messages';
import { groupByTopic, errorCodeReplacing, defineHandler } from '../server/handler.ts';
import { defineApi, type RequestOf, type ResponseOf } from '../wire/api.ts';
import { partitionKey } from './duplicate-items.ts';
import { leaderEndpoints } from './leaders.ts';
import { partitionError } from './partition-error.ts';

const { array, int16, int32, int64, records, string, struct, uuid } = kafkaTypes;

export const produce = defineApi({
  key: 0,
  name: 'Produce',
  // Older librdkafka clients only compress if the versions start at 0. They send version 3 or later.
  versions: [0, 13],
  flexibleSince: 9,
  request: {
    transactionalId: string.nullable().or(null).since(3),
    acks: int16,
    timeoutMs: int32,
    topicData: array(
      struct({
        name: string.until(12),
        topicId: uuid.since(13),
        partitionData: array(struct({ index: int32, records: records.nullable() })),
      }),
    ),
  },
  response: {
    responses: array(
      struct({
        name: string.until(12),
        topicId: uuid.since(13),
        partitionResponses: array(
          struct({
            index: int32,
            errorCode: int16,
            baseOffset: int64,
            logAppendTimeMs: int64.or(-1).since(2),
            logStartOffset: int64.or(-1).since(5),
            recordErrors: array(
              struct({ batchIndex: int32, batchIndexErrorMessage: string.nullable().or(null) }),
            ).since(8),
            errorMessage: string.nullable().or(null).since(8),
            currentLeader: struct({ leaderId: int32.or(-1), leaderEpoch: int32.or(-1) })
              .since(10)
              .tagged(0),
          }),
        ),
      }),
    ),
    throttleTimeMs: int32.or(0).since(1),
    nodeEndpoints: array(
      struct({ nodeId: int32, host: string, port: int32, rack: string.nullable().or(null) }),
    )
      .since(10)
      .tagged(0),
  },
});

const ACKS = new Map([
  [0, 'ACKS_NONE'],
  [1, 'ACKS_LEADER'],
  [-1, 'ACKS_ALL'],
]);

/** From this version on, the broker adds the partitions to the transaction (KIP-890). */
const ADDS_PARTITIONS = 12;

/**
 * If a request names a partition twice, Kafka drops all but the last batch without an error. Here all of them
 * are appended, in order.
 */
function partitionsOf({ topicData }: RequestOf<typeof produce>): ProducePartitionOutput[] {
  const partitions: ProducePartitionOutput[] = [];
  for (const { name, topicId, partitionData } of topicData) {
    for (const { index, records } of partitionData) {
      partitions.push({
        topic: name,
        topicId,
        partition: index,
        batches: records ?? new Uint8Array(0),
      });
    }
  }
  if (!mayRepeatPartition(partitions)) return partitions;
  return groupByTopic(partitions, partitionKey, ({ batches }) => batches).map(
    ({ first, partitions: parts }) =>
      parts.length === 1 ? first : { ...first, batches: Buffer.concat(parts) },
  );
}

export function produceRequest(request: RequestOf<typeof produce>, version: number): ProduceRequestOutput {
  return {
    // An unknown number is rejected with INVALID_REQUIRED_ACKS.
    acks: (ACKS.get(request.acks) ?? String(request.acks)) as ProduceRequestOutput['acks'],
    timeoutMs: Math.max(0, request.timeoutMs),
    partitions: partitionsOf(request),
    transactionalId: request.transactionalId ?? '',
    partitionsAdded: version < ADDS_PARTITIONS,
  };
}

/**
 * Replaces the errors for a disk that is too slow and for a log that is being truncated, because many
 * producers, such as librdkafka, would drop the records after them. All producers retry after
 * NOT_ENOUGH_REPLICAS, which means that nothing was written.
 */
const codeOf = errorCodeReplacing(
  ['REPLICA_NOT_AVAILABLE', 'THROTTLING_QUOTA_EXCEEDED'],
  'NOT_ENOUGH_REPLICAS',
);

/**
 * Errors that clients understand only from request version `since` on, with the error that Kafka returns to
 * older clients instead.
 */
const NEWER_ERRORS = [
  { since: 4, error: errorTable.KAFKA_STORAGE_ERROR, instead: errorTable.NOT_LEADER_OR_FOLLOWER },
  { since: 11, error: errorTable.TRANSACTION_ABORTABLE, instead: errorTable.INVALID_TXN_STATE },
];

function errorCodeOf(result: ProducePartitionResponse, version: number): number {
  if (result.error === undefined) return 0;
  const code = codeOf(partitionError(result, version >= 13));
  return (
    NEWER_ERRORS.find(({ since, error }) => version < since && error.code === code)?.instead.code ?? code
  );
}

/** Identifies the topic by its ID from version 13 on, and by its name before. */
export const topicOf = ({ topic, topicId }: ProducePartitionResponse, version: number): string =>
  version >= 13 ? topicId : topic;

export function produceResponse(
  context: BrokerContext,
  { results, throttleMs }: ProduceResponseData,
  version: number,
): ResponseOf<typeof produce> {
  const topics = groupByTopic(
    results,
    (result) => topicOf(result, version),
    (result) => ({
      index: result.partition,
      errorCode: errorCodeOf(result, version),
      baseOffset: result.baseOffset,
      logAppendTimeMs: result.logAppendTimeMs,
      logStartOffset: result.logStartOffset,
      recordErrors: result.invalidRecords?.map((batchIndex) => ({ batchIndex })) ?? [],
      errorMessage: result.error?.message ?? null,
      currentLeader: result.currentLeader,
    }),
  );
  return {
    responses: topics.map(({ first, partitions }) => ({
      name: first.topic,
      topicId: first.topicId,
      partitionResponses: partitions,
    })),
    throttleTimeMs: throttleMs,
    nodeEndpoints: leaderEndpoints(context, results),
  };
}

export const produceHandler = defineHandler(produce, {
  handle: () => {
    throw new Error('the connection passes Produce requests to its stream');
  },
  errorResponse: () => ({ responses: [] }),
});
