// AdminService.DescribeProducers (KIP-664): lists the idempotent producers of partitions, as this broker's
// replicas know them.

import { failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type DescribeProducersRequestOutput,
  type DescribeProducersResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { handlePartitionsInTurns } from '../partition-validation.ts';

const NO_BROKER = failure('NOT_LEADER_OR_FOLLOWER', 'this node is only a controller and has no partitions');

export const describeProducers = defineRequest({
  name: 'DescribeProducers',
  cost: perEntry,
  allow: onTopics('partitions', 'read'),
  async handle(
    { replicas, scheduler }: NodeContext,
    { partitions }: DescribeProducersRequestOutput,
    call: ApiCall,
  ): Promise<DescribeProducersResponse> {
    const results = await handlePartitionsInTurns(
      longWork({ scheduler }, call.caller),
      partitions.map(({ topic, partition }) => ({ topic, partition, topicId: '' })),
      (_wire, address) => ({ address }),
      (accepted) => accepted.map(({ address }) => replicas?.producers(address) ?? NO_BROKER),
      ({ topic, partition }, producers) =>
        isFailure(producers)
          ? { topic, partition, error: failureDetail(producers) }
          : {
              topic,
              partition,
              producers: Array.from(producers, (entry) => ({
                producerId: entry.producerId,
                producerEpoch: entry.epoch,
                lastSequence: entry.batches.at(-1)?.lastSequence ?? -1,
                lastTimestampMs: entry.lastTimestamp,
                coordinatorEpoch: entry.coordinatorEpoch,
                transactionStartOffset: entry.currentTxnFirstOffset,
              })),
            },
    );
    return { results };
  },
});
