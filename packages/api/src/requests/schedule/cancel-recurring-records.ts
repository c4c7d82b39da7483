// ScheduleService.CancelRecurringRecords.

import type { CancelRecurringRecordsRequestOutput, CancelRecurringRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { answerEach, askSchedules, requesterOf } from './schedule-requests.ts';

export const cancelRecurringRecords = defineRequest({
  name: 'CancelRecurringRecords',
  allow: onTopics('records', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { records }: CancelRecurringRecordsRequestOutput,
    { caller }: Call,
  ): Promise<CancelRecurringRecordsResponse> {
    const results = await answerEach(
      context,
      records,
      () => 0,
      ({ name }, destination, topic) =>
        askSchedules(
          context,
          'cancelRecurring',
          { destination, name, requester: requesterOf(context, caller, topic) },
          { result: 'NOT_FOUND' },
        ),
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});
