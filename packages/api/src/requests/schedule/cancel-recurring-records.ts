// ScheduleService.CancelRecurringRecords.

import type { CancelRecurringRecordsRequestOutput, CancelRecurringRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest } from '../../request.ts';
import { answerEach, askSchedules } from './schedule-requests.ts';

export const cancelRecurringRecords = defineRequest({
  name: 'CancelRecurringRecords',
  allow: onTopics('records', 'write'),
  async handle(
    context: BrokerContext,
    { records }: CancelRecurringRecordsRequestOutput,
  ): Promise<CancelRecurringRecordsResponse> {
    const results = await answerEach(
      context,
      records,
      () => 0,
      ({ name }, destination) =>
        askSchedules(context, 'cancelRecurring', { destination, name }, { result: 'NOT_FOUND' }),
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});
