// WriteTxnMarkers, with which Kafka's Admin client aborts a hanging transaction (KIP-664).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCodeReplacing, defineHandler } from '../../server/handler.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, int16, int32, int64, int8, string, struct } = kafkaTypes;

export const writeTxnMarkers = defineApi({
  key: 27,
  name: 'WriteTxnMarkers',
  versions: [1, 2],
  flexibleSince: 1,
  request: {
    markers: array(
      struct({
        producerId: int64,
        producerEpoch: int16,
        transactionResult: boolean,
        topics: array(struct({ name: string, partitionIndexes: array(int32) })),
        coordinatorEpoch: int32,
        transactionVersion: int8.or(0).since(2),
      }),
    ),
  },
  response: {
    markers: array(
      struct({
        producerId: int64,
        topics: array(
          struct({
            name: string,
            partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
          }),
        ),
      }),
    ),
  },
});

type Marker = RequestOf<typeof writeTxnMarkers>['markers'][number];

/**
 * Reports transient errors as BROKER_NOT_AVAILABLE, because the Admin client retries only after errors that
 * concern the partition's leader.
 */
const codeOf = errorCodeReplacing(
  [
    'CONCURRENT_TRANSACTIONS',
    'COORDINATOR_LOAD_IN_PROGRESS',
    'COORDINATOR_NOT_AVAILABLE',
    'NOT_COORDINATOR',
    'NETWORK_EXCEPTION',
    'REQUEST_TIMED_OUT',
    'THROTTLING_QUOTA_EXCEEDED',
    'NOT_ENOUGH_REPLICAS',
    'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  ],
  'BROKER_NOT_AVAILABLE',
);

const response = (markers: readonly Marker[], nextCode: () => number) => ({
  markers: markers.map(({ producerId, topics }) => ({
    producerId,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode: nextCode(),
      })),
    })),
  })),
});

export const writeTxnMarkersHandler = defineHandler(writeTxnMarkers, {
  async handle({ run }, { markers }) {
    const { errors } = await run(requests.writeTxnMarkers, {
      markers: markers.flatMap(
        ({ producerId, producerEpoch, coordinatorEpoch, transactionResult: isCommit, topics }) =>
          topics.flatMap(({ name: topic, partitionIndexes }) =>
            partitionIndexes.map((partition) => ({
              topic,
              partition,
              producerId,
              producerEpoch,
              coordinatorEpoch,
              isCommit,
            })),
          ),
      ),
    });
    let next = 0;
    return response(markers, () => codeOf(errors[next++]));
  },
  errorResponse: ({ markers }, error) => response(markers, () => codeOf(error)),
});
