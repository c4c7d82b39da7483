// ScheduleService.CancelScheduledRecords.

import type { CancelScheduledRecordsRequestOutput, CancelScheduledRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { checkOffset } from '../partitions.ts';
import { isFailure } from '@tidemark/core';
import { answerEach, changeScheduled, requesterOf } from './schedule-requests.ts';

export const cancelScheduledRecords = defineRequest({
  name: 'CancelScheduledRecords',
  allow: onTopics('records', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { records }: CancelScheduledRecordsRequestOutput,
    { caller }: Call,
  ): Promise<CancelScheduledRecordsResponse> {
    const results = await answerEach(
      context,
      records,
      ({ offset }) => offset + 1,
      async (wire, destination, topic) => {
        const offset = checkOffset(wire.offset, 'offset');
        if (isFailure(offset)) return offset;
        const requester = requesterOf(context, caller, topic);
        return changeScheduled(context, 'cancel', { destination, offset, dueMs: 0, requester });
      },
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});
