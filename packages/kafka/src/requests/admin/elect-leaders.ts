// ElectLeaders (KIP-460).

import { requests } from '@tidemark/api';
import { electLeaders } from '../../messages/elect-leaders.ts';
import { errorCode, serve } from '../../server/handler.ts';
import type { RequestOf } from '../../wire/api.ts';
import { partitionErrors } from './partition-errors.ts';
import { distinct, partitionKey } from '../repeats.ts';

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

export const electLeadersHandler = serve(electLeaders, {
  async handle({ run }, request) {
    const wanted = distinct(partitionsOf(request), partitionKey);
    const partitions = wanted.items;
    // Without partitions, `api` elects the leaders of all.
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
  // Version 0 has errors only for partitions.
  refuse: (request, error) => ({
    errorCode: errorCode(error),
    replicaElectionResults: resultsOf(partitionsOf(request).map((each) => ({ ...each, error }))),
  }),
});
