// AdminService.ElectLeaders: runs preferred or unclean leader elections (KIP-460) on the active controller.

import { partitionsToElect } from '@tidemark/controller';
import { failure } from '@tidemark/core';
import { failureDetail, type ElectLeadersRequestOutput, type ElectLeadersResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { changePartitions } from './change-partitions.ts';

export const electLeaders = defineRequest({
  name: 'ElectLeaders',
  cost: perClusterPartition(),
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: ElectLeadersRequestOutput,
    call: ApiCall,
  ): Promise<ElectLeadersResponse> {
    const { type, partitions, timeoutMs } = request;
    if (type !== 'ELECTION_TYPE_PREFERRED' && type !== 'ELECTION_TYPE_UNCLEAN') {
      return {
        error: failureDetail(failure('INVALID_REQUEST', 'the election type must be PREFERRED or UNCLEAN')),
      };
    }
    const election = type === 'ELECTION_TYPE_PREFERRED' ? 'preferred' : 'unclean';
    const elect = (named: typeof partitions) =>
      changePartitions(context, call, named, timeoutMs, (part) => ({
        type: 'electLeaders',
        election,
        partitions: part,
      }));
    if (partitions.length > 0) return elect(partitions);
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs });
    if (error !== undefined) return { error };
    const response = await elect([...partitionsToElect(context.metadata.image, election)]);
    const results = response.results?.filter((result) => result.error?.name !== 'ELECTION_NOT_NEEDED');
    return results === undefined ? response : { results };
  },
});
