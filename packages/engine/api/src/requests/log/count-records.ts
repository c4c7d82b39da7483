// LogService.CountRecords: the number of committed records from an offset to the end of each partition.

import { isFailure } from '@tidemark/core';
import { failureDetail, type CountRecordsRequestOutput, type CountRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkOffset, handlePartitions } from '../partition-validation.ts';

export const countRecords = defineRequest({
  name: 'CountRecords',
  cost: perEntry,
  allow: onTopics('partitions', 'describe'),
  async handle(
    { quotas, recordCounter, scheduler }: BrokerContext,
    request: CountRecordsRequestOutput,
    { caller }: ApiCall,
  ): Promise<CountRecordsResponse> {
    const results = await handlePartitions(
      request.partitions,
      (wire, address) => {
        const fromOffset = checkOffset(wire.fromOffset, 'from_offset');
        return isFailure(fromOffset) ? fromOffset : { address, fromOffset };
      },
      async (accepted) => {
        await longWork({ scheduler }, caller).step(accepted.length);
        const { counts, workedMs } = await recordCounter.count(accepted, { findsFirst: true });
        quotas.of(caller).use('request_percentage', workedMs);
        return counts;
      },
      ({ topic, topicId, partition }, result) => {
        if (isFailure(result)) return { topic, topicId, partition, error: failureDetail(result) };
        const { count, isUpperBound, first, lastStableOffset, highWatermark } = result;
        const oldest = first && { firstOffset: first.offset, firstTimestampMs: first.timestampMs };
        return { topic, topicId, partition, count, isUpperBound, lastStableOffset, highWatermark, ...oldest };
      },
      // Groups are at different offsets of a partition, so it may be named more than once.
      new Set(),
    );
    return { results };
  },
});
