// ScheduleService.CancelRecurringRecords.

import type { CancelRecurringRecordsRequestOutput, CancelRecurringRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { handleScheduleItems, callScheduleCoordinator, requesterOf } from './schedule-requests.ts';

export const cancelRecurringRecords = defineRequest({
  name: 'CancelRecurringRecords',
  cost: perEntry,
  allow: onTopics('records', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { records }: CancelRecurringRecordsRequestOutput,
    { caller }: ApiCall,
  ): Promise<CancelRecurringRecordsResponse> {
    const results = await handleScheduleItems(
      context,
      records,
      () => 0,
      ({ name }, destination, topic) =>
        callScheduleCoordinator(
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
