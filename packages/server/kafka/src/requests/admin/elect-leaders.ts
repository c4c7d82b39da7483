// ElectLeaders (KIP-460).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';
import { dedupeItems, partitionKey } from '../duplicate-items.ts';
import { partitionErrors } from '../partition-error.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const electLeaders = defineApi({
  key: 43,
  name: 'ElectLeaders',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    electionType: int8.since(1),
    topicPartitions: array(struct({ topic: string, partitions: array(int32) })).nullable(),
    timeoutMs: int32,
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16.since(1),
    replicaElectionResults: array(
      struct({
        topic: string,
        partitionResult: array(
          struct({ partitionId: int32, errorCode: int16, errorMessage: string.nullable() }),
        ),
      }),
    ),
  },
});

const TYPES = ['ELECTION_TYPE_PREFERRED', 'ELECTION_TYPE_UNCLEAN'] as const;

const partitionsOf = ({ topicPartitions }: RequestOf<typeof electLeaders>) =>
  (topicPartitions ?? []).flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );

const resultsOf = (results: Parameters<typeof partitionErrors>[0]) =>
  partitionErrors(results).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map(({ partition, ...outcome }) => ({ partitionId: partition, ...outcome })),
  }));

export const electLeadersHandler = defineHandler(electLeaders, {
  async handle({ run }, request) {
    const wanted = dedupeItems(partitionsOf(request), partitionKey);
    const partitions = wanted.items;
    // In Kafka, an empty list selects no partitions. It must not reach the `api` package, where it would
    // elect leaders for all partitions.
    if (request.topicPartitions !== null && partitions.length === 0) {
      return { errorCode: 0, replicaElectionResults: [] };
    }
    const { error, results = [] } = await run(requests.electLeaders, {
      type: TYPES[request.electionType] ?? 'ELECTION_TYPE_UNSPECIFIED',
      partitions,
      timeoutMs: request.timeoutMs,
    });
    const failed = error == null ? results : partitions.map((each) => ({ ...each, error }));
    return {
      errorCode: errorCode(error),
      replicaElectionResults: resultsOf(partitions.length === 0 ? failed : wanted.repeat(failed)),
    };
  },
  // Version 0 has no top-level error code, so the error is also repeated for each partition.
  errorResponse: (request, error) => ({
    errorCode: errorCode(error),
    replicaElectionResults: resultsOf(partitionsOf(request).map((each) => ({ ...each, error }))),
  }),
});
