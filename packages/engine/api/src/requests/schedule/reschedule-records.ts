// ScheduleService.RescheduleRecords.

import { failure, isFailure, type Failure, type TimestampMs } from '@tidemark/core';
import type { RescheduleRecordsRequestOutput, RescheduleRecordsResponse } from '@tidemark/messages';
import { MAX_DELAY_MS } from '@tidemark/record';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkOffset } from '../partition-validation.ts';
import {
  handleScheduleItems,
  changeScheduledRecord,
  requestedLeaderEpoch,
  requesterOf,
} from './schedule-requests.ts';

export const rescheduleRecords = defineRequest({
  name: 'RescheduleRecords',
  cost: perEntry,
  allow: onTopics('records', 'write', { orOperation: 'delete' }),
  async handle(
    context: BrokerContext,
    { records }: RescheduleRecordsRequestOutput,
    { caller }: ApiCall,
  ): Promise<RescheduleRecordsResponse> {
    const results = await handleScheduleItems(
      context,
      records,
      ({ offset }) => offset + 1,
      async (wire, destination, topic) => {
        const offset = checkOffset(wire.offset, 'offset');
        const dueMs = checkTime(wire.deliverAtMs, context.clock.wallMs());
        if (isFailure(offset)) return offset;
        if (isFailure(dueMs)) return dueMs;
        const requester = requesterOf(context, caller, topic);
        const leaderEpoch = requestedLeaderEpoch(wire);
        return changeScheduledRecord(context, 'reschedule', {
          destination,
          offset,
          leaderEpoch,
          dueMs,
          requester,
        });
      },
      { result: 'NOT_FOUND' },
    );
    return { results };
  },
});

function checkTime(timestampMs: number, nowMs: number): TimestampMs | Failure {
  if (Number.isSafeInteger(timestampMs) && timestampMs >= 0 && timestampMs - nowMs <= MAX_DELAY_MS) {
    return timestampMs;
  }
  return failure(
    'INVALID_REQUEST',
    `deliver_at_ms is ${timestampMs}, but must be a time up to ${MAX_DELAY_MS} ms from now, in ms since the Unix epoch`,
  );
}
