// ScheduleService.ListRecurringRecords.

import { isFailure } from '@tidemark/core';
import {
  MalformedRequest,
  type ListRecurringRecordsRequestOutput,
  type ListRecurringRecordsResponse,
} from '@tidemark/messages';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { decodeScheduleContent } from './schedule-content.ts';
import {
  handleScheduleItems,
  callScheduleCoordinator,
  MAX_RECURRING_NAME_LENGTH,
} from './schedule-requests.ts';

export const listRecurringRecords = defineRequest({
  name: 'ListRecurringRecords',
  cost: perEntry,
  allow: onTopics('partitions', 'read', { orOperation: 'write' }),
  async handle(
    context: BrokerContext,
    { partitions, name: wanted }: ListRecurringRecordsRequestOutput,
    call: ApiCall,
  ): Promise<ListRecurringRecordsResponse> {
    // A request with a name returns the record's content. Allowing only one partition limits the response to
    // the content of one record.
    if (wanted !== '' && partitions.length !== 1) {
      throw new MalformedRequest(`a request with a name has ${partitions.length} partitions: send one`);
    }
    if (wanted.length > MAX_RECURRING_NAME_LENGTH) {
      throw new MalformedRequest(
        `the name has ${wanted.length} characters, above the limit of ${MAX_RECURRING_NAME_LENGTH}`,
      );
    }
    const quota = wanted === '' ? undefined : await waitForQuota(context, 'consumer_byte_rate', call);
    const results = await handleScheduleItems(
      context,
      partitions,
      () => 0,
      async (_wire, destination, topic) => {
        const listed = await callScheduleCoordinator(
          context,
          'listRecurring',
          { destination, name: wanted || undefined },
          { records: [] },
        );
        if (isFailure(listed)) return listed;
        quota?.use('consumer_byte_rate', listed.payload?.length ?? 0);
        // A user who may only write sees that user's own records.
        const { caller } = call;
        const mayRead = context.authorizer.allows(caller, 'read', 'topic', topic);
        const visible = listed.records.filter(({ owner }) => mayRead || owner === caller.principal);
        const records = visible.map(({ name, expression, timeZone, dueMs, lastMs, owner, pauseReason }) => ({
          name,
          cron: expression,
          timeZone,
          nextAtMs: dueMs,
          lastAtMs: lastMs ?? 0,
          owner: owner ?? '',
          pauseReason: pauseReason ?? '',
          content: listed.payload === undefined ? null : decodeScheduleContent(listed.payload),
        }));
        return { records };
      },
    );
    return { results };
  },
});
