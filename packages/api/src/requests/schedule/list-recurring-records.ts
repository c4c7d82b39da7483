// ScheduleService.ListRecurringRecords.

import { isFailure } from '@tidemark/core';
import type { ListRecurringRecordsRequestOutput, ListRecurringRecordsResponse } from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { handleScheduleItems, callScheduleCoordinator } from './schedule-requests.ts';

export const listRecurringRecords = defineRequest({
  name: 'ListRecurringRecords',
  allow: onTopics('partitions', 'read'),
  async handle(
    context: BrokerContext,
    { partitions }: ListRecurringRecordsRequestOutput,
  ): Promise<ListRecurringRecordsResponse> {
    const results = await handleScheduleItems(
      context,
      partitions,
      () => 0,
      async (_wire, destination) => {
        const listed = await callScheduleCoordinator(
          context,
          'listRecurring',
          { destination },
          { records: [] },
        );
        if (isFailure(listed)) return listed;
        const records = listed.records.map(({ name, expression, timeZone, dueMs }, at) => ({
          name,
          cron: expression,
          timeZone,
          nextAtMs: dueMs,
          owner: listed.owners?.[at] ?? '',
          pauseReason: listed.pauseReasons?.[at] ?? '',
        }));
        return { records };
      },
    );
    return { results };
  },
});
