// LogService.DescribeReaders: reports which of the given clients have stopped reading job events (see
// event-readers.ts). Only the partition's leader responds, because the readers' streams are connected to it.

import { failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type DescribeReadersRequestOutput,
  type DescribeReadersResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { handlePartitionsInTurns } from '../partition-validation.ts';

const MAX_READERS = 1_000;

export const describeReaders = defineRequest({
  name: 'DescribeReaders',
  cost: perEntry,
  allow: onTopics('partitions', 'describe'),
  async handle(
    { replicas, eventReaders, scheduler }: BrokerContext,
    { partitions }: DescribeReadersRequestOutput,
    call: ApiCall,
  ): Promise<DescribeReadersResponse> {
    const results = await handlePartitionsInTurns(
      longWork({ scheduler }, call.caller),
      partitions,
      ({ readerIds }, address) => {
        if (readerIds.length <= MAX_READERS) return { address, readerIds };
        const text = `the partition has ${readerIds.length} reader IDs, above the limit of ${MAX_READERS}`;
        return failure('INVALID_REQUEST', text);
      },
      (accepted) =>
        accepted.map(({ address, readerIds }) => {
          const partition = replicas.findPartition(address);
          if (isFailure(partition)) return partition;
          return partition.checkLeader(undefined) ?? readerIds.filter((id) => eventReaders.isGone(id));
        }),
      ({ topic, topicId, partition }, gone) =>
        isFailure(gone)
          ? { topic, topicId, partition, error: failureDetail(gone) }
          : { topic, topicId, partition, goneReaderIds: gone },
    );
    return { results };
  },
});
