// DescribeCluster (KIP-700).

import { requests } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import { describeCluster } from '../../messages/describe-cluster.ts';
import { errorCode, serve } from '../../server/handler.ts';
import { clusterOperations, NOT_ASKED } from '../authorized-operations.ts';
import { brokersOf, controllerFor } from '../brokers.ts';

const BROKERS = 1;

export const describeClusterHandler = serve(describeCluster, {
  async handle({ context, caller, run }, request) {
    const { endpointType, includeFencedBrokers, includeClusterAuthorizedOperations } = request;
    if (endpointType !== BROKERS) {
      throw new TidemarkError(
        'INVALID_REQUEST',
        'this listener only describes brokers: connect with --bootstrap-server',
      );
    }
    const cluster = await run(requests.describeCluster, { allowStale: true, timeoutMs: 0 });
    return {
      errorCode: errorCode(cluster.error),
      clusterId: cluster.clusterId ?? '',
      controllerId: controllerFor(cluster),
      brokers: brokersOf(cluster)
        .filter(({ isFenced }) => includeFencedBrokers || !isFenced)
        .map(({ id, ...broker }) => ({ brokerId: id, ...broker })),
      clusterAuthorizedOperations: includeClusterAuthorizedOperations
        ? clusterOperations(context, caller)
        : NOT_ASKED,
    };
  },
  refuse: (_request, error) => ({
    errorCode: errorCode(error),
    errorMessage: error.message,
    clusterId: '',
    brokers: [],
  }),
});
