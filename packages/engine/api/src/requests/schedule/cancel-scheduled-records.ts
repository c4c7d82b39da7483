// ScheduleService.CancelScheduledRecords.

import { isFailure } from '@tidemark/core';
import type { CancelScheduledRecordsRequestOutput, CancelScheduledRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset } from '../partition-validation.ts';
import { handleScheduleItems, changeScheduledRecord, requesterOf } from './schedule-requests.ts';

export const cancelScheduledRecords = defineRequest({
  name: 'CancelScheduledRecords',
  allow: onTopics('records', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { records }: CancelScheduledRecordsRequestOutput,
    { caller }: ApiCall,
  ): Promise<CancelScheduledRecordsResponse> {
    const results = await handleScheduleItems(
      context,
      records,
      ({ offset }) => offset + 1,
      async (wire, destination, topic) => {
        const offset = checkOffset(wire.offset, 'offset');
        if (isFailure(offset)) return offset;
        const requester = requesterOf(context, caller, topic);
        return changeScheduledRecord(context, 'cancel', { destination, offset, dueMs: 0, requester });
      },
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});
