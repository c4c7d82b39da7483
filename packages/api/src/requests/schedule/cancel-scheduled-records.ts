// ScheduleService.CancelScheduledRecords.

import type { CancelScheduledRecordsRequestOutput, CancelScheduledRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest } from '../../request.ts';
import { checkOffset } from '../partitions.ts';
import { isFailure } from '@tidemark/core';
import { answerEach, changeScheduled } from './schedule-requests.ts';

export const cancelScheduledRecords = defineRequest({
  name: 'CancelScheduledRecords',
  allow: onTopics('records', 'write'),
  async handle(
    context: BrokerContext,
    { records }: CancelScheduledRecordsRequestOutput,
  ): Promise<CancelScheduledRecordsResponse> {
    const results = await answerEach(
      context,
      records,
      ({ offset }) => offset + 1,
      async (wire, destination) => {
        const offset = checkOffset(wire.offset, 'offset');
        if (isFailure(offset)) return offset;
        return changeScheduled(context, 'cancel', { destination, offset, dueMs: 0 });
      },
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});
