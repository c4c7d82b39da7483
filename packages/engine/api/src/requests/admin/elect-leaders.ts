// AdminService.ElectLeaders: runs preferred or unclean leader elections (KIP-460) on the active controller.

import { failure, isFailure } from '@tidemark/core';
import { failureDetail, type ElectLeadersRequestOutput, type ElectLeadersResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { quorumError } from '../quorum/controller-hint.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { requestTimeoutOf } from '../request-timeout.ts';

export const electLeaders = defineRequest({
  name: 'ElectLeaders',
  cost: perClusterPartition(),
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: ElectLeadersRequestOutput,
    call: ApiCall,
  ): Promise<ElectLeadersResponse> {
    const { type, partitions } = request;
    if (type !== 'ELECTION_TYPE_PREFERRED' && type !== 'ELECTION_TYPE_UNCLEAN') {
      return {
        error: failureDetail(failure('INVALID_REQUEST', 'the election type must be PREFERRED or UNCLEAN')),
      };
    }
    const response = await context.metadata.submit(
      {
        type: 'electLeaders',
        election: type === 'ELECTION_TYPE_PREFERRED' ? 'preferred' : 'unclean',
        partitions: partitions.length === 0 ? undefined : partitions,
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
