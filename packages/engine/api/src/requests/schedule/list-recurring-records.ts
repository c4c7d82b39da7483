// ScheduleService.ListRecurringRecords.

import { isFailure } from '@tidemark/core';
import {
  MalformedRequest,
  type ListRecurringRecordsRequestOutput,
  type ListRecurringRecordsResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForByteQuota } from '../../quotas/byte-quota-wait.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { decodeScheduleContent } from './schedule-content.ts';
import {
  handleScheduleItems,
  callScheduleCoordinator,
  MAX_RECURRING_NAME_LENGTH,
} from './schedule-requests.ts';

export const listRecurringRecords = defineRequest({
  name: 'ListRecurringRecords',
  allow: onTopics('partitions', 'read'),
  async handle(
    context: BrokerContext,
    { partitions, name: wanted }: ListRecurringRecordsRequestOutput,
    call: ApiCall,
  ): Promise<ListRecurringRecordsResponse> {
    // Limits the content of a response to one record.
    if (wanted !== '' && partitions.length !== 1) {
      throw new MalformedRequest(`a request with a name has ${partitions.length} partitions: send one`);
    }
    if (wanted.length > MAX_RECURRING_NAME_LENGTH) {
      throw new MalformedRequest(
        `the name has ${wanted.length} characters, above the limit of ${MAX_RECURRING_NAME_LENGTH}`,
      );
    }
    const quota = wanted === '' ? undefined : await waitForByteQuota(context, call, 'consumer_byte_rate');
    const results = await handleScheduleItems(
      context,
      partitions,
      () => 0,
      async (_wire, destination) => {
        const listed = await callScheduleCoordinator(
          context,
          'listRecurring',
          { destination, name: wanted || undefined },
          { records: [] },
        );
        if (isFailure(listed)) return listed;
        const none = { records: [] };
        const hasRuns = listed.records.length > 0 && context.metadata.image.allows('lastRuns');
        const runs = hasRuns
          ? await callScheduleCoordinator(context, 'lastRuns', { destination }, none)
          : none;
        if (isFailure(runs)) return runs;
        const lastRuns = new Map(runs.records.map(({ name, lastMs }) => [name, lastMs]));
        quota?.use('consumer_byte_rate', listed.payload?.length ?? 0);
        const records = listed.records.map(({ name, expression, timeZone, dueMs }, at) => ({
          name,
          cron: expression,
          timeZone,
          nextAtMs: dueMs,
          lastAtMs: lastRuns.get(name) ?? 0,
          owner: listed.owners?.[at] ?? '',
          pauseReason: listed.pauseReasons?.[at] ?? '',
          content: listed.payload === undefined ? null : decodeScheduleContent(listed.payload),
        }));
        return { records: records.filter(({ name }) => name === (wanted || name)) };
      },
    );
    return { results };
  },
});
