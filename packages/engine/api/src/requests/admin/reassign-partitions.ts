// AdminService.ReassignPartitions (KIP-455): starts or cancels partition reassignments.

import type { ReassignPartitionsRequestOutput, ReassignPartitionsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { changePartitions } from './change-partitions.ts';

export const reassignPartitions = defineRequest({
  name: 'ReassignPartitions',
  cost: perEntry,
  allow: onCluster('alter'),
  handle(
    context: QuorumContext,
    request: ReassignPartitionsRequestOutput,
    call: ApiCall,
  ): Promise<ReassignPartitionsResponse> {
    return changePartitions(context, call, request.partitions, request.timeoutMs, (part) => ({
      type: 'reassignPartitions',
      partitions: part.map(({ topic, partition, brokerIds }) => ({
        topic,
        partition,
        replicas: brokerIds.length === 0 ? undefined : brokerIds,
      })),
      allowReplicationFactorChange: !request.keepReplicationFactor,
    }));
  },
});
