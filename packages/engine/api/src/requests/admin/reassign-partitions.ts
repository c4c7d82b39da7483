// AdminService.ReassignPartitions (KIP-455): starts or cancels partition reassignments.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type ReassignPartitionsRequestOutput,
  type ReassignPartitionsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { quorumError } from '../quorum/controller-hint.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { requestTimeoutOf } from '../request-timeout.ts';

export const reassignPartitions = defineRequest({
  name: 'ReassignPartitions',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: ReassignPartitionsRequestOutput,
    call: ApiCall,
  ): Promise<ReassignPartitionsResponse> {
    const response = await context.metadata.submit(
      {
        type: 'reassignPartitions',
        partitions: request.partitions.map(({ topic, partition, brokerIds }) => ({
          topic,
          partition,
          replicas: brokerIds.length === 0 ? undefined : brokerIds,
        })),
        allowReplicationFactorChange: !request.keepReplicationFactor,
      },
      requestTimeoutOf(request),
      call,
    );
    if (isFailure(response)) return { error: quorumError(context, response) };
    return {
      results: response.partitions.map((each) => {
        const { topic, partition } = each;
        return each.ok ? { topic, partition } : { topic, partition, error: failureDetail(each) };
      }),
    };
  },
});
