// DescribeCluster (KIP-700).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { clusterOperations, AUTHORIZED_OPERATIONS_OMITTED } from '../authorized-operations.ts';
import { brokersOf, controllerFor } from '../brokers.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, int16, int32, int8, string, struct } = kafkaTypes;

export const describeCluster = defineApi({
  key: 60,
  name: 'DescribeCluster',
  versions: [0, 2],
  flexibleSince: 0,
  request: {
    includeClusterAuthorizedOperations: boolean,
    endpointType: int8.or(1).since(1),
    includeFencedBrokers: boolean.since(2),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable().or(null),
    endpointType: int8.or(1).since(1),
    clusterId: string,
    controllerId: int32.or(-1),
    brokers: array(
      struct({
        brokerId: int32,
        host: string,
        port: int32,
        rack: string.nullable().or(null),
        isFenced: boolean.since(2),
      }),
    ),
    clusterAuthorizedOperations: int32.or(-2147483648),
  },
});

const BROKERS = 1;

export const describeClusterHandler = defineHandler(describeCluster, {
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
        : AUTHORIZED_OPERATIONS_OMITTED,
    };
  },
  errorResponse: (_request, error) => ({
    errorCode: errorCode(error),
    errorMessage: error.message,
    clusterId: '',
    brokers: [],
  }),
});
