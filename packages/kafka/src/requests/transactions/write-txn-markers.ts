// WriteTxnMarkers, with which Kafka's Admin client aborts a hanging transaction (KIP-664). In Kafka, coordinators send it, too. Here they have
// their own messages, so a marker that commits is refused.

import type { BrokerContext, RequestDefinition } from '@tidemark/api';
import {
  failure,
  isTopicName,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { failureDetail, type WireError } from '@tidemark/messages';
import { errorCodeWithout, serve } from '../../server/handler.ts';
import { api, type RequestOf } from '../../wire/api.ts';
import { array, boolean, int16, int32, int64, int8, string, struct } from '../../wire/schema.ts';

export const writeTxnMarkers = api({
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
type ErrorOf = (topic: string, partition: number) => number;

interface Result {
  readonly topic: string;
  readonly partition: number;
  readonly error: Partial<WireError> | null;
}

const TIMEOUT_MS = 5_000;
/** Each partition is a question to all transaction coordinators. */
const MAX_PARTITIONS = 100;

/** The client repeats its request only after errors about the leader of the partition. */
const codeOf = errorCodeWithout(
  [
    ...(['CONCURRENT_TRANSACTIONS', 'COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_NOT_AVAILABLE'] as const),
    ...(['NOT_COORDINATOR', 'NETWORK_EXCEPTION', 'REQUEST_TIMED_OUT', 'THROTTLING_QUOTA_EXCEEDED'] as const),
    ...(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'] as const),
  ],
  'BROKER_NOT_AVAILABLE',
);

const abortInPartitions: RequestDefinition<
  BrokerContext,
  { readonly markers: readonly Marker[] },
  { readonly markers: readonly (readonly Result[])[] }
> = {
  name: 'WriteTxnMarkers',
  allow: { kind: 'cluster', operation: 'alter' },
  handle: async (context, { markers }) => {
    const count = markers.flatMap(({ topics }) => topics.flatMap((each) => each.partitionIndexes)).length;
    const refused =
      count > MAX_PARTITIONS
        ? failure(
            'INVALID_REQUEST',
            `${count} partitions are above the limit of ${MAX_PARTITIONS}: split the request`,
          )
        : undefined;
    return { markers: await Promise.all(markers.map((marker) => aborted(context, marker, refused))) };
  },
};

function aborted(
  context: BrokerContext,
  marker: Marker,
  refused: Failure | undefined,
): Promise<readonly Result[]> {
  const places = marker.topics.flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  return Promise.all(
    places.map(async (place) => {
      const failed = refused ?? (await abortOne(context, marker, place));
      return { ...place, error: failed === undefined ? null : failureDetail(failed) };
    }),
  );
}

async function abortOne(
  { hangingTransactions, metadata }: BrokerContext,
  { producerId, producerEpoch, coordinatorEpoch, transactionResult }: Marker,
  { topic, partition }: { readonly topic: string; readonly partition: number },
): Promise<Failure | undefined> {
  if (transactionResult)
    return failure('INVALID_REQUEST', 'only the coordinator of a transaction can commit it');
  if (!isTopicName(topic) || metadata.image.topicByName(topic)?.partitions[partition] === undefined) {
    return failure('UNKNOWN_TOPIC_OR_PARTITION');
  }
  const producer = { producerId: producerId as ProducerId, producerEpoch: producerEpoch as ProducerEpoch };
  const place = { topic, partition: partition as PartitionIndex };
  return hangingTransactions.abort({ ...producer, ...place, coordinatorEpoch }, TIMEOUT_MS);
}

const response = (markers: readonly Marker[], errorOf: (marker: number) => ErrorOf) => ({
  markers: markers.map(({ producerId, topics }, at) => ({
    producerId,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode: errorOf(at)(name, partitionIndex),
      })),
    })),
  })),
});

export const writeTxnMarkersHandler = serve(writeTxnMarkers, {
  async handle({ run }, { markers }) {
    const { markers: results } = await run(abortInPartitions, { markers });
    return response(markers, (at) => (topic, partition) => {
      const found = results[at]!.find((each) => each.topic === topic && each.partition === partition);
      return codeOf(found?.error);
    });
  },
  refuse: ({ markers }, error) => response(markers, () => () => codeOf(error)),
});
