// ScheduleService.PutRecurringRecords.

import { validateRecurring } from '@tidemark/coordinators';
import { failure, isFailure } from '@tidemark/core';
import type { PutRecurringRecordsRequestOutput, PutRecurringRecordsResponse } from '@tidemark/messages';
import { checkScheduledSize, CronSchedule } from '@tidemark/schedule';
import { onTopics } from '../../access/access-rule.ts';
import { callerAsOwner } from '../../access/owner-policy.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { scheduleContentBytes, encodeScheduleContent } from './schedule-content.ts';
import { handleScheduleItems, MAX_RECURRING_NAME_LENGTH, requesterOf } from './schedule-requests.ts';

const TIMEOUT_MS = 10_000;

const recordBytes = ({ records }: PutRecurringRecordsRequestOutput): number =>
  records.reduce((sum, { content }) => sum + scheduleContentBytes(content ?? {}), 0);

export const putRecurringRecords = defineRequest({
  name: 'PutRecurringRecords',
  cost: perEntry,
  allow: onTopics('records', 'write'),
  async handle(
    context: BrokerContext,
    { records }: PutRecurringRecordsRequestOutput,
    call: ApiCall,
  ): Promise<PutRecurringRecordsResponse> {
    const { caller } = call;
    const bytes = recordBytes({ records });
    const quota = await waitForQuota(context, 'producer_byte_rate', call);
    quota.use('producer_byte_rate', bytes);
    const results = await handleScheduleItems(
      context,
      records,
      () => 0,
      async (wire, destination, topic) => {
        const { name, cron: expression, timeZone, content } = wire;
        if (name.length === 0 || name.length > MAX_RECURRING_NAME_LENGTH) {
          const message = `the name of a recurring record has ${name.length} characters: use 1 to ${MAX_RECURRING_NAME_LENGTH}`;
          return failure('INVALID_REQUEST', message);
        }
        const payload = encodeScheduleContent(content ?? {});
        const tooLarge = checkScheduledSize(payload);
        if (tooLarge !== undefined) return tooLarge;
        // This request may use the namespace's storage reserve, because workers repeat it at every start, and
        // must be able to start in a full namespace.
        const full = context.namespaces.limiter.checkStorage(topic, { usesReserve: true });
        if (full !== undefined) return full;
        const nowMs = context.clock.wallMs();
        const first = CronSchedule.parse(expression, timeZone || 'UTC', nowMs);
        if (!first.ok) return first;
        const valid = validateRecurring(context.internalProducer, topic, payload, {
          nowMs,
          dueMs: first.dueMs,
        });
        if (isFailure(valid)) return valid;
        const requester = requesterOf(context, caller, topic);
        const owner = callerAsOwner(context, caller);
        const request = {
          destination,
          name,
          expression,
          timeZone: timeZone || 'UTC',
          payload,
          requester,
          owner,
        };
        const added = await context.schedules.sendWithTimeout('repeat', request, TIMEOUT_MS);
        return isFailure(added) ? added : { nextAtMs: added.dueMs };
      },
    );
    return { results };
  },
});
